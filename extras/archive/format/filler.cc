#include "extras/archive/format/filler.h"

#include <algorithm>
#include <cstddef>

#include "base/bytes.h"

namespace strata::archive {
namespace {

constexpr std::string_view kFillerPrefix("\xa2\x06\x00\x52\x00\xc2\xb2\x04", 8);
// The size, and the counts of the zeros and of the nonces.
constexpr size_t kFillerCountBytes = 3;

}  // namespace

std::string Filler::Encode() const {
  std::string field(1, static_cast<char>(form));
  field.append(static_cast<size_t>(form), '\0');
  field.push_back(1);
  AppendVarint64(&field, nonce);
  std::string data(kFillerPrefix);
  AppendVarint64(&data, field.size());
  return data + field;
}

std::optional<Filler> Filler::Decode(std::string_view data) {
  if (!data.starts_with(kFillerPrefix)) return std::nullopt;
  for (const FillerForm form : {FillerForm::kLong, FillerForm::kShort}) {
    const size_t nonce_at =
        kFillerPrefix.size() + kFillerCountBytes + static_cast<size_t>(form);
    std::string_view rest = data.substr(std::min(nonce_at, data.size()));
    Filler filler = {.form = form};
    if (ConsumeVarint64(&rest, &filler.nonce) && filler.Encode() == data) {
      return filler;
    }
  }
  return std::nullopt;
}

}  // namespace strata::archive
