#include "strata/record.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/key_value.h"

namespace strata {

Record Record::Copy(const KeyValue& kv) {
  auto bytes = std::make_shared_for_overwrite<char[]>(kv.key.size() +
                                                      kv.value.size() + 1);
  char* const value = std::ranges::copy(kv.key, bytes.get()).out;
  *std::ranges::copy(kv.value, value).out = '\0';
  KeyValue copy = kv;
  copy.key = {bytes.get(), kv.key.size()};
  copy.value = {value, kv.value.size()};
  return {copy, std::move(bytes)};
}

KeyValue RangeResult::operator[](size_t index) const {
  if (index >= size()) return {};
  const StatusOr<KeyValue> kv = engine::DecodeKeyValue(kvs[index]);
  return kv.ok() ? *kv : KeyValue();
}

StatusOr<std::vector<Record>> Decode(const RangeResult& result) {
  std::vector<Record> records;
  records.reserve(result.kvs.size());
  for (const std::string_view encoded : result.kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
    records.push_back(Record::Copy(kv));
  }
  return records;
}

}  // namespace strata
