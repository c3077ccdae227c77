#include "strata/record.h"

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
  auto bytes = std::make_shared<std::string>();
  bytes->reserve(kv.key.size() + kv.value.size());
  const std::string_view both = bytes->append(kv.key).append(kv.value);
  KeyValue copy = kv;
  copy.key = both.substr(0, kv.key.size());
  copy.value = both.substr(kv.key.size());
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
