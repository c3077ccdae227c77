#include "library/embedded/short_txns.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/key_value.h"
#include "library/db/changes.h"
#include "node/state/plain_write.h"

namespace strata::embed {
namespace {

// More compares, or longer ones, are left to the limits of a request.
constexpr size_t kGuardsMax = 8;
constexpr size_t kGuardBytesMax = 1 << 10;

bool IsOneKey(const KeyRange& range) {
  return range.single() && !range.key.empty();
}

bool IsPlainGet(const Op& op) {
  const auto* const get = std::get_if<RangeRequest>(&op);
  return get != nullptr && IsOneKey(get->range) &&
         get->revision == Revision() && !get->keys_only && !get->count_only &&
         !get->uncounted && get->sort_order == SortOrder::kNone &&
         get->sort_target == SortTarget::kKey &&
         get->min_mod_revision == Revision() &&
         get->max_mod_revision == Revision() &&
         get->min_create_revision == Revision() &&
         get->max_create_revision == Revision();
}

bool IsGuard(const Compare& compare) {
  return IsOneKey(compare.range) &&
         compare.range.key.size() + compare.value.size() <= kGuardBytesMax &&
         compare.result >= CompareResult::kEqual &&
         compare.result <= CompareResult::kNotEqual &&
         compare.target >= CompareTarget::kVersion &&
         compare.target <= CompareTarget::kLease;
}

// All responses share one allocation.
TxnResult ResultOfGets(const FoundRecords& records, Revision revision) {
  size_t bytes = 0;
  for (const auto& record : records) {
    if (record) bytes += engine::KeyValueSize(**record);
  }
  const auto rows = std::make_shared_for_overwrite<char[]>(bytes);
  char* at = rows.get();
  TxnResult result = {.revision = revision, .succeeded = true, .responses = {}};
  result.responses.reserve(records.size());
  for (const auto& record : records) {
    auto& range = std::get<RangeResult>(result.responses.emplace_back());
    range.revision = revision;
    if (!record) continue;
    const size_t size = engine::KeyValueSize(**record);
    engine::EncodeKeyValue(**record, at);
    range.kvs = {{at, size}};
    range.count = 1;
    range.pin = rows;
    at += size;
  }
  return result;
}

}  // namespace

bool OnlyGets(const TxnRequest& request, uint64_t max_ops) {
  return request.compare.empty() && request.failure.empty() &&
         request.success.size() > 1 && request.success.size() <= max_ops &&
         std::ranges::all_of(request.success, IsPlainGet);
}

StatusOr<TxnResult> RunGets(const Db& db, const TxnRequest& request) {
  std::vector<std::string_view> keys;
  keys.reserve(request.success.size());
  for (const Op& op : request.success)
    keys.push_back(std::get<RangeRequest>(op).range.key);
  return api::RetryIfOvertaken([&]() -> StatusOr<TxnResult> {
    ASSIGN_OR_RETURN(const ReadView view, db.NewView(Revision()));
    ASSIGN_OR_RETURN(const FoundRecords records, view.GetMany(keys));
    return ResultOfGets(records, view.revision());
  });
}

std::optional<engine::PlainOp> GuardedWriteOf(const TxnRequest& request,
                                              uint64_t max_ops) {
  if (request.success.size() != 1 || request.failure.size() > 1 ||
      request.compare.empty() ||
      request.compare.size() > std::min<uint64_t>(max_ops, kGuardsMax) ||
      !std::ranges::all_of(request.compare, IsGuard) ||
      !std::ranges::all_of(request.failure, IsPlainGet)) {
    return std::nullopt;
  }
  std::optional<node::PlainWrite> write;
  const Op& op = request.success.front();
  if (const auto* put = std::get_if<PutRequest>(&op)) write.emplace(*put);
  if (const auto* erase = std::get_if<DeleteRangeRequest>(&op))
    write.emplace(*erase);
  if (!write || !write->is_plain() || write->deletes_ranges())
    return std::nullopt;
  return write->op();
}

TxnResult ResultOfGuardedWrite(const engine::PlainOp& op,
                               const WriteResult& written) {
  TxnResult result = {
      .revision = written.revision, .succeeded = true, .responses = {}};
  if (op.deletes) {
    result.responses.emplace_back(
        DeleteRangeResult{.revision = written.revision,
                          .deleted = written.unchanged ? 0 : 1,
                          .prev = {}});
  } else {
    result.responses.emplace_back(
        PutResult{.revision = written.revision, .prev = {}});
  }
  return result;
}

}  // namespace strata::embed
