#include "node/replication/shared/shared_replicator.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "base/loop/run_and_wait.h"
#include "node/common/errors.h"
#include "node/proto/raft_internal.pb.h"
#include "node/replication/shared/shared_dir.h"

namespace strata::node {
namespace {

constexpr Duration kTickInterval = std::chrono::milliseconds(50);
constexpr Duration kLeaderPollInterval = std::chrono::milliseconds(250);
constexpr Duration kConfirmInterval = std::chrono::milliseconds(1500);
// How long Stop waits for a snapshot that makes no progress, and for IsLeader.
constexpr Duration kDrainTimeout = std::chrono::seconds(3);
constexpr Duration kPollTimeout = std::chrono::milliseconds(250);
constexpr Duration kDrainInterval = std::chrono::milliseconds(1);
// CatchUp waits for at most this many request timeouts.
constexpr int kCatchUpRounds = 12;

Envelope EnvelopeOf(const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_lease_revoke()) {
    return {.kind = Envelope::Kind::kRevoke,
            .lease = LeaseId(request.lease_revoke().id())};
  }
  // A grant that must fail leaves no record of a lease.
  if (request.has_lease_grant() &&
      request.lease_grant().ttl() <= limits::kMaxLeaseTtlSeconds) {
    return {.kind = Envelope::Kind::kGrant,
            .lease = LeaseId(request.lease_grant().id())};
  }
  return {.kind = Envelope::Kind::kRequest};
}

}  // namespace

StatusOr<std::unique_ptr<SharedReplicator>> SharedReplicator::New(
    SharedDeps deps) {
  ASSIGN_OR_RETURN(const TableRows meta,
                   deps.store->List(engine::Table::kMeta));
  ASSIGN_OR_RETURN(LogState state, LogState::Load(meta));
  return std::make_unique<SharedReplicator>(std::move(deps), std::move(state));
}

SharedReplicator::SharedReplicator(SharedDeps deps, LogState state)
    : context_(std::move(deps), std::move(state)),
      appender_(&context_, RandomId(*context_.deps.world)),
      barrier_(&context_),
      leases_(&context_, &appender_, RandomId(*context_.deps.world)),
      follower_(&context_, &appender_, &barrier_, &leases_),
      trimmer_(&context_, &appender_),
      leader_thread_(&context_, "strata-leader") {
  context_.on_grown = [this](CallThread* idle) { follower_.Poll(idle); };
  EntryObserver* const observer = context_.deps.world->observer;
  if (observer != nullptr) observer->OnSharedLog(&ids_);
  if (context_.deps.options->announce) roster_.emplace(&context_, &appender_);
}

void SharedReplicator::Start() {
  confirmed_at_ = context_.loop->Now();
  leases_.Load();
  // So that even an idle store's archive has an entry, by which the other
  // instances recognize it while its first base is still being uploaded.
  if (context_.deps.world->observer != nullptr) {
    appender_.Add({.kind = Envelope::Kind::kProbe}, [](const Status&) {});
  }
  context_.loop->Post([this] { Tick(); });
}

StatusOr<bool> SharedReplicator::CatchUp() {
  const auto progress = [this] {
    return context_.entries_read + context_.log.fetched_bytes();
  };
  Status status;
  for (int round = 0; round < kCatchUpRounds; ++round) {
    const uint64_t before = progress();
    const Time deadline = context_.Deadline();
    const auto read = std::make_shared<std::promise<Status>>();
    Confirm([read](const Status& result) { read->set_value(result); });
    status = read->get_future().get();
    if (status.ok()) {
      if (roster_) {
        roster_->AwaitListed();
        RETURN_IF_ERROR(roster_->CheckReleases());
      }
      leases_.AwaitKnown();
      return true;
    }
    // A server waits for its password to be corrected.
    if (roster_ && status.code() == Code::kUnauthenticated) break;
    if (status.code() != Code::kUnavailable) return status;
    if (progress() == before || context_.loop->Now() < deadline) break;
  }
  context_.logger->Warn("opened a local copy that may be out of date",
                        {{"error", status}});
  return false;
}

void SharedReplicator::Confirm(std::function<void(const Status&)> done) {
  barrier_.Add([this, asked = context_.loop->Now(),
                done = std::move(done)](const Status& status) {
    if (status.ok()) context_.CaughtUpTo(asked);
    done(status);
  });
}

// While other instances keep writing, no read comes back empty.
void SharedReplicator::ConfirmIfBusy() {
  const Time now = context_.loop->Now();
  const Time known =
      std::max(confirmed_at_, context_.caught_up_to.value_or(Time()));
  if (!context_.trouble.ok() || now - known < kConfirmInterval) return;
  confirmed_at_ = now;
  Confirm([](const Status&) {});
}

void SharedReplicator::Propose(std::unique_ptr<Proposal> proposal) {
  const Envelope header = EnvelopeOf(*proposal->request);
  appender_.Add(header, std::move(proposal));
}

