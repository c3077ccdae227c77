#pragma once

#include <optional>
#include <set>

#include "engine/history/losses.h"
#include "engine/store/scratch_store.h"
#include "node/repair/key_table.h"

namespace strata::node::repair {

// Whether the key's value at `revision`, or now, is kLostValue.
StatusOr<bool> HasLostValue(const engine::Store& store, std::string_view key,
                            Revision revision = {});

// After the replay, this class reports the lost and uncertain keys, and makes
// reads of each lost version fail instead of returning a wrong result. Used by
// one thread.
//
// The key table can only say that a key had a value or had none; it cannot say
// that the value is unknown. Kept history can. So this does what a purge does:
// it compacts past the lost versions, and holds all other versions as kept
// history until the user compacts. A key whose current value is lost is first
// deleted, with the repair as the author, so that its lost version has an end.
class Losses {
 public:
  // The pointers outlive this object.
  Losses(const CopiedKeys* keys, ChangeRanges deadlines,
         std::set<LeaseId> leases, engine::ScratchStore* store,
         Attempt* attempt)
      : keys_(*keys),
        deadlines_(std::move(deadlines)),
        leases_(std::move(leases)),
        store_(*store),
        attempt_(attempt),
        findings_(attempt->findings) {}

  // Reports the puts whose value is lost (kLostValue). `draft` is the view of
  // the new database from before the replay, which still has any rows that a
  // replayed compaction has erased.
  Status ListVersions(const engine::View& draft);
  // Reports the lost and uncertain keys, and makes the lost versions
  // unreadable. It then closes the store, reopens its file as the draft, and
  // records the result in the findings. Returns the last revision.
  StatusOr<Revision> Settle();

 private:
  Status ReachEndOf(std::string_view key, Revision lost);
  Status ListKeys();
  // Reports one current key if it is lost or uncertain. Returns whether its
  // value is lost.
  StatusOr<bool> ListKey(const KeyValue& kv);
  StatusOr<std::optional<engine::keep::Loss>> Hold();
  engine::keep::Floor WithTime(Revision revision) const;

  const CopiedKeys& keys_;
  // The puts in these ranges may have lost their deadlines.
  const ChangeRanges deadlines_;
  // Placeholder leases that replace lost ones during the replay. Settle removes
  // them.
  const std::set<LeaseId> leases_;
  engine::ScratchStore& store_;
  Attempt* const attempt_;
  Findings& findings_;
  // All lost versions have ended by this revision, so the compaction goes this
  // far. 0 if none is needed.
  Revision hold_to_;
};

}  // namespace strata::node::repair
