#include "cmd/proxy/cluster/history_methods.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>

#include "base/strings.h"
#include "base/wire.h"
#include "rpc/api/deadline_call.h"
#include "rpc/api/diff_call.h"
#include "rpc/api/history_call.h"
#include "rpc/api/keep_call.h"

// These messages have no generated code. The numbers are those of
// proto/strata.proto.
namespace strata::proxy {
namespace {

constexpr HistoryMethod kHistoryMethods[] = {
    {rpc::kRevisionAtMethod, HistoryMethod::Response::kNoKeys},
    {rpc::kPurgedMethod, HistoryMethod::Response::kNoKeys},
    {rpc::kKeyHistoryMethod, HistoryMethod::Response::kEvents},
    {rpc::kChangesMethod, HistoryMethod::Response::kEvents},
    {rpc::kKeptRangeMethod, HistoryMethod::Response::kRange},
    {rpc::kGetWithDeadlineMethod, HistoryMethod::Response::kRange},
    {rpc::kDiffMethod, HistoryMethod::Response::kDiff},
    {rpc::kGapsMethod, HistoryMethod::Response::kGaps}};

// Calls edit(number, &bytes) for each field with bytes, until one returns
// false.
template <typename Edit>
bool EditFields(std::string* message, const Edit& edit) {
  std::string edited;
  wire::Reader reader(*message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.type == wire::Type::kVarint)
      wire::AppendUint(&edited, field.number, field.varint);
    if (field.type != wire::Type::kBytes) continue;
    std::string bytes(field.bytes);
    if (!edit(field.number, &bytes)) return false;
    wire::AppendBytes(&edited, field.number, bytes);
  }
  *message = std::move(edited);
  return reader.ok();
}

// Returns an edit of a message, which applies `edit` to the fields from `first`
// to `last`.
template <typename Edit>
auto InFields(uint32_t first, uint32_t last, Edit edit) {
  return [=](std::string* message) {
    return EditFields(message, [&](uint32_t number, std::string* bytes) {
      return number < first || number > last || edit(bytes);
    });
  };
}

}  // namespace

std::span<const HistoryMethod> HistoryMethods() { return kHistoryMethods; }

const HistoryMethod* FindHistoryMethod(std::string_view path) {
  const auto* const found =
      std::ranges::find(kHistoryMethods, path, &HistoryMethod::path);
  return found == std::end(kHistoryMethods) ? nullptr : found;
}

std::string_view WithoutTtl(std::string_view path) {
  if (path == rpc::kPutWithTtlMethod) return "/etcdserverpb.KV/Put";
  return path == rpc::kTxnWithTtlMethod ? "/etcdserverpb.KV/Txn" : path;
}

// All requests begin with `key` and `range_end`.
bool HistoryMethod::AddPrefix(const std::string& prefix,
                              std::string* request) const {
  return EditFields(request, [&](uint32_t number, std::string* bytes) {
    if (number == 2 && *bytes == std::string_view("\0", 1)) {
      *bytes = PrefixEnd(prefix);
    } else if (number <= 2 || number == rpc::kDeadlineKeysField) {
      if (!bytes->empty()) bytes->insert(0, prefix);
    } else {
      // Only `by`, `user` and `page_token`: a later release's may be a key.
      return number == 11 || number == 12 || number == 16;
    }
    return true;
  });
}

bool HistoryMethod::RemovePrefix(const std::string& prefix,
                                 std::string* response) const {
  // The end of the namespace becomes no bound, and a rule around it the rule
  // for all keys.
  const auto key = [&prefix](std::string* bytes) {
    bytes->erase(0, bytes->starts_with(prefix) ? prefix.size() : bytes->size());
    return true;
  };
  const auto key_value = InFields(1, 1, key);
  switch (response_type) {
    case Response::kEvents:
      return InFields(1, 1, InFields(2, 3, key_value))(response);
    case Response::kRange:
      return InFields(2, 2, key_value)(response);
    case Response::kDiff:
      return InFields(2, 2, InFields(1, 2, key_value))(response) &&
             InFields(3, 3, key)(response);
    case Response::kGaps:
      return InFields(1, 1, InFields(1, 4, key))(response);
    case Response::kNoKeys:
      break;
  }
  return true;
}

}  // namespace strata::proxy
