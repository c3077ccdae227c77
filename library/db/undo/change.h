#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "strata/requests.h"
#include "strata/undo.h"

namespace strata::undo {

// stratactl's plan files store the actions as numbers, so those must not
// change.
using Action = UndoAction;
inline constexpr size_t kActions = 10;

inline bool IsWrite(Action action) { return action <= Action::kDelete; }
inline bool HasReason(Action action) { return action >= Action::kLeave; }
inline bool IsPut(Action action) { return action <= Action::kChange; }

// One step of a plan.
struct Change {
  Action action = Action::kCreate;
  std::string key = {};
  // The value to put. For kUnknown it describes the gap, and for an action with
  // HasReason it says why the key is left alone.
  std::string value = {};
  int64_t lease = 0;
  int64_t deadline = 0;  // nanoseconds since 1970; 0: none
  // The key's mod_revision in the state that was shown; 0: it was absent.
  int64_t guard = 0;
  // Its value in that state. A saved plan lacks it.
  std::optional<std::string> current = std::nullopt;

  // The next four are for Kubernetes' objects; see extras/kubernetes/README.md.

  // It begins a new transaction, at a pace that watchers can follow.
  bool alone = false;
  // It begins one after a longer wait, in which the controllers see all earlier
  // writes.
  bool pause = false;
  // It brings back an object that was deleted, replaced or terminating.
  bool revives = false;
  // If there are any, this is the second write of its key, which only adds the
  // references to the owners at these keys. Plans neither list nor count it.
  std::vector<std::string> owner_keys = {};
  // Of a Kubernetes object: a hash of `current` without what controllers write.
  uint64_t intent = 0;
  std::string gap_end = {};  // of kUnknown. A saved plan lacks it.
};

inline bool IsSecondWrite(const Change& change) {
  return !change.owner_keys.empty();
}

// The fields of a Change that decide its write. Borrows its bytes.
struct ChangeView {
  static ChangeView Of(const Change& c) {
    return {c.action, c.key, c.value, c.lease, c.deadline, c.guard};
  }
  bool HasExpired(int64_t now) const {
    return deadline != 0 && deadline <= now;
  }
  // REQUIRES: IsPut(action), !HasExpired(now)
  PutRequest ToPut(int64_t now) const {
    PutRequest put = {.key = key, .value = value, .lease = LeaseId(lease)};
    if (deadline != 0) put.ttl = Duration(deadline - now);
    return put;
  }

  Action action = Action::kCreate;
  std::string_view key = {};
  std::string_view value = {};
  int64_t lease = 0;
  int64_t deadline = 0;
  int64_t guard = 0;
};

inline UndoChange Listed(Change change) {
  UndoChange listed = {.action = change.action,
                       .key = std::move(change.key),
                       .before = std::move(change.current)};
  if (change.action == Action::kUnknown) {
    listed.gap = std::move(change.value);
  } else if (HasReason(change.action)) {
    listed.reason = std::move(change.value);
  } else if (IsPut(change.action)) {
    listed.after = std::move(change.value);
  }
  return listed;
}

// The outcome of a change.
enum class Fate : uint8_t {
  kPending,
  kWritten,   // or the key was already as planned
  kConflict,  // the key has changed since the plan was made
  // The key may have been written and deleted again, and the history that would
  // show it has been compacted. Counts as a conflict.
  kUnknown,
  kTooLarge,  // for the server or the client, even in a transaction of its own
  kLeaseGone,
  kExpired,   // the past version's deadline has passed
  kHeldBack,  // see ApplyOptions::deletes_depend; counts as a conflict
};

// Whether the plan skips a key that really differs from its past, which makes
// the undo incomplete. Say a key had the value a, with a lease that has ended.
// If it is absent now, it is as it would be without the mistake, and the plan
// gives it no guard. If it has the value b, or no longer expires, it has one.
inline bool IsLeftDifferent(const Change& change) {
  return change.action >= Action::kLeaseGone && change.guard != 0;
}

// How far a plan has been applied.
struct Checkpoint {
  void Count(const Change& change, Fate fate) {
    const bool ended = fate == Fate::kLeaseGone || fate == Fate::kExpired;
    // An absent key whose past version has ended is rightly absent.
    if (fate == Fate::kPending || (ended && change.guard == 0)) return;
    if (fate == Fate::kWritten && IsSecondWrite(change)) return;
    ++(fate == Fate::kWritten    ? written
       : fate == Fate::kTooLarge ? too_large
       : ended                   ? expired
                                 : conflicts);
  }

  uint64_t next = 0;  // the place of the first change that may be unwritten
  // The store's revision before the first write; 0: writing has not begun.
  int64_t undo_revision = 0;
  // The changes from `next` on were not written up to this revision.
  int64_t known_revision = 0;
  uint64_t written = 0;
  uint64_t conflicts = 0;
  uint64_t too_large = 0;
  // Keys that keep another version, because the past one's lease or deadline
  // has ended.
  uint64_t expired = 0;
};

}  // namespace strata::undo
