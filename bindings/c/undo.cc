// The exported functions of <strata/c_undo.h>.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bindings/c/requests.h"
#include "bindings/c/store.h"
#include "bindings/c/times.h"
#include "strata/c_undo.h"

namespace strata::c {
namespace {

struct UndoReport : Object {
  UndoResult done;
  std::vector<strata_undo_change> changes;
  strata_undo_result result = {};
};

strata_bytes ValueOrNull(const std::optional<std::string>& value) {
  return value ? strata_bytes{value->data(), value->size()} : strata_bytes{};
}

StatusOr<const strata_undo_result*> RunUndo(Db* db, const strata_scan* scan,
                                            std::optional<Timestamp> time,
                                            uint64_t max_bytes) {
  ASSIGN_OR_RETURN(const IteratorOptions keys,
                   ToIteratorOptions(scan, STRATA_DRY_RUN | STRATA_KEEP_NEW));
  if (time && keys.revision != Revision()) {
    return InvalidArgumentError("an undo takes a revision or a time, not both");
  }
  const unsigned flags = scan != nullptr ? scan->flags : 0;
  UndoOptions options = {.prefix = keys.prefix,
                         .begin = keys.begin,
                         .end = keys.end,
                         .dry_run = (flags & STRATA_DRY_RUN) != 0,
                         .keep_new = (flags & STRATA_KEEP_NEW) != 0};
  if (max_bytes != 0) options.max_bytes = max_bytes;
  const auto report = std::make_shared<UndoReport>();
  ASSIGN_OR_RETURN(report->done, time ? db->Undo(*time, options)
                                      : db->Undo(keys.revision, options));
  const UndoResult& done = report->done;
  report->changes.reserve(done.changes.size());
  for (const UndoChange& change : done.changes) {
    report->changes.push_back({.action = UndoActionName(change.action),
                               .outcome = UndoOutcomeName(change.outcome),
                               .key = {change.key.data(), change.key.size()},
                               .before = ValueOrNull(change.before),
                               .after = ValueOrNull(change.after),
                               .gap = change.gap.c_str()});
  }
  report->result = {.to_revision = done.to.value(),
                    .from_revision = done.from.value(),
                    .changes = report->changes.data(),
                    .count = report->changes.size(),
                    .written = done.written,
                    .complete = done.complete ? 1 : 0};
  return Publish(&report->result, report);
}

}  // namespace

extern "C" {

const strata_error* strata_undo(strata_db* db, const strata_scan* scan,
                                uint64_t max_bytes,
                                const strata_undo_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) {
    return RunUndo(store->db(), scan, std::nullopt, max_bytes);
  });
}

const strata_error* strata_undo_at(strata_db* db, const strata_scan* scan,
                                   int64_t time_us, uint64_t max_bytes,
                                   const strata_undo_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) {
    return RunUndo(store->db(), scan, ToTimestamp(time_us), max_bytes);
  });
}

}  // extern "C"

}  // namespace strata::c
