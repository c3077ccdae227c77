#include "library/embedded/auto_compaction.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/host/reply.h"
#include "base/posix/stderr_logger.h"
#include "engine/errors.h"
#include "engine/history/read/skips.h"
#include "library/embedded/callbacks.h"
#include "node/common/errors.h"
#include "node/common/layout.h"
#include "node/quota_room.h"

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
// The most that one check reads for keep_bytes, and the most that is written
// between two checks.
constexpr uint64_t kCountedBytesMax = 64 << 20;
constexpr uint64_t kUncountedBytesMax = 4 << 20;
// With keep_bytes, the history leaves this much of the disk to the log and the
// reserve, besides a quarter of the store's size.
constexpr uint64_t kDiskMarginBytes = 128 << 20;
// A store at its quota frees this fraction of it, besides what is missing.
constexpr uint64_t kQuotaSlackShare = 16;

}  // namespace

AutoCompaction::AutoCompaction(const AutoCompactionOptions& keep, Deps deps)
    : keep_(keep),
      deps_(std::move(deps)),
      times_path_(JoinPath(deps_.member_dir, node::layout::kRetention)),
      sizes_path_(JoinPath(deps_.member_dir, node::layout::kHistorySizes)),
      age_(deps_.node->store(), keep.keep_age, OrStderr(deps_.logger)),
      times_(keep.keep_age),
      sizes_(deps_.node->store(), static_cast<uint64_t>(keep.keep_bytes)),
      last_compaction_(deps_.node_loop->Now()),
      least_bytes_(LiveBytes()),
      loop_(NewThreadedLoop("strata-history")) {
  ScheduleCheck();
  if (by_age()) Load();
  if (by_size()) {
    const auto saved = ReadFile(deps_.env, sizes_path_, kTimesFileBytesMax);
    if (saved.ok()) sizes_.Decode(*saved);
  }
  Schedule(loop_.get());
}

