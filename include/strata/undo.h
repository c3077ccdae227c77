#ifndef STRATA_INCLUDE_STRATA_UNDO_H_
#define STRATA_INCLUDE_STRATA_UNDO_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "strata/types.h"

// The arguments and results of Db::Undo and Db::Revert. See docs/undo.md.
namespace strata {

// What either plans for a key. Only the first three write.
enum class UndoAction : uint8_t {
  kCreate = 0,
  kChange = 1,
  kDelete = 2,
  kKeep = 3,       // it was created since, and `keep_new` is set
  kLeaseGone = 4,  // the past version's lease has ended
  kExpired = 5,    // the past version's deadline has passed
  kUnknown = 6,    // a gap in the history begins at the key
  kLock = 7,       // only in the plans of stratactl; see UndoResult::locks
  // Only the commands have these, for Kubernetes' objects.
  kLeave = 8,       // a write may do harm
  kControlled = 9,  // it is left to its controller
};

enum class UndoOutcome : uint8_t {
  kNone,      // no write was attempted
  kWritten,   // or the key was already as planned
  kConflict,  // the key has changed since the plan was made, and stays so
  kTooLarge,  // even for a transaction of its own
  kLeaseGone,
  kExpired,
};

// Static names such as "create" and "lease_gone". kNone is "".
const char* UndoActionName(UndoAction action);
const char* UndoOutcomeName(UndoOutcome outcome);

struct UndoChange {
  UndoAction action = UndoAction::kCreate;
  UndoOutcome outcome = UndoOutcome::kNone;
  std::string key = {};
  // The value before the undo, if the key had one.
  std::optional<std::string> before = std::nullopt;
  // The value that kCreate or kChange writes.
  std::optional<std::string> after = std::nullopt;
  std::string gap = {};     // of kUnknown: HistoryGap::ToString
  std::string reason = {};  // of kLeave and kControlled
};

struct UndoResult {
  Revision to = {};
  // The revision that was compared with it. An undo to it reverses this one.
  Revision from = {};
  std::vector<UndoChange> changes = {};  // in key order
  uint64_t written = 0;
  // False if a past is unknown, or a key keeps a value that it did not have
  // then, except by `keep_new`. A dry run cannot foresee conflicts.
  bool complete = true;
  // It is one transaction. Otherwise each key is guarded only by itself.
  bool atomic = false;
  Revision revision = {};  // that an atomic undo has written, or 0
  // If an atomic undo has written nothing because others wrote first: up to 100
  // of their keys, which need not be among `changes`.
  std::vector<std::string> conflicts = {};
  // The keys that differ, but stay because they may be locks or elections: they
  // are named NAME/LEASE after their lease, in hexadecimal.
  std::vector<std::string> locks = {};
};

// Keys are selected as in IteratorOptions.
struct UndoOptions {
  std::string_view prefix = {};
  std::string_view begin = {};
  std::string_view end = {};
  bool dry_run = false;   // only list the changes
  bool keep_new = false;  // do not delete the keys that were created since
  // The plan is in memory. A larger one is ResourceExhausted, before any write.
  uint64_t max_bytes = uint64_t{1} << 30;
  // Gets the plan, unless it is a dry run. False cancels the undo (Canceled).
  // No other plan is then written. It is asked again if an older store turns
  // out to refuse the plan as one transaction.
  std::function<bool(const UndoResult& plan)> confirm = nullptr;
  // True refuses an undo that cannot be atomic (FailedPrecondition). False
  // writes key by key, which also finishes beside writers that never pause.
  std::optional<bool> atomic = std::nullopt;
};

// A revision that cannot be reverted, because `key` no longer has the value
// that it left.
struct RevertConflict {
  std::string ToString() const;

  Revision revision = {};
  std::string key = {};
  // The key's last change. It is 0 if it is a write of the same transaction, or
  // its history is gone.
  Revision changed = {};
  std::string by = {};  // as in WatchedChange
  std::string user = {};
  // Instead, the lease or the deadline of the key's earlier value has ended.
  bool expired = false;
};

struct RevertResult {
  // That it has written, and that reverts it. 0 if there was nothing to write,
  // in a dry run, and in a Transaction.
  Revision revision = {};
  std::vector<Revision> reverted = {};       // the newest first
  std::vector<RevertConflict> skipped = {};  // likewise
  std::vector<UndoChange> changes = {};      // in key order
  std::vector<std::string> locks = {};       // as in UndoResult
  // False if a revision was skipped or is listed in `uncertain`, or if the
  // option `made_by` or `user` matches no revision. Names are compared exactly.
  bool complete = true;
  // The revisions in `reverted` that have also changed keys outside the prefix,
  // or may have. Those keys, for example the entries of a secondary index, are
  // not reverted. The prefix is RevertOptions::prefix, or that of a Prefixed
  // Db.
  std::vector<Revision> partial = {};
  // The revisions in `partial` of which the history lacks some changes, and
  // that are older than a purge. A key that was deleted and purged leaves no
  // trace of its name, so a missing change may have been under the prefix. Such
  // a change is not reverted.
  std::vector<Revision> uncertain = {};
};

// Set `revision`, or else at least one of `made_by`, `user` and `after`.
struct RevertOptions {
  Revision revision = {};
  // These select revisions as `by`, `user`, `after` and `until` do in
  // ChangesOptions. A name must not be empty. To convert a time to a revision,
  // use Db::RevisionAt. The span excludes `after`, so to include a write at
  // exactly that time, pass RevisionAt a microsecond less.
  std::optional<std::string_view> made_by = std::nullopt;
  std::optional<std::string_view> user = std::nullopt;
  Revision after = {};
  Revision until = {};
  // Reverts only the changes of the keys under this prefix; see
  // RevertResult::partial. If a compaction or a purge may have discarded some
  // changes of a revision, that revision is refused (Reason::kCompacted),
  // unless a prefix is set and the history of its keys is known at that
  // revision.
  std::optional<std::string_view> prefix = std::nullopt;
  bool skip_conflicts = false;  // list those revisions, and revert the others
  bool dry_run = false;
  // The selected changes are in memory. More are ResourceExhausted.
  uint64_t max_bytes = uint64_t{1} << 30;
  // As in UndoOptions. If the plan changes afterwards, the error is Aborted.
  std::function<bool(const RevertResult& plan)> confirm = nullptr;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_UNDO_H_
