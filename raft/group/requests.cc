// How a member takes the program's requests, and explains their errors.

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/loop/combining_loop.h"
#include "raft/group/member.h"
#include "raft/group/request.h"

namespace strata::raft {
namespace {

// The limits on waiting requests that have a callback. Both are below the
// limits of the Replica's queue, so that the Replica never refuses a request
// that was admitted here.
constexpr uint64_t kMaxWaiting = 4096;
constexpr uint64_t kMaxWaitingBytes = 64 << 20;
// Commands share a log entry up to this size, and only if they arrive within
// kEntryOpenFor of the first. The time is limited because they also share the
// entry's deadline, and an entry may wait long for a leader.
constexpr uint64_t kSharedEntryBytes = 48 << 10;
constexpr Duration kEntryOpenFor = std::chrono::milliseconds(10);

// Counts a call as in progress while this object exists. Stop waits for such
// calls, so their callbacks are queued before Stop returns.
class Entering {
 public:
  explicit Entering(std::atomic<int>* calls) : calls_(calls) { ++*calls_; }
  ~Entering() { --*calls_; }
  Entering(const Entering&) = delete;
  Entering& operator=(const Entering&) = delete;

 private:
  std::atomic<int>* const calls_;
};

Status QueueIsFull() {
  return ResourceExhaustedError(
             "too many requests are waiting; wait for a callback, and try "
             "again")
      .WithReason(Reason::kTooManyRequests);
}

}  // namespace

std::string GroupMember::CauseOfTimeout() const {
  if (std::string obstacle = gate_.Obstacle(); !obstacle.empty())
    return obstacle;
  if (replica_->LogWaits() >= options_.election_timeout)
    return "this member cannot write its log; its disk is full or hangs";
  return "no majority of the voters has responded in time, or this member has "
         "fallen behind";
}

// Rewrites an error of the Replica for the program, and keeps its Reason. The
// Replica's errors have etcd's texts, and do not say whether the request may
// still take effect.
Status GroupMember::Explain(const Status& why, bool may_take_effect) const {
  Status status = why;
  if (const Status stopped = error(); !stopped.ok()) {
    status = {Code::kUnavailable,
              Format("this member does not run: {}", stopped.message()),
              stopped.reason() == Reason::kNone ? Reason::kStopped
                                                : stopped.reason()};
  } else if (why.reason() == Reason::kTooManyRequests) {
    status = QueueIsFull();
  } else if (why.reason() == Reason::kTimedOutTransfer) {
    status = why.WithMessage("the new leader has not taken over in time");
  } else if (why.reason() == Reason::kTimedOut ||
             why.reason() == Reason::kTimedOutLeaderFailed) {
    status = {Code::kUnavailable, CauseOfTimeout(),
              may_take_effect ? Reason::kTimedOut : Reason::kNoLeader};
  }
  if (may_take_effect) {
    return {Code::kUnknown,
            Format("{}; the request may still take effect", status.message()),
            status.reason()};
  }
  if (status.code() != Code::kUnknown) return status;
  return {Code::kUnavailable, status.message(), status.reason()};
}

Status GroupMember::CheckOpen() const {
  return has_error_ ? Explain(error(), /*may_take_effect=*/false)
                    : Status::Ok();
}

Status GroupMember::Admit(uint64_t bytes, bool counted) {
  RETURN_IF_ERROR(CheckOpen());
  if (!counted) return Status::Ok();
  const uint64_t all_bytes = waiting_bytes_ += bytes;
  if (++waiting_ <= kMaxWaiting && all_bytes <= kMaxWaitingBytes)
    return Status::Ok();
  Release(1, bytes);
  return QueueIsFull();
}

void GroupMember::Close(const Commands* commands) {
  const MutexLock lock(&mutex_);
  if (open_.get() == commands) open_ = nullptr;
}

void GroupMember::Release(uint64_t count, uint64_t bytes) {
  waiting_ -= count;
  waiting_bytes_ -= bytes;
}

Status GroupMember::Propose(std::string_view command, RaftGroup::Applied done,
                            bool counted) {
  const uint64_t bytes = command.size();
  if (bytes > RaftGroup::kMaxCommandBytes) {
    return InvalidArgumentError(
               Format("a command has {} bytes, but the limit is 16 MiB", bytes))
        .WithReason(Reason::kRequestTooLarge);
  }
  const Entering entering(&entering_);
  RETURN_IF_ERROR(Admit(bytes, counted));
  const uint64_t encoded = VarintSize(bytes) + bytes;
  const Time now = world_.loop->Now();
  MutexLock lock(&mutex_);
  const bool fits = open_ != nullptr && now - open_->begun < kEntryOpenFor &&
                    open_->payload.size() + encoded <= kSharedEntryBytes;
  if (!fits) open_ = std::make_shared<Commands>(Commands{.begun = now});
  open_->Add(command, std::move(done));
  open_->counted += counted ? 1 : 0;
  open_->counted_bytes += counted ? bytes : 0;
  if (fits) return Status::Ok();
  auto request =
      std::make_unique<Request>(this, Envelope::Kind::kCommands, open_,
                                std::max(encoded, kSharedEntryBytes));
  lock.Unlock();
  if (!world_.apply->InLoop()) {
    replica_->Propose(std::move(request));
    return Status::Ok();
  }
  // This call comes from a callback on the applier's loop. Submit the entry
  // only after the callbacks that are queued there, so that commands which they
  // propose can share it.
  world_.apply->Post(
      [this, owned = std::make_shared<decltype(request)>(std::move(request))] {
        RunAfter(world_.loop, [&] { replica_->Propose(std::move(*owned)); });
      });
  return Status::Ok();
}

// ReadIndex completes once the committed entries are in the applier's queue,
// which may be before they are applied. So `done` is queued behind them.
Status GroupMember::ReadBarrier(Done done, bool counted) {
  const Entering entering(&entering_);
  RETURN_IF_ERROR(Admit(0, counted));
  replica_->ReadIndex(
      [this, counted, done = std::move(done)](const Status& safe) {
        applier_.Post([this, counted, done, safe] {
          if (counted) Release(1, 0);
          if (safe.ok() && !applier_.is_halted()) return done(safe);
          done(Explain(safe.ok() ? EtcdError(Reason::kStopped) : safe,
                       /*may_take_effect=*/false));
        });
      });
  return Status::Ok();
}

// Proposes a claim: an entry that binds this member's seat in the roster to its
// directory's incarnation, so that no other directory can use its name. A
// member claims only after it has applied the entry that added it, so a claim
// also shows that a learner has the state.
//
// A founder claims for the other founders too. One of them may have crashed
// before it had greeted all the others, and then needs a peer that recognizes
// its directory.
void GroupMember::ClaimSeat() {
  const Seat& own = roster_.Find(self_);
  if (!own.is_member() || own.incarnation != 0 || dir_.identity.group == 0 ||
      std::exchange(is_claiming_, true)) {
    return;
  }
  const auto claim = std::make_shared<Commands>();
  std::map<MemberId, uint64_t> incarnations = gate_.Founders();
  incarnations[self_] = dir_.identity.incarnation;
  for (const auto& [id, incarnation] : incarnations) {
    AppendLittle64(&claim->payload, id.value());
    AppendLittle64(&claim->payload, incarnation);
  }
  // This callback is called only if the claim fails, and then retries it.
  claim->callbacks.emplace_back([this](const StatusOr<std::string>&) {
    Later(options_.election_timeout / 10, [this] {
      is_claiming_ = false;
      ClaimSeat();
    });
  });
  replica_->Propose(std::make_unique<Request>(this, Envelope::Kind::kClaim,
                                              claim, claim->payload.size()));
}

// Refuses the promotion of a learner that does not respond at its address. A
// learner with a mistyped address seems to work, over the connections that it
// dials itself. But it can never receive a snapshot.
Status GroupMember::CheckReachable(const SeatChange& change) const {
  const MemberId id = IdOfName(change.name);
  const Seat& seat = roster_.Find(id);
  if (change.kind != SeatChange::Kind::kPromote || id == self_ ||
      seat.role != Seat::Role::kLearner ||
      (world_.transport->Active(id) && world_.transport->Reaches(id) &&
       !gate_.Refuses(id))) {
    return Status::Ok();
  }
  return FailedPreconditionError(
             Format("the member \"{}\" does not respond at {}; start it there "
                    "with `join`. If that address is wrong, remove the member, "
                    "and add one with a new name",
                    Printable(change.name), seat.address))
      .WithReason(Reason::kLearnerNotReady);
}

// Refuses a membership change after which the reachable voters would not be a
// majority.
Status GroupMember::CheckRunning(const SeatChange& change) const {
  const auto runs = [this](MemberId id) {
    return id == self_ || (world_.transport->Active(id) && !gate_.Refuses(id));
  };
  Roster changed = roster_;
  changed.Apply(change);
  const std::vector<MemberId> voters = changed.conf_state().voters;
  const auto running = static_cast<size_t>(std::ranges::count_if(voters, runs));
  if (running > voters.size() / 2) return Status::Ok();
  return FailedPreconditionError(
             Format("after this change only {} of {} voters would run; remove "
                    "those that are down first",
                    running, voters.size()))
      .WithReason(Reason::kUnhealthyCluster);
}

// Runs `check` on the up-to-date membership, and calls `done` with its result
// on the node's loop. The errors kLearnerNotReady and kUnhealthyCluster are
// retried until `deadline`, because a member that has just started needs a
// moment.
void GroupMember::WhenAllowed(const std::function<Status()>& check,
                              Time deadline, const Done& done) {
  replica_->ReadIndex([=, this](const Status& safe) {
    if (!safe.ok() || has_error_)
      return done(Explain(safe, /*may_take_effect=*/false));
    const Status verdict = check();
    const bool may_pass = verdict.reason() == Reason::kLearnerNotReady ||
                          verdict.reason() == Reason::kUnhealthyCluster;
    if (!may_pass || world_.loop->Now() >= deadline) return done(verdict);
    // The retry is kept in retries_ and not in the timer, because Stop drops
    // timers and must still fail this request.
    retries_.emplace_back([=, this] { WhenAllowed(check, deadline, done); });
    Later(options_.election_timeout / 10, [this] { RunRetries(); });
  });
}

void GroupMember::RunRetries() {
  for (const auto& retry : std::exchange(retries_, {})) retry();
}

void GroupMember::Change(const SeatChange& change, const Done& done) {
  if (const Status status = CheckOpen(); !status.ok()) return done(status);
  const auto check = [this, change] {
    RETURN_IF_ERROR(CheckReachable(change));
    RETURN_IF_ERROR(roster_.Check(change));
    return CheckRunning(change);
  };
  // The check is valid only for the membership that it saw. If another change
  // is committed first, this one fails with kAborted when it is applied, and is
  // then checked and proposed again.
  const auto applied = [this, change,
                        done](const StatusOr<std::string>& result) {
    if (result.status().code() == Code::kAborted) return Change(change, done);
    done(result.status());
  };
  WhenAllowed(
      check, world_.loop->Now() + options_.request_timeout,
      [this, change, done, applied](const Status& verdict) {
        if (!verdict.ok()) return done(verdict);
        SeatChange own = change;
        own.proposer = origin_;
        own.version = roster_.version();
        replica_->Propose(std::make_unique<Request>(this, own, applied));
      });
}

void GroupMember::TransferLeadership(const std::string& name,
                                     const Done& done) {
  if (const Status status = CheckOpen(); !status.ok()) return done(status);
  const MemberId to = IdOfName(name);
  const auto check = [this, name, to] {
    if (roster_.Find(to).role == Seat::Role::kVoter) return Status::Ok();
    return FailedPreconditionError(
               Format("\"{}\" is not a voter of the group", Printable(name)))
        .WithReason(Reason::kBadLeaderTransferee);
  };
  WhenAllowed(check, Time(), [this, to, done](const Status& verdict) {
    if (!verdict.ok()) return done(verdict);
    replica_->MoveLeader(to, [this, done](const Status& moved) {
      done(moved.ok() ? moved : Explain(moved, /*may_take_effect=*/true));
    });
  });
}

}  // namespace strata::raft
