#include "raft/group/gate.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/wire.h"

namespace strata::raft {
namespace {

uint64_t HashOfPeers(const std::map<std::string, std::string>& peers) {
  std::string bytes;
  for (const auto& [name, address] : peers) {
    wire::AppendBytes(&bytes, 1, name);
    wire::AppendBytes(&bytes, 2, address);
  }
  return StableHash(bytes);
}

}  // namespace

Gate::Gate(const Identity& identity, const RaftGroupOptions& options,
           Events events)
    : name_(identity.name),
      self_(IdOfName(name_)),
      incarnation_(identity.incarnation),
      peers_(options.peers),
      founders_(options.join ? 0 : HashOfPeers(peers_)),
      logger_(options.logger),
      events_(std::move(events)),
      group_(identity.group) {}

uint64_t Gate::GroupIfAlone() const {
  const MutexLock lock(&mutex_);
  const bool is_alone = group_ == 0 && founders_ != 0 && peers_.size() == 1;
  return is_alone ? GroupOfFounders() : 0;
}

std::map<MemberId, uint64_t> Gate::Founders() const {
  const MutexLock lock(&mutex_);
  std::map<MemberId, uint64_t> founders;
  if (met_.size() + 1 < peers_.size() || GroupOfFounders() != group_)
    return founders;
  for (const auto& [id, greeting] : met_) founders[id] = greeting.incarnation;
  return founders;
}

void Gate::Enter(uint64_t group) {
  const MutexLock lock(&mutex_);
  group_ = group;
}

void Gate::Close() {
  const MutexLock lock(&mutex_);
  is_closed_ = true;
}

void Gate::SetRoster(const Roster& roster) {
  const MutexLock lock(&mutex_);
  roster_ = roster;
}

Roster Gate::roster() const {
  const MutexLock lock(&mutex_);
  return roster_;
}

bool Gate::IsRemoved(MemberId member) const {
  const MutexLock lock(&mutex_);
  return roster_.Find(member).role == Seat::Role::kRemoved;
}

std::string Gate::Obstacle() const {
  const MutexLock lock(&mutex_);
  if (group_ != 0 || is_found_) return "";
  if (founders_ == 0)
    return "no peer has admitted this member; call AddMember at one of them";
  std::string in_group;
  for (const auto& [name, address] : peers_) {
    if (name == name_) continue;
    const auto met = met_.find(IdOfName(name));
    const std::string who = Format("\"{}\" at {}", Printable(name), address);
    if (met == met_.end())
      return Format("a new group needs all founders, but {} has not responded",
                    who);
    if (met->second.group == 0 && met->second.founders != founders_)
      return Format("the founder {} was started with other `peers` or `join`",
                    who);
    if (met->second.group != 0) in_group = who;
  }
  if (in_group.empty()) return "";
  return Format(
      "the founder {} already has a group, which was formed with other `peers` "
      "or with another directory of \"{}\". To be added to that group, this "
      "member needs `join`. If that group was formed by mistake, empty the "
      "directories of its members",
      in_group, Printable(name_));
}

Status Gate::LostDirectory() const {
  return FailedPreconditionError(
             Format(
                 "the group does not know this directory as that of \"{}\". "
                 "Check the path, and that a member which was added has "
                 "`join`. If the directory was lost, remove that member, add "
                 "one with a new name, and start that with an empty directory",
                 Printable(name_)))
      .WithReason(Reason::kForeignHistory);
}

std::string Gate::Greet(MemberId to) const {
  const MutexLock lock(&mutex_);
  const Seat& seat = roster_.Find(to);
  const Greeting greeting = {.from = self_.value(),
                             .incarnation = incarnation_,
                             .group = group_,
                             .founders = founders_,
                             .to = to.value(),
                             .to_role = static_cast<uint64_t>(seat.role),
                             .to_incarnation = seat.incarnation};
  std::string bytes(sizeof greeting, '\0');
  std::memcpy(bytes.data(), &greeting, sizeof greeting);
  return bytes;
}

// A response without a greeting comes from a server that is not a member of any
// Raft group. Returning OK leaves the explanation to the transport, and does
// not admit that server's messages.
Status Gate::Dialed(MemberId member, std::string_view greeting) {
  return greeting.empty() ? Status::Ok() : Called(member, greeting);
}

Status Gate::Called(MemberId member, std::string_view greeting) {
  Greeting parsed;
  if (greeting.size() < sizeof parsed)
    return FailedPreconditionError("the caller is no member of a Raft group");
  std::memcpy(static_cast<void*>(&parsed), greeting.data(), sizeof parsed);
  MutexLock lock(&mutex_);
  if (!is_closed_ && RejectsThisDirectory(parsed)) {
    lock.Unlock();
    events_.rejected(LostDirectory());
    return LostDirectory();
  }
  Status verdict = Judge(member, parsed);
  if (verdict.code() != Code::kFailedPrecondition ||
      std::exchange(last_warning_, verdict.message()) == verdict.message()) {
    return verdict;
  }
  const std::string name = roster_.Find(member).name;
  lock.Unlock();
  logger_->Warn("refused a peer", {{"peer", name}, {"error", verdict}});
  return verdict;
}

// Whether a peer's greeting shows that this member has lost an earlier
// directory, and so must stop. A greeting never stops one of several voters,
// because the peer may be a stray from another group. But a sole voter may have
// lost its directory, and founded a second group while the first could not
// reach it.
bool Gate::RejectsThisDirectory(const Greeting& greeting) const {
  if (greeting.group == 0 || greeting.to != self_.value()) return false;
  const bool knows_another =
      greeting.to_incarnation != 0 && greeting.to_incarnation != incarnation_;
  if (group_ != 0)
    return knows_another && roster_.conf_state().voters == std::vector{self_};
  const auto role = static_cast<Seat::Role>(greeting.to_role);
  const Seat::Role first_role =
      founders_ == 0 ? Seat::Role::kLearner : Seat::Role::kVoter;
  return knows_another || (role != Seat::Role::kNone && role != first_role);
}

Status Gate::Judge(MemberId member, const Greeting& greeting) {
  constexpr size_t kMaxAdmitted = 16 * Roster::kMaxMembers;
  if (is_closed_) return UnavailableError("this member has stopped");
  if (greeting.from != member.value() || greeting.to != self_.value())
    return FailedPreconditionError("another member runs at that address");
  if (group_ == 0 && founders_ != 0 && !is_found_) MeetFounder(greeting);
  // A member without a group adopts the peer's group if the peer lists it as a
  // learner, or already knows this directory's incarnation.
  if (group_ == 0 && greeting.group != 0 &&
      (static_cast<Seat::Role>(greeting.to_role) == Seat::Role::kLearner ||
       greeting.to_incarnation == incarnation_)) {
    Found(greeting.group);
  }
  if (group_ == 0 || greeting.group == 0)
    return UnavailableError("one of the two members has no group yet");
  if (greeting.group != group_)
    return FailedPreconditionError("the peer belongs to another group");
  const uint64_t known = roster_.Find(member).incarnation;
  if (known != 0 && known != greeting.incarnation)
    return FailedPreconditionError("the peer has lost its directory");
  if (admitted_.size() >= kMaxAdmitted) {
    std::erase_if(admitted_, [this](const auto& peer) REQUIRES(mutex_) {
      return !roster_.Find(peer.first).is_member();
    });
  }
  admitted_[member] = greeting.incarnation;
  return Status::Ok();
}

void Gate::MeetFounder(const Greeting& greeting) {
  if (std::ranges::none_of(peers_, [&](const auto& peer) {
        return peer.first != name_ &&
               IdOfName(peer.first).value() == greeting.from;
      })) {
    return;
  }
  met_[MemberId(greeting.from)] = greeting;
  if (met_.size() + 1 < peers_.size()) return;
  const uint64_t group = GroupOfFounders();
  // A founder that already has a group must have computed the same group ID
  // from the same incarnations. The IDs differ only if a founder's directory
  // has been replaced since.
  if (std::ranges::all_of(met_, [&](const auto& met) {
        return met.second.group == 0 ? met.second.founders == founders_
                                     : met.second.group == group;
      })) {
    Found(group);
  }
}

// REQUIRES: all other founders are in met_
uint64_t Gate::GroupOfFounders() const {
  std::string bytes;
  AppendLittle64(&bytes, founders_);
  for (const auto& [name, address] : peers_) {
    AppendLittle64(&bytes, name == name_ ? incarnation_
                                         : met_.at(IdOfName(name)).incarnation);
  }
  return StableHash(bytes);
}

void Gate::Found(uint64_t group) {
  if (!std::exchange(is_found_, true)) events_.found(group);
}

// The roster is checked on each call, because since the peer's greeting the log
// may have bound the peer's name to another directory.
bool Gate::Admits(MemberId member) const {
  const auto found = admitted_.find(member);
  if (is_closed_ || found == admitted_.end()) return false;
  const uint64_t known = roster_.Find(member).incarnation;
  return known == 0 || known == found->second;
}

bool Gate::Refuses(MemberId member) const {
  const MutexLock lock(&mutex_);
  return !Admits(member);
}

}  // namespace strata::raft
