#include "db/embed/auto_compaction.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/host/reply.h"
#include "base/posix/stderr_logger.h"
#include "db/embed/callbacks.h"
#include "engine/errors.h"
#include "server/errors.h"
#include "server/node/quota_room.h"

namespace strata::embed {
namespace {

constexpr Duration kShortestTick = std::chrono::milliseconds(10);
constexpr Duration kLongestTick = std::chrono::seconds(1);
constexpr int kTicksPerAge = 10;
// A search of the times reads a summary of the whole history.
constexpr int kSearchesPerAge = 100;
// These three are promised in AutoCompactionOptions.
constexpr uint64_t kKeysPerDiscardedRevision = 10;
constexpr Duration kLongestDelay = std::chrono::minutes(5);
constexpr uint64_t kGrowthShare = 8;
constexpr uint64_t kLeastGrowthBytes = 1 << 20;
// The growth is checked whenever this fraction of the data has been written.
constexpr uint64_t kCheckShare = 32;
constexpr uint64_t kTimesFileBytesMax = 1 << 20;

}  // namespace

AutoCompaction::AutoCompaction(const AutoCompactionOptions& keep, Deps deps)
    : keep_(keep),
      deps_(std::move(deps)),
      age_(deps_.node->store(), keep.keep_age, deps_.node_loop,
           OrStderr(deps_.logger)),
      times_(keep.keep_age),
      last_compaction_(deps_.node_loop->Now()),
      least_bytes_(LiveBytes()),
      loop_(NewThreadedLoop("strata-history")) {
  ScheduleCheck();
  if (by_age()) Load();
  Schedule(loop_.get());
}

void AutoCompaction::Load() {
  const auto bytes = ReadFile(deps_.env, deps_.path, kTimesFileBytesMax);
  if (bytes.status().code() == Code::kNotFound) return;
  if (bytes.ok() && times_.Decode(*bytes, deps_.node->store()->revision())) {
    return;
  }
  deps_.logger->Warn(
      "cannot read the ages of the revisions; the history is kept as if it had "
      "been written now",
      {{"path", deps_.path},
       {"error",
        bytes.ok() ? DataLossError("checksum mismatch") : bytes.status()}});
}

// A tick may run while loop_ is being reset, so it does not read loop_.
void AutoCompaction::Schedule(Loop* loop) {
  const Duration delay = by_age() ? std::clamp(keep_.keep_age / kTicksPerAge,
                                               kShortestTick, kLongestTick)
                                  : kLongestTick;
  loop->After(delay, [this, loop] {
    Tick();
    Schedule(loop);
  });
}

void AutoCompaction::Tick() {
  const CallbackScope scope(deps_.db);  // for the logger and the Env
  SaveIfFlushed();
  // One unsaved sample at a time, or a busy store would never save any.
  const std::optional<int64_t> now = deps_.node->CheckedWallNow();
  if (!unsaved_ && now && times_.IsDue(*now)) Sample();
  // The time of an earlier program's last compaction is not known.
  CompactIfDue(/*forced=*/!std::exchange(has_ticked_, true));
}

// Short programs together may write much, though none makes a compaction due.
void AutoCompaction::Finish(bool thoroughly) {
  loop_.reset();
  Sample();
  searched_at_.reset();
  if (deps_.propose_replicated == nullptr) CompactIfDue(/*forced=*/thoroughly);
}

void AutoCompaction::Sample() {
  if (!by_age()) return;
  const engine::Store* const store = deps_.node->store();
  // Read before the clock: the revision must not be newer than its time.
  const Revision revision = store->revision();
  if (revision == Revision(1) || server::TimeOfRevision(*store, revision)) {
    return;
  }
  const std::optional<int64_t> now = deps_.node->CheckedWallNow();
  if (now && times_.Add(*now, revision)) {
    unsaved_ = deps_.node->replication().last_index;
  }
}

void AutoCompaction::SaveIfFlushed() {
  if (!unsaved_ || deps_.node->store()->flushed() < *unsaved_) return;
  unsaved_.reset();
  const Status saved =
      WriteFileAtomically(deps_.env, deps_.path, times_.Encode());
  if (saved.ok()) return;
  deps_.logger->Warn(
      "cannot save the ages of the revisions; after a restart the history is "
      "kept longer than keep_age",
      {{"path", deps_.path}, {"error", saved}});
}

Revision AutoCompaction::OldestToKeep() {
  const Revision by_count =
      deps_.node->store()->revision() - keep_.keep_revisions;
  if (!by_age()) return by_count;
  const std::optional<int64_t> now = deps_.node->CheckedWallNow();
  if (!now) return {};
  return std::min(by_count,
                  std::max(ExpiredByTimes(*now), times_.Expired(*now)));
}

Revision AutoCompaction::ExpiredByTimes(int64_t wall_now) {
  const Time now = deps_.node_loop->Now();
  if (searched_at_ && now - *searched_at_ < keep_.keep_age / kSearchesPerAge) {
    return expired_;
  }
  searched_at_ = now;
  return expired_ = age_.OldestToKeep(wall_now);
}

uint64_t AutoCompaction::LiveBytes() const {
  const engine::Store* const store = deps_.node->store();
  return INT64_MAX -
         server::QuotaRoom(INT64_MAX, store).Left(store->memtable_bytes());
}

// By an eighth, or by half of what the quota had left.
bool AutoCompaction::HasGrown() {
  const engine::Store* const store = deps_.node->store();
  const uint64_t live = LiveBytes();
  least_bytes_ = std::min(least_bytes_, live);
  const uint64_t left =
      server::QuotaRoom(deps_.quota_bytes, store).Left(store->memtable_bytes());
  return live - least_bytes_ >=
         std::min(left,
                  std::max(least_bytes_ / kGrowthShare, kLeastGrowthBytes));
}

// Also on a follower: its quota refuses the write, and not the leader's.
void AutoCompaction::CompactNow() {
  const auto done = std::make_shared<Reply<bool>>();
  loop_->Post([this, done] {
    const CallbackScope scope(deps_.db);
    searched_at_.reset();
    const Revision keep = OldestToKeep();
    if (keep > std::max(deps_.node->store()->retained_revision(), Revision(1)))
      CompactTo(keep);
    done->Set(true);
  });
  done->Take();
}

void AutoCompaction::ScheduleCheck() {
  until_check_ = static_cast<int64_t>(
      std::max(LiveBytes() / kCheckShare, kLeastGrowthBytes));
}

void AutoCompaction::CheckGrowth(bool waits) {
  const auto done = std::make_shared<Reply<bool>>();
  FaultDomain::Critical([&] {
    loop_->Post([this, done] {
      const CallbackScope scope(deps_.db);
      ScheduleCheck();
      CompactIfDue(/*forced=*/false);
      done->Set(true);
    });
  });
  if (waits) done->Take();
}

void AutoCompaction::CompactIfDue(bool forced) {
  const bool due = HasGrown() || forced;
  // In a replicated store, the leader compacts for all.
  if (deps_.node->replication().leader != deps_.node->member_id()) return;
  const engine::Store* const store = deps_.node->store();
  const Revision keep = OldestToKeep();
  const Revision oldest = std::max(store->retained_revision(), Revision(1));
  if (keep <= oldest) return;
  const Time now = deps_.node_loop->Now();
  if (!due &&
      static_cast<uint64_t>(keep - oldest) <
          store->stats().keys / kKeysPerDiscardedRevision &&
      now - last_compaction_ < kLongestDelay) {
    return;
  }
  CompactTo(keep);
}

void AutoCompaction::CompactTo(Revision keep) {
  const Status status = Compact(keep);
  if (status.ok()) {
    last_compaction_ = deps_.node_loop->Now();
    least_bytes_ = LiveBytes();
  } else if (status.reason() != Reason::kCompacted &&
             status.reason() != Reason::kStopped) {
    deps_.logger->Warn("automatic compaction failed; it will be retried",
                       {{"revision", keep.value()}, {"error", status}});
  }
}

// Does not go through Db::Compact, which waits for backpressure and is refused
// during Close.
Status AutoCompaction::Compact(Revision revision) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_compaction()->set_revision(revision.value());
  if (deps_.propose_replicated != nullptr) {
    return deps_.propose_replicated(request);
  }
  deps_.node->auth()->NameRoot(&request);
  bool done = false;
  Status status;
  deps_.node_loop->RunUntilDone(&done, [&] {
    deps_.node->Propose(&request,
                        [&](const StatusOr<server::ApplyResult>& result) {
                          status = result.status();
                          done = true;
                        });
  });
  return status;
}

}  // namespace strata::embed
