#include "recipes/prefix_codec.h"

#include <memory>
#include <utility>
#include <variant>

#include "base/strings.h"
#include "base/wire.h"
#include "engine/key_value.h"

namespace strata {

std::string_view AddPrefix::operator()(std::string_view key) {
  if (key.empty()) return key;
  return Keep(std::string(prefix_).append(key));
}

KeyRange AddPrefix::operator()(const KeyRange& range) {
  const std::string_view key = (*this)(range.key);
  if (range.open_ended()) return {key, Keep(PrefixEnd(prefix_))};
  return {key, (*this)(range.end)};
}

RangeRequest AddPrefix::operator()(RangeRequest request) {
  request.range = (*this)(request.range);
  return request;
}

PutRequest AddPrefix::operator()(PutRequest request) {
  request.key = (*this)(request.key);
  return request;
}

DeleteRangeRequest AddPrefix::operator()(DeleteRangeRequest request) {
  request.range = (*this)(request.range);
  return request;
}

Op AddPrefix::Add(const Op& op) {
  if (const auto* nested = std::get_if<std::unique_ptr<TxnRequest>>(&op)) {
    // The store refuses a null transaction.
    if (*nested == nullptr) return std::unique_ptr<TxnRequest>();
    return std::make_unique<TxnRequest>((*this)(**nested));
  }
  if (const auto* put = std::get_if<PutRequest>(&op)) return (*this)(*put);
  if (const auto* gone = std::get_if<DeleteRangeRequest>(&op)) {
    return (*this)(*gone);
  }
  return (*this)(std::get<RangeRequest>(op));
}

TxnRequest AddPrefix::operator()(const TxnRequest& request) {
  TxnRequest added;
  added.compare = request.compare;
  for (Compare& each : added.compare) each.range = (*this)(each.range);
  for (const Op& each : request.success) added.success.push_back(Add(each));
  for (const Op& each : request.failure) added.failure.push_back(Add(each));
  return added;
}

WatchRequest AddPrefix::operator()(WatchRequest request) {
  if (request.range.key.empty()) request.range.key = std::string_view("\0", 1);
  request.range = (*this)(request.range);
  return request;
}

StatusOr<RangeResult> CutPrefix(size_t size, RangeResult result) {
  if (result.kvs.empty()) return result;
  size_t total = 0;
  for (const std::string_view each : result.kvs) total += each.size();
  const auto bytes = std::make_shared<std::string>();
  bytes->reserve(total);  // never reallocates: each item shrinks
  for (std::string_view& each : result.kvs) {
    std::string_view key;
    if (!engine::DecodeKey(each, &key) || key.size() <= size) {
      return DataLossError(
          "the store returned a key outside the requested prefix");
    }
    // The key is the first field.
    const size_t begin = bytes->size();
    const auto end = static_cast<size_t>(key.data() + key.size() - each.data());
    wire::AppendBytes(bytes.get(), 1, key.substr(size));
    bytes->append(each.substr(end));
    each = std::string_view(*bytes).substr(begin);
  }
  result.pin = bytes;
  return result;
}

StatusOr<PutResult> CutPrefix(size_t size, PutResult result) {
  ASSIGN_OR_RETURN(result.prev, CutPrefix(size, std::move(result.prev)));
  return result;
}

StatusOr<DeleteRangeResult> CutPrefix(size_t size, DeleteRangeResult result) {
  ASSIGN_OR_RETURN(result.prev, CutPrefix(size, std::move(result.prev)));
  return result;
}

StatusOr<TxnResult> CutPrefix(size_t size, TxnResult result) {
  for (OpResult& each : result.responses) {
    if (auto* nested = std::get_if<std::unique_ptr<TxnResult>>(&each)) {
      ASSIGN_OR_RETURN(**nested, CutPrefix(size, std::move(**nested)));
    } else if (auto* put = std::get_if<PutResult>(&each)) {
      ASSIGN_OR_RETURN(*put, CutPrefix(size, std::move(*put)));
    } else if (auto* gone = std::get_if<DeleteRangeResult>(&each)) {
      ASSIGN_OR_RETURN(*gone, CutPrefix(size, std::move(*gone)));
    } else {
      auto& range = std::get<RangeResult>(each);
      ASSIGN_OR_RETURN(range, CutPrefix(size, std::move(range)));
    }
  }
  return result;
}

}  // namespace strata