void AutoCompaction::Load() {
  const auto bytes = ReadFile(deps_.env, times_path_, kTimesFileBytesMax);
  if (bytes.status().code() == Code::kNotFound) return;
  if (bytes.ok() && times_.Decode(*bytes, deps_.node->store()->revision())) {
    return;
  }
  deps_.logger->Warn(
      "cannot read the ages of the revisions; the history is kept as if it had "
      "been written now",
      {{"path", times_path_},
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
  SaveSizes(kCountedBytesMax);
}

// Short programs together may write much, though none makes a compaction due.
void AutoCompaction::Finish(bool thoroughly) {
  loop_.reset();
  Sample();
  searched_at_.reset();
  if (deps_.propose_replicated == nullptr) CompactIfDue(/*forced=*/thoroughly);
  SaveSizes(kLeastGrowthBytes);
}

void AutoCompaction::Sample() {
  if (!by_age()) return;
  const engine::Store* const store = deps_.node->store();
  // Read before the clock: the revision must not be newer than its time.
  const Revision revision = store->revision();
  if (revision == Revision(1) || node::TimeOfRevision(*store, revision)) {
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
      WriteFileAtomically(deps_.env, times_path_, times_.Encode());
  if (saved.ok()) return;
  deps_.logger->Warn(
      "cannot save the ages of the revisions; after a restart the history is "
      "kept longer than keep_age",
      {{"path", times_path_}, {"error", saved}});
}

// The file only spares the next program from reading the history again.
void AutoCompaction::SaveSizes(uint64_t least_unsaved_bytes) {
  if (unsaved_size_bytes_ < least_unsaved_bytes) return;
  unsaved_size_bytes_ = 0;
  WriteFileAtomically(deps_.env, sizes_path_, sizes_.Encode()).IgnoreError();
}

bool AutoCompaction::CountSizes() {
  const StatusOr<uint64_t> read = sizes_.Advance(kCountedBytesMax);
  if (read.status().reason() == Reason::kCompacted) return true;
  if (!std::exchange(counting_fails_, !read.ok()) && !read.ok()) {
    deps_.logger->Warn("cannot read the history; it may outgrow keep_bytes",
                       {{"error", read.status()}});
  }
  if (!read.ok()) return false;
  unsaved_size_bytes_ += *read;
  return *read > 0;
}

Revision AutoCompaction::OldestBySize() {
  if (!by_size()) return {};
  CountSizes();
  auto limit = static_cast<uint64_t>(keep_.keep_bytes);
  if (const auto free = deps_.env->FreeBytes(deps_.member_dir); free.ok()) {
    const engine::BackendSizes file = deps_.node->store()->Sizes();
    const uint64_t reusable =
        file.file_bytes - std::min(file.file_bytes, file.in_use_bytes);
    // What is left then covers the growth until the next compaction is due.
    const uint64_t wanted =
        kDiskMarginBytes + file.in_use_bytes / kGrowthShare * 2;
    if (*free < wanted && *free + reusable < wanted &&
        !deps_.node->store()->reclaiming()) {
      limit = std::min(
          limit,
          sizes_.bytes() - std::min(sizes_.bytes(), wanted - *free - reusable));
    }
  }
  return sizes_.OldestWithin(limit);
}

Revision AutoCompaction::OldestAfterFreeing(uint64_t bytes) {
  bytes += std::min(LiveBytes() / kQuotaSlackShare, sizes_.bytes() / 2);
  while (sizes_.bytes() < bytes && CountSizes()) continue;
  if (sizes_.bytes() <= bytes) return deps_.node->store()->revision();
  return sizes_.OldestWithin(sizes_.bytes() - bytes);
}

Revision AutoCompaction::OldestToKeep() {
  return std::max(OldestByAgeAndCount(), OldestBySize());
}

Revision AutoCompaction::OldestByAgeAndCount() {
  if (!by_age() && keep_.keep_revisions == 0) return {};
  const StatusOr<Revision> by_count =
      engine::RevisionBefore(*deps_.node->store(), keep_.keep_revisions);
  if (!by_count.ok()) return {};
  if (!by_age()) return *by_count;
  const std::optional<int64_t> now = deps_.node->AgingNow(keep_.keep_age);
  if (!now) return {};
  return std::min(*by_count,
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
         node::QuotaRoom(INT64_MAX, store).Left(store->memtable_bytes());
}

// By an eighth, or by half of what the quota had left.
bool AutoCompaction::HasGrown() {
  const engine::Store* const store = deps_.node->store();
  const uint64_t live = LiveBytes();
  least_bytes_ = std::min(least_bytes_, live);
  const uint64_t left =
      node::QuotaRoom(deps_.quota_bytes, store).Left(store->memtable_bytes());
  return live - least_bytes_ >=
         std::min(left,
                  std::max(least_bytes_ / kGrowthShare, kLeastGrowthBytes));
}

// Also on a follower: its quota refuses the write, and not the leader's.
void AutoCompaction::CompactNow(uint64_t missing_bytes, Revision freed_to) {
  const auto done = std::make_shared<Reply<bool>>();
  loop_->Post([this, done, missing_bytes, freed_to] {
    const CallbackScope scope(deps_.db);
    searched_at_.reset();
    Revision keep = OldestToKeep();
    const Revision compacted = deps_.node->store()->compact_revision();
    if (by_size() && missing_bytes > 0 && compacted <= freed_to) {
      keep = std::max(keep, OldestAfterFreeing(missing_bytes));
    }
    const Revision retained = deps_.node->store()->retained_revision();
    if (keep > std::max(retained, Revision(1))) CompactTo(keep);
    done->Set(true);
  });
  done->Take();
}

void AutoCompaction::ScheduleCheck() {
  until_check_ = static_cast<int64_t>(
      std::clamp<uint64_t>(LiveBytes() / kCheckShare, kLeastGrowthBytes,
                           by_size() ? kUncountedBytesMax : UINT64_MAX));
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
                        [&](const StatusOr<node::ApplyResult>& result) {
                          status = result.status();
                          done = true;
                        });
  });
  return status;
}

}  // namespace strata::embed
