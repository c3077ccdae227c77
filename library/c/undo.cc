// The exported functions of <strata/c_undo.h>.
#include "library/c/undo.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "library/c/requests.h"
#include "library/c/store.h"
#include "library/c/times.h"

namespace strata::c {
namespace {

strata_bytes BorrowedBytes(const std::string& text) {
  return {text.data(), text.size()};
}

strata_bytes ValueOrNull(const std::optional<std::string>& value) {
  return value ? BorrowedBytes(*value) : strata_bytes{};
}

std::vector<strata_bytes> BorrowedKeys(const std::vector<std::string>& keys) {
  std::vector<strata_bytes> list(keys.size());
  std::ranges::transform(keys, list.begin(), BorrowedBytes);
  return list;
}

std::vector<int64_t> RevisionNumbers(const std::vector<Revision>& revisions) {
  std::vector<int64_t> list(revisions.size());
  std::ranges::transform(revisions, list.begin(), &Revision::value);
  return list;
}

std::vector<strata_undo_change> BorrowedChanges(
    const std::vector<UndoChange>& changes) {
  std::vector<strata_undo_change> list;
  list.reserve(changes.size());
  for (const UndoChange& change : changes) {
    list.push_back({.action = UndoActionName(change.action),
                    .outcome = UndoOutcomeName(change.outcome),
                    .key = BorrowedBytes(change.key),
                    .before = ValueOrNull(change.before),
                    .after = ValueOrNull(change.after),
                    .gap = change.gap.c_str()});
  }
  return list;
}

struct UndoReport : Object {
  // The result borrows from `undo`, and from this object.
  const strata_undo_result* Describe(const UndoResult& undo) {
    changes = BorrowedChanges(undo.changes);
    conflicts = BorrowedKeys(undo.conflicts);
    locks = BorrowedKeys(undo.locks);
    result = {.to_revision = undo.to.value(),
              .from_revision = undo.from.value(),
              .changes = changes.data(),
              .count = changes.size(),
              .written = undo.written,
              .complete = undo.complete ? 1 : 0,
              .atomic = undo.atomic ? 1 : 0,
              .revision = undo.revision.value(),
              .conflicts = conflicts.data(),
              .conflict_count = conflicts.size(),
              .locks = locks.data(),
              .lock_count = locks.size()};
    return &result;
  }

