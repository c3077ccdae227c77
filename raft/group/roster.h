#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::raft {

// FNV-1a, but never 0. Members compute IDs with it, so it must not change.
uint64_t StableHash(std::string_view bytes);
inline MemberId IdOfName(std::string_view name) {
  return MemberId(StableHash(name));
}

// The roster's record of one member of a group.
struct Seat {
  enum class Role : uint8_t { kNone, kLearner, kVoter, kRemoved };

  bool is_member() const {
    return role == Role::kLearner || role == Role::kVoter;
  }

  std::string name = {};
  std::string address = {};
  Role role = Role::kNone;
  // The random ID of the data directory that this member has bound ("claimed")
  // to its name, or 0 if it has not done so yet.
  uint64_t incarnation = 0;
};

// A membership change for one member. It is logged as the context of a Raft
// ConfChange.
struct SeatChange {
  enum class Kind : uint8_t { kFound, kAdd, kPromote, kRemove };

  ConfChange ToConfChange(uint64_t id) const;
  static StatusOr<SeatChange> Decode(std::string_view context);

  Kind kind = Kind::kAdd;
  std::string name = {};
  std::string address = {};  // for kFound and kAdd
  uint64_t proposer = 0;     // see GroupMember::origin_
  uint64_t version = 0;      // of the roster that the proposer has checked
};

// The members of a group, as the log has decided them. It remembers the removed
// ones too, so that no name is used twice. A value.
class Roster {
 public:
  static constexpr size_t kMaxMembers = 64;

  // A seat with Role::kNone if there is none.
  const Seat& Find(MemberId id) const;
  const std::map<MemberId, Seat>& seats() const { return seats_; }
  ConfState conf_state() const;
  // A number that grows with each membership change.
  uint64_t version() const;

  // Whether the change is allowed. The result depends only on the log.
  Status Check(const SeatChange& change) const;
  // REQUIRES: Check(change) is OK
  void Apply(const SeatChange& change);
  // Binds the member `id` to the data directory with this incarnation, unless
  // the member is already bound to one.
  void Claim(MemberId id, uint64_t incarnation);

  std::string Encode() const;
  static StatusOr<Roster> Decode(std::string_view bytes);

 private:
  Status CheckNew(const SeatChange& change) const;

  std::map<MemberId, Seat> seats_;
};

}  // namespace strata::raft
