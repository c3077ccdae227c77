#include "engine/history/change_selection.h"

#include <algorithm>

#include "base/base64.h"
#include "base/crc32c.h"
#include "base/wire.h"
#include "engine/errors.h"

namespace strata::engine {

size_t StemSize(std::string_view begin, std::string_view end) {
  const size_t size = std::ranges::mismatch(begin, end).in1 - begin.begin();
  const bool ends_prefix = size < begin.size() && end.size() == size + 1 &&
                           end[size] == static_cast<char>(begin[size] + 1);
  if (!ends_prefix && !end.empty()) return size;
  return std::min(begin.size(), begin.find_first_not_of('\xff', end.size()));
}

Status ChangeSelection::CheckLimits() const {
  constexpr size_t kSkippedPrefixesMax = 64;
  if (skip_prefixes.size() <= kSkippedPrefixesMax) return Status::Ok();
  return InvalidArgumentError(
      "ChangesOptions::skip_prefixes takes at most 64 prefixes");
}

bool ChangeSelection::AdmitsKey(std::string_view rest) const {
  for (const std::string& prefix : skip_prefixes) {
    if (rest.starts_with(prefix)) return false;
  }
  if (component.empty()) return true;
  for (size_t slash = rest.find('/'); slash != std::string_view::npos;) {
    rest.remove_prefix(slash + 1);
    slash = rest.find('/');
    if (rest.substr(0, slash) == component) return true;
  }
  return false;
}

// A protobuf message in base64url. Field 6 is the CRC-32C of those before it.
std::string ChangePosition::Token() const {
  std::string bytes;
  wire::AppendNonZero(&bytes, 1, after.value());
  wire::AppendNonZero(&bytes, 2, until.value());
  wire::AppendNonZero(&bytes, 3, reverse ? 1 : 0);
  wire::AppendNonZero(&bytes, 4, static_cast<int64_t>(taken));
  wire::AppendNonZero(&bytes, 5, sequence);
  wire::AppendNonZero(&bytes, 7, key_hash);
  wire::AppendUint(&bytes, 6, crc32c::Value(bytes));
  return EncodeBase64Url(bytes);
}

Status ChangePosition::ResumeAt(std::string_view token) {
  constexpr size_t kTokenBytesMax = 64;
  if (token.empty()) return Status::Ok();
  const auto bytes = DecodeBase64Url(token.substr(0, kTokenBytesMax));
  ChangePosition read;
  wire::Reader reader(bytes.ok() ? *bytes : std::string_view());
  for (wire::Field field; reader.Next(&field);) {
    const Revision revision(static_cast<int64_t>(field.varint));
    if (field.number == 1) read.after = revision;
    if (field.number == 2) read.until = revision;
    if (field.number == 3) read.reverse = field.varint != 0;
    if (field.number == 4) read.taken = field.varint;
    if (field.number == 5) read.sequence = static_cast<uint32_t>(field.varint);
    if (field.number == 7) read.key_hash = static_cast<uint32_t>(field.varint);
  }
  if (read.Token() != token) {
    return InvalidArgumentError(
        "the page token is invalid; pass that of the previous page unchanged");
  }
  if (read.reverse != reverse) {
    return InvalidArgumentError(
        "the page token is of a read in the other direction; pass the same "
        "`reverse` for each page");
  }
  *this = read;
  return Status::Ok();
}

Status ChangePosition::Resolve(Revision current) {
  after = std::max(after, Revision(1));
  if (until <= Revision()) until = current;
  if (std::max(after, until) > current) return errors::FutureRevision();
  if (after <= until) return Status::Ok();
  return InvalidArgumentError(
      "ChangesOptions::after must not be greater than ChangesOptions::until");
}

}  // namespace strata::engine
