#include "node/replication/shared/log_follower.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "base/format.h"
#include "node/directory/data_dir.h"
#include "node/replication/shared/fetch_snapshot.h"
#include "snapshot/snap_file.h"

namespace strata::node {
namespace {

constexpr Duration kReadWait = std::chrono::milliseconds(500);
// A Read that returns nothing sooner than this has not waited.
constexpr Duration kShortestWait = std::chrono::milliseconds(5);
// After a write of its own, the follower waits this long for another before it
// reads on its thread. The appender's thread then reads the entry that it has
// appended, which saves a thread switch.
constexpr Duration kNextWriteWait = std::chrono::milliseconds(2);
// An idle instance notices this soon that the log has been replaced.
constexpr Duration kVerifyInterval = std::chrono::seconds(2);
// Pauses after errors: of an unreachable log, of an invalid one, and of a
// snapshot that was transferred in vain.
constexpr Duration kOutagePause = std::chrono::milliseconds(50);
constexpr Duration kStuckPause = std::chrono::seconds(1);
constexpr Duration kFetchPause = std::chrono::seconds(10);

}  // namespace

void LogFollower::Poll(CallThread* idle) {
  const Time now = context_->loop->Now();
  if (reading_ || thread_.busy() || installing_ || now < retry_at_) return;
  if (!context_->CanApply()) return;
  const LogState& state = context_->state;
  const bool healthy = context_->trouble.ok();
  if (!healthy) idle = nullptr;
  const bool waits = healthy && idle == nullptr;
  const ReadPlan plan = {
      .index = state.index(),
      .writer = state.last_writer(),
      .sequence = state.last_sequence(),
      .verify = !healthy || now - verified_at_ >= kVerifyInterval,
      .vouched_for = vouched_for_ == state.index(),
      .own_writer = appender_->writer(),
      .wait = waits ? kReadWait : Duration::zero()};
  if (plan.verify) verified_at_ = now;
  // Trouble that is found during this read is cleared only by the next.
  CallThread* const thread = idle == nullptr ? &thread_ : idle;
  reading_ = true;
  thread->Run([log = &context_->log, plan] { return ReadEntries(log, plan); },
              [this, healthy, waits, now](ReadOutcome outcome) {
                reading_ = false;
                // Otherwise a plug-in that never waits is called in a loop.
                if (waits && outcome.entries.empty()) {
                  retry_at_ = now + kShortestWait;
                }
                OnRead(/*verified=*/!healthy, now, std::move(outcome));
              });
}

// While writes keep coming, the timer moves instead of polling.
void LogFollower::PollAfter(Duration delay) {
  if (timer_) return;
  timer_ = context_->loop->After(delay, [this] {
    timer_.reset();
    const Duration left =
        applied_own_at_ + kNextWriteWait - context_->loop->Now();
    left > Duration::zero() ? PollAfter(left) : Poll();
  });
}

void LogFollower::Stop() {
  if (timer_) context_->loop->Cancel(*timer_);
}

void LogFollower::OnRead(bool verified, Time began, ReadOutcome outcome) {
  if (!verified && !context_->trouble.ok()) return Poll();
  for (ReadEntry& entry : outcome.entries) {
    if (const Status applied = Apply(&entry); !applied.ok()) {
      return Failed(applied, kStuckPause);
    }
  }
  if (!outcome.status.ok()) return OnError(outcome.status);
  if (outcome.entries.empty()) context_->CaughtUpTo(began);
  context_->ClearTrouble();
  if (!std::exchange(loss_, Status::Ok()).ok()) {
    context_->logger->Warn(
        "continuing after a loss of entries that changed no data",
        {{"index", context_->applied.load()}});
  }
  if (std::exchange(reported_, false)) {
    context_->logger->Info("the replication log is available again");
  }
  barrier_->Answer();
  if (!outcome.entries.empty() && !appender_->has_sent() &&
      !barrier_->is_behind() &&
      outcome.entries.back().header.writer == appender_->writer()) {
    applied_own_at_ = context_->loop->Now();
    PollAfter(kNextWriteWait);
  } else {
    Poll();
  }
  appender_->Send();
}

void LogFollower::OnError(const Status& error) {
  const Code code = error.code();
  if (code == Code::kOutOfRange) return Fetch();
  if (code != Code::kDataLoss && code != Code::kFailedPrecondition) {
    return Failed(error,
                  code == Code::kUnavailable ? kOutagePause : kStuckPause);
  }
  // An error that returns after the same entry is not about a loss of it.
  const std::pair last(context_->state.last_writer(),
                       context_->state.last_sequence());
  if (held_.empty() || std::exchange(rewound_from_, last) == last) {
    return Failed(loss_.code() == Code::kDataLoss ? loss_ : error, kStuckPause);
  }
  DropHeld();
  loss_ = error;
  ++context_->failovers;
  context_->SetTrouble(RewindingError());
  // A queued expiry names an index that other entries are about to get.
  appender_->Fail(RewindingError(), /*all=*/false);
  Poll();
}

void LogFollower::DropHeld() {
  if (stored_) context_->state = *stored_;
  stored_.reset();
  held_.clear();
  context_->caught_up_to.reset();
}

Status LogFollower::Release(size_t keep) {
  const SharedDeps& deps = context_->deps;
  for (; held_.size() > keep && !deps.machine->IsHalted(); held_.pop_front()) {
    const ReadEntry& next = held_.front();
    RETURN_IF_ERROR(
        stored_->Admit(next.header, next.bytes, deps.store).status());
    PassToMachine(next.entry, nullptr);
  }
  if (held_.empty()) stored_.reset();
  return Status::Ok();
}

// An observer gets the log's bytes, which are the same on every instance.
void LogFollower::PassToMachine(const raft::Entry& entry, Proposal* proposal) {
  const SharedDeps& deps = context_->deps;
  const raft::CommittedEntry committed = {.index = entry.index,
                                          .term = kSharedTerm,
                                          .entry = &entry,
                                          .proposal = proposal};
  deps.machine->Apply({&committed, 1});
  // A machine that has halted since Admit skips the entry, and an open entry
  // would abort Close. The store of a halted machine flushes nothing more.
  if (deps.machine->IsHalted() && deps.store->applied() < entry.index) {
    deps.store->EndEntry(entry.index, kSharedTerm);
  }
  context_->applied = entry.index.value();
}

void LogFollower::StoreUpTo(LogIndex index) {
  store_up_to_ = index;
  if (installing_) return;
  const auto later = std::ranges::count_if(
      held_,
      [index](const ReadEntry& held) { return held.entry.index > index; });
  if (const Status stored = Release(later); !stored.ok()) {
    Failed(stored, kStuckPause);
  }
}

// An archive needs each instance's first entry: see SharedReplicator::Start.
bool LogFollower::MayHold(const ReadEntry& read) const {
  return read.header.is_quiet() && read.entry.index > store_up_to_ &&
         (context_->deps.world->observer == nullptr ||
          read.header.sequence > 1);
}

Status LogFollower::Apply(ReadEntry* read) {
  using Verdict = LogState::Verdict;
  const SharedDeps& deps = context_->deps;
  const LogIndex index = read->entry.index;
  const auto halted = [index] {
    return DataLossError(
        Format("the local database is damaged, so {} cannot be applied; open "
               "an empty directory",
               SharedEntryName(index)));
  };
  const bool hold = MayHold(*read);
  RETURN_IF_ERROR(Release(hold ? kMaxHeldEntries - 1 : 0));
  if (deps.machine->IsHalted()) return halted();
  LogState& state = context_->state;
  if (hold && !stored_) stored_ = state;
  ASSIGN_OR_RETURN(const Verdict verdict,
                   hold ? state.Preview(read->header, read->bytes, *deps.store)
                        : state.Admit(read->header, read->bytes, deps.store));
  ++context_->entries_read;
  const std::unique_ptr<Proposal> proposal = appender_->Take(read->header);
  // The reply waits until the clocks of the leases know of the entry.
  StatusOr<ApplyResult> result = ApplyResult();
  std::function<void(StatusOr<ApplyResult>)> reply;
  if (proposal != nullptr) {
    context_->CaughtUpTo(proposal->batch_began);
    proposal->logged = context_->loop->Now();
    reply = std::exchange(proposal->reply, [&](StatusOr<ApplyResult> applied) {
      result = std::move(applied);
    });
  }
  context_->written_at =
      std::max(context_->written_at, context_->caught_up_to.value_or(Time()));
  if (verdict != Verdict::kApply) read->entry.data.clear();
  if (hold) {
    held_.push_back(*read);
    std::string().swap(held_.back().header.announcement);
  } else {
    const bool has_request =
        verdict == Verdict::kApply && proposal && proposal->request != nullptr;
    PassToMachine(read->entry, has_request ? proposal.get() : nullptr);
  }
  if (verdict == Verdict::kApply) leases_->Applied(read->header);
  if (verdict == Verdict::kApply && context_->on_applied != nullptr) {
    context_->on_applied(read->header);
  }
  if (verdict == Verdict::kStale) {
    result = UnavailableError(
        Format("{} was not applied: it repeats an entry, or was committed "
               "after a later one of its instance",
               SharedEntryName(index)));
    context_->logger->Warn("skipped an entry", {{"error", result.status()}});
  }
  if (reply != nullptr) reply(std::move(result));
  return deps.machine->IsHalted() ? halted() : Status::Ok();
}

void LogFollower::Fetch() {
  if (!context_->stuck()) {
    context_->trouble = UnavailableError(
        "this instance is behind the trimmed replication log, and is loading "
        "its snapshot");
  }
  context_->Interrupt(context_->reached_at);
  DropHeld();
  thread_.Run(
      [context = context_, mine = context_->state]() -> StatusOr<LogState> {
        const NodeDeps& world = *context->deps.world;
        const std::string snap = DataPaths(*context->deps.options).snap;
        ASSIGN_OR_RETURN(LogState state,
                         FetchDatabase(&context->log, world, snap,
                                       context->deps.options->compression));
        const Status follows = state.CheckFollows(mine);
        if (!follows.ok() || state.index() == mine.index()) {
          RETURN_IF_ERROR(RemoveFetched(world.env, snap));
        }
        RETURN_IF_ERROR(follows);
        return state;
      },
      [this](const StatusOr<LogState>& fetched) { OnFetched(fetched); });
}

void LogFollower::OnFetched(const StatusOr<LogState>& fetched) {
  const LogIndex index = context_->state.index();
  if (fetched.status().code() == Code::kNotFound ||
      (fetched.ok() && fetched->index() == index && vouched_for_ == index)) {
    return Failed(
        DataLossError(Format("{} was trimmed, and no snapshot covers it",
                             SharedEntryName(index + 1))),
        kFetchPause);
  }
  if (!fetched.ok()) {
    const bool outage = fetched.status().code() == Code::kUnavailable;
    return Failed(fetched.status(), outage ? kStuckPause : kFetchPause);
  }
  vouched_for_ = fetched->index();
  if (fetched->index() == index) return Poll();
  Install(*fetched);
}

void LogFollower::Install(const LogState& state) {
  snapshot::Membership membership;
  membership.cluster_version = context_->deps.level.ClusterVersion();
  raft::Snapshot snapshot;
  snapshot.metadata.index = state.index();
  snapshot.metadata.term = kSharedTerm;
  snapshot.data = snapshot::EncodeV2Store(membership, state.index());
  const auto finished = std::make_shared<std::promise<void>>();
  installed_ = finished->get_future();
  installing_ = true;
  context_->deps.machine->InstallSnapshot(
      snapshot, [this, state, finished](const Status& installed) {
        if (installed.ok()) {
          installing_ = false;
          context_->state = state;
          context_->applied = state.index().value();
          leases_->Load();
          Poll();
        } else {
          // The old store is abandoned, so nothing can be applied any more.
          Failed(DataLossError(installed.message()), Duration::zero());
          context_->deps.machine->Fail(installed);
        }
        finished->set_value();
      });
}

void LogFollower::Failed(const Status& why, Duration pause) {
  context_->SetTrouble(why);
  context_->Interrupt(context_->reached_at);
  retry_at_ = context_->loop->Now() + pause;
  if (context_->Report("cannot follow the replication log; retrying", why)) {
    reported_ = true;
  }
  appender_->Fail(why, /*all=*/context_->stuck());
  barrier_->Fail(why);
}

void LogFollower::Join() {
  thread_.Join();
  if (installed_.valid()) installed_.wait();
}

}  // namespace strata::node