void SharedReplicator::ReadIndex(std::function<void(const Status&)> done) {
  if (!roster_) return barrier_.Add(done);
  barrier_.Add([this, done = std::move(done)](const Status& status) {
    done(context_.ForCaller(status));
  });
}

ReplicatorStatus SharedReplicator::GetStatus() const {
  const LogIndex applied(context_.applied);
  ReplicatorStatus status = {
      .term = kSharedTerm,
      .leader = context_.leading ? context_.deps.self : MemberId(),
      .last_index = applied,
      .committed = applied,
      .pending = appender_.pending()};
  if (roster_) roster_->Describe(&status);
  if (Status lost = context_.lost(); !lost.ok()) status.trouble = lost;
  return status;
}

std::vector<snapshot::MemberRecord> SharedReplicator::LiveMembers() const {
  return roster_ ? roster_->List() : std::vector<snapshot::MemberRecord>();
}

Status SharedReplicator::CheckReconfigurable() const {
  return FailedPreconditionError(
      "this request does not apply to instances that share a replication log: "
      "they have no raft membership, the log chooses their leader, and its "
      "etcd level is fixed. To add an instance, start it with the same "
      "--replication-url; to remove one, stop it");
}

void SharedReplicator::Tick() {
  context_.loop->After(kTickInterval, lifetime_.Guard([this] { Tick(); }));
  appender_.Expire();
  barrier_.Fail(context_.TimeoutError(), context_.loop->Now());
  follower_.Poll();
  ConfirmIfBusy();
  if (!draining_) PollLeader();
  leases_.Tick();
  if (!draining_) trimmer_.Tick(/*closing=*/false);
  if (roster_) roster_->Tick();
}

// An instance that cannot follow the log must not keep others from leading.
void SharedReplicator::PollLeader() {
  const Time now = context_.loop->Now();
  if (leader_thread_.busy()) return;
  if (now < next_leader_poll_ && !leases_.awaits_poll()) return;
  if (!context_.trouble.ok() || !context_.CanApply()) {
    return leases_.SetLeading(false);
  }
  next_leader_poll_ = now + kLeaderPollInterval;
  leader_thread_.Run([log = &context_.log] { return log->IsLeader(); },
                     [this, now](const StatusOr<bool>& leader) {
                       leases_.Polled(leader, now);
                       if (roster_) roster_->LeaderPolled();
                     });
}

void SharedReplicator::ReadClock(
    const std::function<void(const StatusOr<int64_t>&)>& done) {
  if (lacks_clock_) return done(0);
  clock_thread_.Run(
      [log = &context_.log] { return log->ReadClock(); },
      [this, done](const StatusOr<Timestamp>& time) {
        if (time.ok()) return done(Duration(time->time_since_epoch()).count());
        lacks_clock_ = time.status().code() == Code::kUnimplemented;
        lacks_clock_ ? done(0) : done(context_.ForCaller(time.status()));
      });
}

// A program may never run long enough to lead and to trim the log. So it does
// that before it stops, if a snapshot is due. It also lets a call of IsLeader
// end, so that the plug-in knows whether it has a leadership to release.
void SharedReplicator::Drain(Draining state) {
  const Time now = context_.loop->Now();
  const uint64_t progress = context_.log.stored_bytes();
  if (!std::exchange(draining_, true) || progress != state.progress) {
    state.progress = progress;
    state.progressed_at = now;
  }
  if (!state.decided && !leader_thread_.busy() && !clock_thread_.busy()) {
    if (trimmer_.IsDue() && !std::exchange(state.polled, true)) {
      next_leader_poll_ = now;
      PollLeader();
    }
    state.decided = !leader_thread_.busy();
    if (state.decided) trimmer_.Tick(/*closing=*/true);
  }
  const Duration patience = std::min(
      context_.deps.options->replication_timeout,
      trimmer_.IsDue() || trimmer_.running() ? kDrainTimeout : kPollTimeout);
  if ((state.decided && !trimmer_.running()) ||
      now - state.progressed_at >= patience) {
    return state.done->set_value();
  }
  context_.loop->After(kDrainInterval, [this, state] { Drain(state); });
}

void SharedReplicator::Stop() {
  if (roster_) {
    roster_->Leave();
  } else {
    std::promise<void> drained;
    context_.loop->Post([&] { Drain({.done = &drained}); });
    drained.get_future().wait();
  }
  context_.Close();
  RunAndWait(context_.loop, [this] {
    context_.stopped = true;
    lifetime_.End();
    follower_.Stop();
    appender_.Fail(errors::Stopped(), /*all=*/true);
    barrier_.Fail(errors::Stopped());
  });
  context_.log.Stop();
  appender_.Join();
  barrier_.Join();
  follower_.Join();
  trimmer_.Join();
  leader_thread_.Join();
  clock_thread_.Join();
  if (roster_) roster_->Join();
  // What the threads have posted to the loop runs before this does.
  RunAndWait(context_.loop, [] {});
}

}  // namespace strata::node
