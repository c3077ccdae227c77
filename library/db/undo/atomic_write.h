#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "library/db/undo/change.h"
#include "strata/transaction.h"

namespace strata::undo {

// A plan in memory. It borrows the bytes of its changes.
struct WholePlan {
  Revision from = {};                  // the revision that was the present
  std::vector<KeyBounds> ranges = {};  // as PlanChanges returns them
  std::vector<ChangeView> changes = {};
  bool keep_new = false;
};

// Writes the plan of an undo as one transaction, for Db::Undo and for
// `stratactl undo`. The transaction has guards: compares that make it fail if a
// selected key has changed since the plan was made. Used by one thread.
//
// Two compares guard a range. Say the plan has seen 500 keys under app/ at
// revision 9. A put since then leaves a key that is newer than 9, and a delete
// without a put leaves fewer than 500 keys. Neither compare needs the history,
// so a compaction does not affect them. A store that cannot compare the count
// gets a compare for each key, as from any transaction.
class AtomicWrite {
 public:
  struct Outcome {
    // Otherwise nothing was written: see obstacle(), `fates` and `conflicts`.
    bool committed = false;
    Revision revision = {};        // 0 if there was nothing to write
    std::vector<Fate> fates = {};  // by change; kPending if it was not tried
    std::vector<std::string> conflicts = {};  // as in UndoResult
  };

  explicit AtomicWrite(Db* db) : db_(*db) {}

  // Replaces the previous plan, and reads the key counts and revisions that the
  // transaction will compare to detect later writes.
  Status Prepare(WholePlan plan);
  // Declares that the plan cannot be one transaction. `why` is its obstacle().
  void Prevent(std::string why) { obstacle_ = std::move(why); }
  // Why the plan cannot be one transaction; empty if it can.
  const std::string& obstacle() const { return obstacle_; }

  // After a conflict it calls `replan`, if any, which calls Prepare or Prevent.
  // After an error the plan may have been written, but only whole, and the
  // call may be repeated.
  StatusOr<Outcome> Commit(const std::function<Status()>& replan);

 private:
  Status Guard();
  Status CountRanges();
  Status ListRanges();
  Status NoteLimit(const Status& error);

  StatusOr<bool> Run(const std::function<Status()>& replan);
  StatusOr<bool> Recover(const std::function<Status()>& replan);
  bool DropEndedWrites(int64_t now);
  Status FindEndedLeases();
  void Buffer(Transaction& txn, int64_t now) const;
  StatusOr<bool> FindConflicts(Revision until);
  bool IsLeftAlone(const KeyDiff& key, const ChangeView* planned);
  StatusOr<bool> WriterCounts() const;

  Db& db_;
  WholePlan plan_;
  // The first key that the plan writes, or empty. The requests that only test
  // the store's limits and features use this key, because the user has
  // permission for it.
  std::string_view first_key_;
  std::string obstacle_;
  bool guarded_ = false;  // the last Guard has succeeded
  bool counts_ = true;    // as far as is known, the store has count guards
  // The arguments of Attempt::NoteRange and NoteKey.
  std::vector<std::pair<KeyBounds, int64_t>> ranges_;
  std::vector<std::pair<std::string, Revision>> keys_;
  // The keys that were created after the plan was made, and that the undo does
  // not delete because `keep_new` is set. Further changes of those keys are not
  // conflicts either.
  std::set<std::string, std::less<>> new_keys_;
  Outcome outcome_;
};

}  // namespace strata::undo