  UndoResult done;
  std::vector<strata_undo_change> changes;
  std::vector<strata_bytes> conflicts;
  std::vector<strata_bytes> locks;
  strata_undo_result result = {};
};

struct RevertReport : Object {
  RevertResult done;
  std::vector<int64_t> reverted;
  std::vector<int64_t> partial;
  std::vector<int64_t> uncertain;
  std::vector<strata_revert_conflict> skipped;
  std::vector<strata_undo_change> changes;
  std::vector<strata_bytes> locks;
  strata_revert_result result = {};
};

StatusOr<const strata_undo_result*> RunUndo(Db* db, const strata_scan* scan,
                                            const int64_t* time_us,
                                            UndoOptions options) {
  constexpr unsigned kModes = STRATA_ATOMIC | STRATA_BY_KEY;
  ASSIGN_OR_RETURN(
      const IteratorOptions keys,
      ToIteratorOptions(scan, STRATA_DRY_RUN | STRATA_KEEP_NEW | kModes));
  if (time_us != nullptr && keys.revision != Revision()) {
    return InvalidArgumentError("an undo takes a revision or a time, not both");
  }
  const unsigned flags = scan != nullptr ? scan->flags : 0;
  if ((flags & kModes) == kModes)
    return InvalidArgumentError("STRATA_ATOMIC excludes STRATA_BY_KEY");
  if ((flags & kModes) != 0) options.atomic = (flags & STRATA_ATOMIC) != 0;
  options.prefix = keys.prefix;
  options.begin = keys.begin;
  options.end = keys.end;
  options.dry_run = (flags & STRATA_DRY_RUN) != 0;
  options.keep_new = (flags & STRATA_KEEP_NEW) != 0;
  const auto report = std::make_shared<UndoReport>();
  ASSIGN_OR_RETURN(report->done, time_us != nullptr
                                     ? db->Undo(ToTimestamp(*time_us), options)
                                     : db->Undo(keys.revision, options));
  return Publish(report->Describe(report->done), report);
}

StatusOr<std::optional<std::string_view>> ViewIfSet(strata_bytes bytes,
                                                    const char* name) {
  ASSIGN_OR_RETURN(const std::string_view view, ToView(bytes, name));
  return bytes.data != nullptr ? std::optional(view) : std::nullopt;
}

}  // namespace

StatusOr<RevertOptions> ToRevertOptions(const strata_revert_options* options) {
  if (options == nullptr) return NullError("options");
  const strata_revert_options& c = *options;
  RETURN_IF_ERROR(CheckReserved(c.reserved));
  RETURN_IF_ERROR(CheckFlags(c.flags, STRATA_DRY_RUN | STRATA_SKIP_CONFLICTS));
  RevertOptions revert = {
      .revision = Revision(c.revision),
      .after = Revision(c.after),
      .until = Revision(c.until),
      .skip_conflicts = (c.flags & STRATA_SKIP_CONFLICTS) != 0,
      .dry_run = (c.flags & STRATA_DRY_RUN) != 0};
  if (c.max_bytes != 0) revert.max_bytes = c.max_bytes;
  ASSIGN_OR_RETURN(revert.made_by, ViewIfSet(c.made_by, "made_by"));
  ASSIGN_OR_RETURN(revert.user, ViewIfSet(c.user, "user"));
  ASSIGN_OR_RETURN(revert.prefix, ViewIfSet(c.prefix, "prefix"));
  return revert;
}

StatusOr<const strata_revert_result*> PublishRevert(
    StatusOr<RevertResult> done) {
  const auto report = std::make_shared<RevertReport>();
  ASSIGN_OR_RETURN(report->done, std::move(done));
  report->reverted = RevisionNumbers(report->done.reverted);
  report->partial = RevisionNumbers(report->done.partial);
  report->uncertain = RevisionNumbers(report->done.uncertain);
  for (const RevertConflict& conflict : report->done.skipped) {
    report->skipped.push_back({.revision = conflict.revision.value(),
                               .key = BorrowedBytes(conflict.key),
                               .changed = conflict.changed.value(),
                               .by = BorrowedBytes(conflict.by),
                               .user = BorrowedBytes(conflict.user),
                               .expired = conflict.expired ? 1 : 0});
  }
  report->changes = BorrowedChanges(report->done.changes);
  report->locks = BorrowedKeys(report->done.locks);
  report->result = {.revision = report->done.revision.value(),
                    .reverted = report->reverted.data(),
                    .reverted_count = report->reverted.size(),
                    .skipped = report->skipped.data(),
                    .skipped_count = report->skipped.size(),
                    .changes = report->changes.data(),
                    .count = report->changes.size(),
                    .locks = report->locks.data(),
                    .lock_count = report->locks.size(),
                    .complete = report->done.complete ? 1 : 0,
                    .partial = report->partial.data(),
                    .partial_count = report->partial.size(),
                    .uncertain = report->uncertain.data(),
                    .uncertain_count = report->uncertain.size()};
  return Publish(&report->result, report);
}

extern "C" {

const strata_error* strata_undo(strata_db* db, const strata_scan* scan,
                                uint64_t max_bytes,
                                const strata_undo_result** result) {
  return strata_undo_confirmed(db, scan, nullptr, max_bytes, nullptr, nullptr,
                               result);
}

const strata_error* strata_undo_at(strata_db* db, const strata_scan* scan,
                                   int64_t time_us, uint64_t max_bytes,
                                   const strata_undo_result** result) {
  return strata_undo_confirmed(db, scan, &time_us, max_bytes, nullptr, nullptr,
                               result);
}

const strata_error* strata_undo_confirmed(
    strata_db* db, const strata_scan* scan, const int64_t* time_us,
    uint64_t max_bytes, strata_undo_confirm confirm, void* context,
    const strata_undo_result** result) {
  return With<Store>(db, result, [&](const StorePtr& store) {
    UndoOptions options;
    if (max_bytes != 0) options.max_bytes = max_bytes;
    if (confirm != nullptr) {
      options.confirm = [=](const UndoResult& plan) {
        return confirm(context, UndoReport().Describe(plan)) != 0;
      };
    }
    return RunUndo(store->db(), scan, time_us, std::move(options));
  });
}

const strata_error* strata_revert(strata_db* db,
                                  const strata_revert_options* options,
                                  const strata_revert_result** result) {
  return With<Store>(
      db, result,
      [&](const StorePtr& store) -> StatusOr<const strata_revert_result*> {
        ASSIGN_OR_RETURN(const RevertOptions revert, ToRevertOptions(options));
        return PublishRevert(store->db()->Revert(revert));
      });
}

}  // extern "C"

}  // namespace strata::c
