#include "library/embedded/own_result.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <variant>

namespace strata::embed {
namespace {

struct OwnOpBytes {
  void operator()(std::unique_ptr<TxnResult>& nested) const {
    OwnBytes(nested.get());
  }
  template <typename Result>
  void operator()(Result& result) const {
    OwnBytes(&result);
  }
};

}  // namespace

void OwnBytes(RangeResult* result) {
  if (result->kvs.empty()) return result->pin.reset();
  size_t size = 0;
  for (const std::string_view kv : result->kvs) size += kv.size();
  auto bytes = std::make_shared_for_overwrite<char[]>(size);
  char* at = bytes.get();
  for (std::string_view& kv : result->kvs) {
    kv.copy(at, kv.size());
    kv = {at, kv.size()};
    at += kv.size();
  }
  result->pin = std::move(bytes);
}

void OwnBytes(PutResult* result) { OwnBytes(&result->prev); }

void OwnBytes(DeleteRangeResult* result) { OwnBytes(&result->prev); }

void OwnBytes(TxnResult* result) {
  for (OpResult& op : result->responses) std::visit(OwnOpBytes(), op);
}

}  // namespace strata::embed
