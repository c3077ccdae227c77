#include "strata/record.h"

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/shortage.h"
#include "base/status.h"
#include "engine/key_value.h"

namespace strata {

Record Record::Copy(const KeyValue& kv) {
  engine::KeyCopy copy = engine::KeyCopy::Of(kv);
  return {copy.kv, std::move(copy.bytes)};
}

KeyValue RangeResult::operator[](size_t index) const {
  if (index >= size()) return {};
  const StatusOr<KeyValue> kv = engine::DecodeKeyValue(kvs[index]);
  return kv.ok() ? *kv : KeyValue();
}

StatusOr<std::vector<Record>> Decode(const RangeResult& result) try {
  std::vector<Record> records;
  records.reserve(result.kvs.size());
  for (const std::string_view encoded : result.kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
    records.push_back(Record::Copy(kv));
  }
  return records;
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

}  // namespace strata
