#include <utility>

#include "engine/key_value.h"
#include "strata/db.h"

// What Db has of its own, whatever store it is: apart from the embedded one, so
// that a program with the client alone does not link that.
namespace strata {

StatusOr<std::optional<Record>> Db::Get(std::string_view key,
                                        Revision revision) {
  RangeRequest request;
  request.range.key = key;
  request.revision = revision;
  ASSIGN_OR_RETURN(RangeResult result, Range(request));
  if (result.kvs.empty()) return std::optional<Record>();
  if (result.pin == nullptr) {  // a Db of the program's own may set none
    ASSIGN_OR_RETURN(std::vector<Record> records, Decode(result));
    return std::optional<Record>(std::move(records.front()));
  }
  // The result's memory is its own, so the record takes it over.
  ASSIGN_OR_RETURN(const KeyValue kv,
                   engine::DecodeKeyValue(result.kvs.front()));
  return std::optional<Record>(std::in_place, kv, std::move(result.pin));
}

StatusOr<std::vector<Record>> Decode(const RangeResult& result) {
  std::vector<Record> records;
  records.reserve(result.kvs.size());
  for (std::string_view encoded : result.kvs) {
    auto bytes = std::make_shared<const std::string>(encoded);
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(*bytes));
    records.emplace_back(kv, std::move(bytes));
  }
  return records;
}

}  // namespace strata
