#include "raft/group/roster.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"

namespace strata::raft {
namespace {

// The encoding of both Seat and SeatChange, which are protobuf messages with
// the same fields.
struct SeatFields {
  std::string Encode() const {
    std::string bytes;
    wire::AppendBytes(&bytes, 1, name);
    wire::AppendBytes(&bytes, 2, address);
    wire::AppendUint(&bytes, 3, kind);
    wire::AppendUint(&bytes, 4, number);
    wire::AppendUint(&bytes, 5, version);
    return bytes;
  }
  static StatusOr<SeatFields> Decode(std::string_view bytes) {
    SeatFields fields;
    wire::Reader reader(bytes);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == 1) fields.name = field.bytes;
      if (field.number == 2) fields.address = field.bytes;
      if (field.number == 3) fields.kind = field.varint;
      if (field.number == 4) fields.number = field.varint;
      if (field.number == 5) fields.version = field.varint;
    }
    // `kind` holds a Seat::Role or a SeatChange::Kind, and both end at 3.
    if (!reader.ok() || fields.name.empty() || fields.kind > 3)
      return DataLossError("the record of a member is malformed");
    return fields;
  }

  std::string name = {};
  std::string address = {};
  uint64_t kind = 0;
  uint64_t number = 0;
  uint64_t version = 0;  // of a change
};

Status SeatError(Code code, const std::string& name, const std::string& what,
                 Reason reason) {
  return {code, Format("the member \"{}\" {}", Printable(name), what), reason};
}

}  // namespace

uint64_t StableHash(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : bytes)
    hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return std::max<uint64_t>(hash, 1);
}

ConfChange SeatChange::ToConfChange(uint64_t id) const {
  const SeatFields fields = {name, address, static_cast<uint64_t>(kind),
                             proposer, version};
  return {.id = id,
          .type = kind == Kind::kAdd      ? ConfChangeType::kAddLearnerNode
                  : kind == Kind::kRemove ? ConfChangeType::kRemoveNode
                                          : ConfChangeType::kAddNode,
          .node = IdOfName(name),
          .context = fields.Encode()};
}

StatusOr<SeatChange> SeatChange::Decode(std::string_view context) {
  ASSIGN_OR_RETURN(const SeatFields fields, SeatFields::Decode(context));
  return SeatChange{static_cast<Kind>(fields.kind), fields.name, fields.address,
                    fields.number, fields.version};
}

const Seat& Roster::Find(MemberId id) const {
  static const Seat* const kNoSeat = new Seat;
  const auto found = seats_.find(id);
  return found == seats_.end() ? *kNoSeat : found->second;
}

ConfState Roster::conf_state() const {
  ConfState state;
  for (const auto& [id, seat] : seats_) {
    if (seat.role == Seat::Role::kVoter) state.voters.push_back(id);
    if (seat.role == Seat::Role::kLearner) state.learners.push_back(id);
  }
  return state;
}

// Each change moves one member to a later Role (none, learner, voter, removed),
// so the sum of all roles grows with each change.
uint64_t Roster::version() const {
  uint64_t sum = 0;
  for (const auto& [id, seat] : seats_) sum += static_cast<uint64_t>(seat.role);
  return sum;
}

Status Roster::CheckNew(const SeatChange& change) const {
  const Seat& old = Find(IdOfName(change.name));
  if (old.role != Seat::Role::kNone) {
    return SeatError(Code::kAlreadyExists, change.name,
                     old.is_member() ? "exists already"
                                     : "was removed, and a name cannot be used "
                                       "again; choose a new one",
                     Reason::kMemberExists);
  }
  size_t members = 0;
  for (const auto& [id, seat] : seats_) {
    if (!seat.is_member()) continue;
    ++members;
    if (seat.address != change.address) continue;
    return SeatError(
        Code::kAlreadyExists, seat.name,
        Format("has the address {}{}", seat.address,
               change.kind == SeatChange::Kind::kFound
                   ? Format(", and so has \"{}\"", Printable(change.name))
                   : "; remove it first"),
        Reason::kPeerUrlExists);
  }
  if (members < kMaxMembers) return Status::Ok();
  return FailedPreconditionError("a group has at most 64 members");
}

Status Roster::Check(const SeatChange& change) const {
  using enum SeatChange::Kind;
  if (change.kind == kFound || change.kind == kAdd) return CheckNew(change);
  const Seat& seat = Find(IdOfName(change.name));
  if (!seat.is_member()) {
    return SeatError(Code::kNotFound, change.name, "is not in the group",
                     Reason::kMemberNotFound);
  }
  const bool is_voter = seat.role == Seat::Role::kVoter;
  if (change.kind == kRemove) {
    if (!is_voter || conf_state().voters.size() > 1) return Status::Ok();
    return SeatError(Code::kFailedPrecondition, change.name,
                     "is the last voter", Reason::kNotEnoughStarted);
  }
  if (is_voter) {
    return SeatError(Code::kFailedPrecondition, change.name,
                     "is a voter already", Reason::kNotLearner);
  }
  if (seat.incarnation != 0) return Status::Ok();
  return SeatError(Code::kFailedPrecondition, change.name,
                   "has not received the state yet; try again",
                   Reason::kLearnerNotReady);
}

void Roster::Apply(const SeatChange& change) {
  using enum SeatChange::Kind;
  Seat& seat = seats_[IdOfName(change.name)];
  if (change.kind == kFound || change.kind == kAdd)
    seat = {.name = change.name, .address = change.address};
  seat.role = change.kind == kAdd      ? Seat::Role::kLearner
              : change.kind == kRemove ? Seat::Role::kRemoved
                                       : Seat::Role::kVoter;
}

void Roster::Claim(MemberId id, uint64_t incarnation) {
  const auto found = seats_.find(id);
  if (found != seats_.end() && found->second.incarnation == 0)
    found->second.incarnation = incarnation;
}

std::string Roster::Encode() const {
  std::string bytes;
  for (const auto& [id, seat] : seats_) {
    const SeatFields fields = {seat.name, seat.address,
                               static_cast<uint64_t>(seat.role),
                               seat.incarnation};
    wire::AppendBytes(&bytes, 1, fields.Encode());
  }
  return bytes;
}

StatusOr<Roster> Roster::Decode(std::string_view bytes) {
  Roster roster;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number != 1) continue;
    ASSIGN_OR_RETURN(const SeatFields fields, SeatFields::Decode(field.bytes));
    roster.seats_[IdOfName(fields.name)] = {
        fields.name, fields.address, static_cast<Seat::Role>(fields.kind),
        fields.number};
  }
  if (!reader.ok()) return DataLossError("the list of members is malformed");
  return roster;
}

}  // namespace strata::raft
