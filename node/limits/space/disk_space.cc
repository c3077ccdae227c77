#include "node/limits/space/disk_space.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "engine/key_value.h"
#include "node/limits/space/reserve_env.h"
#include "node/limits/space/space_cost.h"

namespace strata::node {
namespace {

// A unit is 2 MB with the default log segment of 64 MB.
constexpr int64_t kUnitsPerSegment = 32;
constexpr int64_t kLeastUnitBytes = 32 << 10;
// The fixed part of the reserve: the log, .snap files, and small commits.
constexpr int64_t kReserveUnits = 8;
// With less headroom, space is low. It takes twice as much, besides two
// preallocated segments, to end that.
constexpr int64_t kLowUnits = 8;
// The headroom that ends the state "full". More than a short log segment, whose
// release would otherwise end it.
constexpr int64_t kRecoveredUnits = 3;
// With more headroom, no burst of writes fills the disk between two heartbeats.
constexpr int64_t kScarceUnits = 256;

// A commit copies a leaf of up to four values, and the copies of two commits
// before are not free yet. LevelDB merges up to this many new table files.
constexpr uint64_t kCopiedValues = 8;
constexpr int64_t kCommitsInUse = 3;
constexpr uint64_t kMergedTables = 6;
constexpr int64_t kTombstoneOverhead = 48;
constexpr int64_t kSampledKeys = 64;

constexpr Duration kLowRefresh = std::chrono::milliseconds(250);
// The longest that a log is kept while space is low but not needed.
constexpr Duration kReleasePause = std::chrono::seconds(5);
// How long flushing, releasing and shrinking may take to win headroom.
constexpr Duration kImprovePatience = std::chrono::seconds(3);
// How long an overstated free space stays distrusted once all fits again.
constexpr Duration kDistrustTime = std::chrono::minutes(10);

int64_t Signed(uint64_t bytes) { return static_cast<int64_t>(bytes); }

int64_t MeanKeyBytes(const engine::Store& store) {
  const std::string_view all("\0", 1);
  const auto first = store.Range({.range = {.key = all, .end = all},
                                  .limit = kSampledKeys,
                                  .keys_only = true,
                                  .uncounted = true});
  if (!first.ok() || first->kvs.empty()) return 0;
  uint64_t bytes = 0;
  for (const std::string_view encoded : first->kvs) {
    const StatusOr<KeyValue> kv = engine::DecodeKeyValue(encoded);
    if (kv.ok()) bytes += kv->key.size();
  }
  return Signed(bytes / first->kvs.size());
}

}  // namespace

DiskSpace::Sizes DiskSpace::SizesOf(const NodeOptions& options) {
  const int64_t segment = Signed(options.wal_segment_bytes);
  const bool leveldb = options.backend == BackendKind::kLevelDb;
  const uint64_t request =
      std::min(options.max_request_bytes, limits::kMaxLogRecordBytes);
  // LevelDB does not split a write, so a whole flush may go into a write buffer
  // that is nearly full.
  const uint64_t table =
      options.leveldb.write_buffer_bytes + limits::kMemtableBytes;
  return {
      .segment = segment,
      .unit = std::max(segment / kUnitsPerSegment, kLeastUnitBytes),
      .copied = Signed(leveldb ? kMergedTables * table : 0),
      .copied_requests = Signed(leveldb ? kMergedTables : kCopiedValues),
      .copies = leveldb ? 1 : kCommitsInUse,
      .least_request = Signed(options.reserve_follows_requests
                                  ? std::min(request, limits::kMaxRequestBytes)
                                  : request),
      .most_request = Signed(request),
      .log_releases =
          options.max_wals > 0 && options.backend != BackendKind::kMem,
      .log_elsewhere = !options.wal_dir.empty(),
      .may_shrink = options.shrink.free_fraction < 1};
}

DiskSpace::DiskSpace(const NodeOptions& options, const NodeDeps& world,
                     const Paths& paths)
    : sizes_(SizesOf(options)),
      flusher_(world.flusher),
      logger_(world.logger),
      reserve_({.env = world.env,
                .logger = world.logger,
                .directory = paths.member,
                .log_directory = paths.wal,
                .unit_bytes = sizes_.unit,
                .became_low = [this] { Wake(); }}),
      env_(NewReserveEnv(world.env, paths.snap, &reserve_)),
      gate_(std::make_shared<SpaceGate>(
          world.loop, options.name, [this] { Wake(); },
          [this] {
            const engine::Store* const store = store_;
            return store != nullptr ? store->write_delay() : Duration::zero();
          })) {}

void DiskSpace::Start(engine::Store* store,
                      std::function<void()> take_snapshot) {
  {
    const MutexLock lock(&mutex_);
    take_snapshot_ = std::move(take_snapshot);
    store_ = store;
    // A restart must not end the state "full".
    const int64_t headroom = Measure();
    gate_->SetLocal({.full = reserve_.low() &&
                             !reserve_.log_state().releasable &&
                             headroom < kRecoveredUnits * sizes_.unit});
  }
  Refresh();
}

void DiskSpace::Stop() {
  gate_->Stop();
  const MutexLock lock(&mutex_);
  store_ = nullptr;
  take_snapshot_ = nullptr;
}

void DiskSpace::RefreshAfter(Duration delay,
                             std::atomic<bool> DiskSpace::* posted) {
  if (store_ == nullptr || (this->*posted).exchange(true)) return;
  const auto refresh = [weak = weak_from_this(), posted] {
    if (const auto self = weak.lock()) {
      (*self).*posted = false;
      self->Refresh();
    }
  };
  if (delay == Duration::zero()) return flusher_->Post(refresh);
  flusher_->After(delay, refresh);
}

void DiskSpace::Refresh() {
  const MutexLock lock(&mutex_);
  engine::Store* const store = store_;
  if (store == nullptr) return;
  // Read first: a request that ends later is then counted twice, not missed.
  const int64_t released = gate_->released();
  bool may_improve = gate_->in_flight() > 0 || store->reclaiming();
  const bool unflushed = store->flushed() < store->applied();
  const int64_t headroom = Measure();
  if (reserve_.low()) {
    may_improve |= ReleaseLog(headroom);
    RefreshAfter(kLowRefresh, &DiskSpace::timer_posted_);
  }
  if (headroom <= 0 || gate_->locally_full()) may_improve |= Shrink();
  if (headroom <= 0 && unflushed && !exhausted_since_) {
    store->Flush([](const Status&) {});
  }
  gate_->SetLocal({.limit = released + headroom,
                   .full = IsFull(headroom, may_improve || unflushed)});
}

// Adjusts the reserve, and returns the headroom.
int64_t DiskSpace::Measure() {
  // Pages are not filled completely.
  const int64_t backlog = Signed(store_.load()->memtable_bytes()) * 5 / 4;
  const int64_t needed = NeededReserve(backlog);
  if (!reserve_.low()) {
    // The file stays until the log's preallocated segment replaces it, which it
    // cannot do from another disk.
    if (sizes_.log_elsewhere) {
      reserve_.Hold(std::min(needed, kUnitsPerSegment * sizes_.unit));
    } else if (reserve_.log_state().has_spare) {
      reserve_.Hold(0);
    }
    const int64_t log_growth =
        sizes_.log_elsewhere ? 0 : Signed(reserve_.log_state().growth_bytes);
    const int64_t headroom =
        reserve_.FreeBytes() + reserve_.held() - needed - backlog - log_growth;
    if (headroom >= kLowUnits * sizes_.unit) return headroom;
    reserve_.BeginLow();
  }
  return MeasureLow(needed, backlog);
}

int64_t DiskSpace::MeasureLow(int64_t needed, int64_t backlog) {
  const int64_t ample = kLowUnits * sizes_.unit;
  if (reserve_.overstated()) {
    // Allocating is the only way to learn what is free.
    reserve_.Hold(needed + backlog + ample);
    const int64_t headroom = reserve_.held() - needed - backlog;
    if (headroom < ample || !ample_since_) ample_since_ = flusher_->Now();
    if (flusher_->Now() - *ample_since_ > kDistrustTime) reserve_.EndLow();
    return headroom;
  }
  ample_since_.reset();
  const int64_t space = reserve_.FreeBytes() + reserve_.held();
  // In whole units, so that the file is seldom resized. One stays free for the
  // writes that are in progress.
  const int64_t units = std::min(needed, space - sizes_.unit) / sizes_.unit;
  if (units * sizes_.unit > reserve_.held() ||
      needed + sizes_.unit < reserve_.held()) {
    reserve_.Hold(units * sizes_.unit);
  }
  const int64_t headroom = space - needed - backlog;
  if (std::min(headroom, reserve_.FreeLogBytes()) <=
      2 * (sizes_.segment + ample)) {
    return headroom;
  }
  reserve_.EndLow();
  return headroom - 2 * sizes_.segment;  // the log will preallocate them
}

int64_t DiskSpace::NeededReserve(int64_t backlog) {
  const engine::BackendSizes sizes = store_.load()->Sizes();
  const int64_t live =
      Signed(sizes.in_use_bytes - sizes.pending_bytes) + backlog;
  reserve_.SetDataBytes(static_cast<uint64_t>(live));
  const int64_t request = std::clamp(BytesOfCost(gate_->largest_claim()),
                                     sizes_.least_request, sizes_.most_request);
  const int64_t besides_tombstones =
      kReserveUnits * sizes_.unit +
      std::min(sizes_.copied + sizes_.copied_requests * request,
               sizes_.copies * live);
  // A tombstone is smaller than the plain record that it deletes. While that
  // bound leaves much headroom, no better one is needed.
  const int64_t plain = live + Signed(sizes.saved_bytes);
  if (!reserve_.low() &&
      reserve_.FreeBytes() >
          besides_tombstones + 2 * plain + kScarceUnits * sizes_.unit) {
    return besides_tombstones + plain;
  }
  return besides_tombstones + std::min(plain, TombstoneBytes());
}

int64_t DiskSpace::TombstoneBytes() {
  const engine::Store& store = *store_.load();
  const uint64_t keys = store.stats().keys;
  if (keys > sample_.keys + sample_.keys / 8 || keys < sample_.keys / 2) {
    sample_ = {.keys = keys, .mean_bytes = MeanKeyBytes(store)};
  }
  return Signed(keys) * (sample_.mean_bytes + kTombstoneOverhead);
}

// Returns whether some of the log is about to be released. That takes a raft
// snapshot and several syncs, so the log may first grow by as much as is left.
bool DiskSpace::ReleaseLog(int64_t headroom) {
  if (!sizes_.log_releases || !reserve_.log_state().releasable) return false;
  const int64_t spare = std::min({headroom - kRecoveredUnits * sizes_.unit,
                                  reserve_.FreeLogBytes(), sizes_.segment});
  if (log_released_at_ && flusher_->Now() - *log_released_at_ < kReleasePause &&
      gate_->released() - log_released_bytes_ < spare) {
    return false;
  }
  log_released_at_ = flusher_->Now();
  log_released_bytes_ = gate_->released();
  gate_->Post(take_snapshot_);
  return true;
}

// Gives the free pages of the database back to the disk, so that a compaction
// is enough to end the state "full". Returns whether a shrink is running.
bool DiskSpace::Shrink() {
  engine::Store* const store = store_;
  const engine::BackendSizes sizes = store->Sizes();
  const int64_t free =
      Signed(sizes.file_bytes - sizes.in_use_bytes + sizes.pending_bytes);
  unshrinkable_ = std::min(unshrinkable_, free);
  if (shrinking_) return true;
  if (!sizes_.may_shrink ||
      free - unshrinkable_ < kRecoveredUnits * sizes_.unit) {
    return false;
  }
  unshrinkable_ = free;
  shrinking_ = true;
  store->ReleaseSpace([weak = weak_from_this()](const auto&) {
    if (const auto self = weak.lock()) self->shrinking_ = false;
  });
  return true;
}

bool DiskSpace::IsFull(int64_t headroom, bool may_improve) {
  const Time now = flusher_->Now();
  if (headroom > 0) {
    exhausted_since_.reset();
  } else if (!exhausted_since_) {
    exhausted_since_ = now;
  }
  if (gate_->locally_full()) {
    if (headroom < kRecoveredUnits * sizes_.unit) return true;
    logger_->Info("disk space is available again; accepting puts",
                  {{"headroom-bytes", headroom}});
    return false;
  }
  if (headroom > 0) return false;
  if (may_improve && now - *exhausted_since_ < kImprovePatience) return false;
  logger_->Error(
      "the disk is full; rejecting puts. Delete keys and compact, or free "
      "other space on the disk",
      {{"reserve-bytes", reserve_.held()}});
  return true;
}

std::optional<int64_t> DiskSpace::ScarceHeadroom() const {
  if (gate_->locally_full()) return 0;
  int64_t headroom = std::max<int64_t>(0, gate_->local_headroom());
  if (reserve_.log_state().has_spare && !sizes_.log_elsewhere) {
    headroom += sizes_.segment;
  }
  if (headroom > kScarceUnits * sizes_.unit) return std::nullopt;
  return headroom;
}

std::optional<int64_t> DiskSpace::DatabaseBytes() const {
  const engine::Store* const store = store_;
  if (store == nullptr) return std::nullopt;
  return Signed(store->Sizes().file_bytes);
}

}  // namespace strata::node
