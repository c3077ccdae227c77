#include "engine/background/compactor.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "engine/index/layer_merge.h"
#include "engine/index/time_table.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/read/hash.h"

namespace strata::engine {
namespace {

// Keys of the index listed under one hold of the lock, and holds in a step.
constexpr size_t kIndexHoldKeys = 128;
constexpr int kIndexStepHolds = 32;
constexpr Duration kIndexPause = std::chrono::microseconds(100);
// Adjacent changes are cheaper to erase: up to this many count as one.
constexpr uint64_t kSideBySide = 10;
// A batch copies the leaves that it touches before it frees any, so it copies
// at most this fraction of the store. A leaf has a page, or a few large rows.
constexpr uint64_t kCopiedShare = 32;
constexpr uint64_t kLeastCopiedBytes = 512 << 10;
constexpr uint64_t kLeafBytes = 4 << 10;
constexpr uint64_t kLeafRows = 4;
// Two syncs cost more than erasing in a few hundred places, so batches that
// need not yield the disk are this much longer, but copy at most this much.
constexpr uint64_t kLongBatchFactor = 32;
constexpr uint64_t kLongBatchCopiedBytes = 8 << 20;
// A compaction waits for the next one if less than this fraction of the store
// was added since the last. It waits until as much again is added, for at most
// this long, and only while writers add this much in each second.
constexpr uint64_t kSparseShare = 4;
constexpr uint64_t kLeastSparseStoreBytes = 8 << 20;
constexpr Duration kLongestPatience = std::chrono::seconds(3);
constexpr int64_t kFastBytesPerSecond = 2 << 20;
constexpr Duration kPatiencePause = std::chrono::milliseconds(50);
// Writers are fast if they add this much during one flush.
constexpr uint64_t kBusyBytes = 64 << 10;
// After a full disk a batch is a quarter as large, this often.
constexpr int kMaxNoSpace = 8;
// The minimum pause between steps. A pause also lasts at least half as long as
// its step, so that the disk is free for the log a third of the time. There
// is none while the writers are waiting for the compaction.
constexpr Duration kStepPause = std::chrono::milliseconds(1);
// The pause before asking may_begin_ again is a fraction of the time waited so
// far, within these bounds: a view may block a compaction for hours.
constexpr Duration kBeginPauseMin = std::chrono::milliseconds(1);
constexpr Duration kBeginPauseMax = std::chrono::seconds(1);
constexpr int kBeginPauseShare = 8;
// After this long, a reader keeps its history and the writers their speed: one
// of them may be that reader.
constexpr Duration kReaderPatience = std::chrono::milliseconds(250);
// Each slice may rewrite the same leaves, so those of a resumed stage grow.
constexpr uint64_t kFirstSliceSteps = 4;
constexpr uint64_t kSliceGrowth = 4;
constexpr uint64_t kCloseSliceSteps = 64;
// The list of this many changes takes 64 MiB.
constexpr uint64_t kMaxSliceChanges = 4 << 20;
// See Compactor::Close. The steps bound it on a clock that does not advance.
constexpr Duration kCloseTime = std::chrono::milliseconds(100);
constexpr Duration kLongestCloseTime = std::chrono::seconds(1);
constexpr int kCloseSteps = 128;

constexpr auto kCompacting = WritePacer::Task::kCompaction;

// etcd's histogram buckets.
constexpr auto kTotalBounds = DoublingBounds<14>(100);
constexpr auto kPauseBounds = DoublingBounds<13>(1);
constexpr auto kIndexPauseBounds = DoublingBounds<14>(0.5);

// An index of the layers with changes up to `at`, if all of them are immutable.
// It needs no lock, so writers do not wait while it is read.
std::optional<KeyIndex> FrozenUpTo(const Keyspace& keyspace, Revision at) {
  const ReaderLock lock(&keyspace.lock);
  const LayerSpan layers = keyspace.index.LayersUpTo(at);
  if (keyspace.rebuilding || layers.size() > keyspace.index.frozen().size()) {
    return std::nullopt;
  }
  KeyIndex frozen;
  frozen.Reset({layers.begin(), layers.end()}, keyspace.index.swept());
  return frozen;
}

// The revision before the first change after `after`. A restore skips billions,
// which need no stages. Damage is left for the stage to report.
Revision SkipUnused(const Keyspace& keyspace, Revision after) {
  const auto state = keyspace.CurrentState();
  const auto row = state->view->NewIterator(Table::kKey);
  row->Seek(RevisionKey({after + 1, 0}, /*tombstone=*/false).view());
  ChangeId next = {state->first_in_memtables(), 0};
  bool tombstone = false;
  const bool known = row->Valid()
                         ? ParseRevisionKey(row->key(), &next, &tombstone)
                         : row->status().ok();
  // The first write is at revision 2.
  return known && next.main - after > 2 ? next.main - 1 : after;
}

}  // namespace

std::string Compactor::Progress::Encode() const {
  return meta::EncodeNumber(swept.value()) + meta::EncodeNumber(stage.value()) +
         meta::EncodeNumber(erased) + key;
}

Compactor::Progress Compactor::Progress::Decode(std::string_view bytes) {
  if (bytes.size() < 24) return {};
  return {.swept = Revision(static_cast<int64_t>(LoadBig64(&bytes[0]))),
          .stage = Revision(static_cast<int64_t>(LoadBig64(&bytes[8]))),
          .erased = LoadBig64(&bytes[16]),
          .key = std::string(bytes.substr(24))};
}

Compactor::Compactor(Worker* worker, Backend* backend, Keyspace* keyspace,
                     MemtableFlusher* flusher, ShrinkScheduler* shrinker,
                     WritePacer* pacer, MayBegin may_begin, Callback on_erased,
                     const StoreOptions& options, Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      flusher_(flusher),
      shrinker_(shrinker),
      pacer_(pacer),
      may_begin_(std::move(may_begin)),
      on_erased_(std::move(on_erased)),
      batch_(options.compaction_batch),
      stage_min_(options.compaction_stage),
      logger_(logger),
      total_ms_(kTotalBounds),
      index_pause_ms_(kIndexPauseBounds),
      pause_ms_(kPauseBounds) {}

Status Compactor::Open(Revision finished, Revision scheduled) {
  const WorkScope work(worker_);
  progress_.swept = std::max(finished, Revision(0));
  if (scheduled <= finished) return Status::Ok();
  const auto state = keyspace_->CurrentState();
  ASSIGN_OR_RETURN(const auto record,
                   state->view->Get(Table::kMeta, meta::kCompactionProgress));
  Progress stored = Progress::Decode(record.value_or(std::string_view()));
  // Another program may have finished the compaction that wrote it.
  const Revision reached = std::max(stored.swept, stored.stage);
  if (reached > progress_.swept && stored.swept < scheduled &&
      reached <= scheduled) {
    progress_ = std::move(stored);
  }
  slice_.end = progress_.key;
  slice_steps_ = kFirstSliceSteps;
  resumed_ = true;
  Start(scheduled, /*sequence=*/0, nullptr, std::nullopt);
  return Status::Ok();
}

StatusOr<Revision> Compactor::ErasingUpTo(const View& view) {
  ASSIGN_OR_RETURN(const auto record,
                   view.Get(Table::kMeta, meta::kCompactionProgress));
  const Progress stored = Progress::Decode(record.value_or(std::string_view()));
  return std::max(stored.swept, stored.stage);
}

// Replaces a waiting compaction: the new one frees all that it would have.
void Compactor::Start(Revision at, uint64_t sequence, Callback done,
                      std::optional<CompactionHash> hash) {
  const MutexLock lock(&mutex_);
  if (queue_.empty()) {
    pacer_->Begin(kCompacting);
  } else {
    hash.reset();
  }
  if (queue_.size() < 2) queue_.emplace_back();
  Compaction& job = queue_.back();
  job.hasher = CompactionHasher(hash, &hashed_);
  job.at = at;
  job.sequence = sequence;
  if (done != nullptr) job.done.push_back(std::move(done));
  if (!yields_ && sequence != 0) {
    const uint64_t bytes = RowBytes(backend_->Sizes()) +
                           keyspace_->CurrentState()->memtable_bytes();
    job.seen = job.added = pacer_->written();
    job.requested = worker_->loop()->Now();
    const bool sparse = !hash && bytes >= kLeastSparseStoreBytes &&
                        job.added - added_before_ < bytes / kSparseShare;
    job.patience = sparse ? job.added + bytes / kSparseShare : 0;
  }
  PostStep();
}

std::optional<Duration> Compactor::AwaitNext() {
  if (queue_.empty()) return std::nullopt;
  if (queue_.size() > 1 && queue_.front().patience > 0) {
    std::vector<Callback>& first = queue_.front().done;
    std::vector<Callback>& second = queue_.back().done;
    second.insert(second.begin(), first.begin(), first.end());
    // Or compactions that follow each other closely would wait without end.
    queue_.back().patience = 0;
    queue_.pop_front();
  }
  Compaction& job = queue_.front();
  if (const uint64_t added = pacer_->written(); added < job.patience) {
    const Duration waited = worker_->loop()->Now() - job.requested;
    if (waited < kPatiencePause) return kPatiencePause - waited;
    const bool fast =
        added > job.seen &&
        static_cast<double>(added - job.added) >=
            kFastBytesPerSecond * std::chrono::duration<double>(waited).count();
    if (fast && waited < kLongestPatience) {
      job.seen = added;
      return kPatiencePause;
    }
  }
  job.patience = 0;
  added_before_ = job.added;
  return std::nullopt;
}

void Compactor::AfterAll(const Callback& done) {
  {
    const MutexLock lock(&mutex_);
    if (!queue_.empty()) return queue_.back().done.push_back(done);
  }
  done();
}

bool Compactor::idle() const {
  const MutexLock lock(&mutex_);
  return queue_.empty();
}

void Compactor::PostStep(Duration delay) {
  if (posted_ || queue_.empty()) return;
  posted_ = true;
  worker_->Post(this, &Compactor::Step, delay);
}

void Compactor::Resume() {
  {
    const MutexLock lock(&mutex_);
    PostStep();
    if (!queue_.empty()) return;
  }
  MaybeShrink();
}

// Writers that do not wait for the disk will soon fill the free pages again.
// Their last flush comes back here.
void Compactor::MaybeShrink() {
  if (yields_ || keyspace_->CurrentState()->memtable_bytes() < kBusyBytes) {
    shrinker_->MaybeBegin();
  }
}

void Compactor::IndexRebuilt() {
  slice_ = {.end = progress_.key};
  const MutexLock lock(&mutex_);
  PostStep();
}

Compactor::Compaction* Compactor::Front() {
  if (!flusher_->broken().ok()) return nullptr;
  {
    const ReaderLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return nullptr;
  }
  const MutexLock lock(&mutex_);
  return queue_.empty() ? nullptr : &queue_.front();
}

std::optional<Duration> Compactor::Wait(Compaction* job) {
  const int64_t from = held_from_.load(std::memory_order_acquire);
  const bool held = from > 0 && from <= job->at.value();
  // The saver of kept history is a reader too, and begins after the flush. It
  // comes before the pins, which may be taken at its position.
  const bool unsaved = keyspace_->intact_revision() < job->at;
  if (unsaved) flusher_->HasFlushed(job->sequence);
  const bool read = held || unsaved || !keyspace_->pins.MayCompact(job->at);
  if ((read && job->waited >= kReaderPatience) || job->no_space > 0) {
    pacer_->End(kCompacting);
  } else {
    pacer_->Begin(kCompacting);
  }
  if (!read && (job->began || may_begin_(job->at))) return std::nullopt;
  const Duration pause = held ? kStepPause
                              : std::clamp(job->waited / kBeginPauseShare,
                                           kBeginPauseMin, kBeginPauseMax);
  job->waited += pause;
  return pause;
}

void Compactor::Step() {
  {
    const MutexLock lock(&mutex_);
    posted_ = false;
    if (const std::optional<Duration> wait = AwaitNext()) {
      pacer_->PostponeCompaction(queue_.front().patience);
      return PostStep(*wait);
    }
  }
  Compaction* const job = Front();
  if (job == nullptr) return pacer_->End(kCompacting);
  if (const std::optional<Duration> wait = Wait(job)) {
    const MutexLock lock(&mutex_);
    return PostStep(*wait);
  }
  const Time began = worker_->loop()->Now();
  if (!job->began) job->began = began;
  ShowProgress(*job);
  // The hash may read the whole key table.
  const bool behind = pacer_->IsBehind(kCompacting);
  if (behind) job->hasher = CompactionHasher();
  const bool pauses = yields_ && !behind;
  Duration pause = pauses ? kStepPause : Duration::zero();
  if (!job->erased_all && job->hasher.BeforeAll(*keyspace_, logger_) &&
      !StageStep(job, &pause)) {
    return;
  }
  if (job->erased_all && job->hasher.AfterAll(*keyspace_, logger_)) {
    Finish(job);
    if (idle()) MaybeShrink();
  }
  if (pauses) pause = std::max(pause, (worker_->loop()->Now() - began) / 2);
  const MutexLock lock(&mutex_);
  PostStep(pause);
}

void Compactor::Close() {
  const Time began = worker_->loop()->Now();
  const uint64_t commits = commits_;
  {
    const MutexLock lock(&mutex_);
    if (queue_.size() > 1) AwaitNext();  // only to join the two
  }
  for (int steps = 0;; ++steps) {
    const Duration took = worker_->loop()->Now() - began;
    const bool enough = freed_bytes_ >= 2 * pacer_->written()
                            ? took >= kCloseTime || steps >= kCloseSteps
                            : took >= kLongestCloseTime;
    // Only a commit outlasts the program.
    if (enough && commits_ != commits) return;
    Compaction* const job = Front();
    if (job == nullptr || Wait(job)) return;
    if (!job->began) job->began = began;
    job->hasher = CompactionHasher();
    slice_steps_ = std::min(slice_steps_, kCloseSliceSteps);
    Duration pause;
    if (!job->erased_all && !StageStep(job, &pause)) return;
    if (job->no_space == kMaxNoSpace) return;
    if (job->erased_all) Finish(job);
  }
}

bool Compactor::StageStep(Compaction* job, Duration* pause) {
  const Time began = worker_->loop()->Now();
  if (progress_.stage == Revision(0)) BeginStage(*job);
  if (!slice_.listed) {
    ListSome();
    index_pause_ms_.AddMilliseconds(worker_->loop()->Now() - began);
  }
  if (!slice_.listed) {
    *pause = std::min(*pause, kIndexPause);
    return true;
  }
  if (!flusher_->HasFlushed(job->sequence)) return false;
  if (!job->hasher.BeforeErase(*keyspace_, progress_.stage, logger_))
    return true;
  const Time hashed = worker_->loop()->Now();
  const Status status = EraseBatch(*job);
  pause_ms_.AddMilliseconds(worker_->loop()->Now() - hashed);
  if (status.ok()) {
    if (slice_.removed.size() == 0) EndSlice(job);
  } else {
    if (!flusher_->Survives(status)) return false;
    job->no_space = std::min(job->no_space + 1, kMaxNoSpace);
    *pause = flusher_->NextRetry();
  }
  return true;
}

void Compactor::BeginStage(const Compaction& job) {
  uint64_t keys = 0;
  {
    const ReaderLock lock(&keyspace_->lock);
    for (const auto& layer : keyspace_->index.LayersUpTo(job.at)) {
      keys = std::max(keys, layer->summary().keys);
    }
  }
  // Each stage may walk the whole index, so it must be worth it.
  const auto span = static_cast<int64_t>(std::max(stage_min_, keys / 2));
  // Avoid a short stage at the end.
  const Revision from = SkipUnused(*keyspace_, progress_.swept);
  progress_.stage = job.at - from <= span + span / 2 ? job.at : from + span;
}

// One step through the index.
void Compactor::ListSome() {
  std::vector<RemovedChange> removed;
  StatusOr<bool> through = false;
  const std::optional<KeyIndex> frozen =
      FrozenUpTo(*keyspace_, progress_.stage);
  if (frozen.has_value()) {
    through =
        frozen->ListRemoved(progress_.stage, kIndexHoldKeys * kIndexStepHolds,
                            &slice_.end, &removed);
  }
  for (int i = 0; !frozen && i < kIndexStepHolds && through.ok() && !*through;
       ++i) {
    const ReaderLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return;
    through = keyspace_->index.ListRemoved(progress_.stage, kIndexHoldKeys,
                                           &slice_.end, &removed);
  }
  if (!through.ok()) {
    keyspace_->damage->NoteIndexDamage();
    return;
  }
  for (const RemovedChange& change : removed) slice_.removed.Add(change);
  slice_.changes += removed.size();
  slice_.is_last = *through;
  slice_.listed = *through || ++slice_.steps >= slice_steps_ ||
                  slice_.changes >= kMaxSliceChanges;
}

// A batch covers up to batch_ places in the key table. Adjacent changes count
// as one place, because they are dropped cheaply, by whole leaves. The rows
// that stay between two changes are copied, up to a leaf of them.
size_t Compactor::EndOfBatch(std::span<const RemovedChange> removed,
                             int no_space) const {
  uint64_t rows = 0;
  {
    const ReaderLock lock(&keyspace_->lock);
    rows = Total(keyspace_->index.frozen()).changes +
           keyspace_->index.delta().summary().changes;
    rows -= std::min(rows, keyspace_->index.swept().garbage);
  }
  const uint64_t bytes = RowBytes(backend_->Sizes());
  const uint64_t row_bytes = bytes / (rows + 1) + 1;
  const uint64_t leaf_rows = std::max(kLeafRows, kLeafBytes / row_bytes);
  const bool is_long = !yields_ && no_space == 0;
  const uint64_t max_copied =
      std::clamp(bytes / kCopiedShare, kLeastCopiedBytes,
                 is_long ? kLongBatchCopiedBytes : UINT64_MAX) /
      row_bytes;
  const uint64_t batch = is_long
                             ? batch_ * kLongBatchFactor
                             : std::max<uint64_t>(1, batch_ >> (2 * no_space));
  const size_t last = std::min<size_t>(removed.size(), batch * kSideBySide);
  uint64_t places = 1;
  uint64_t copied = 0;
  for (size_t end = 1; end < last; ++end) {
    const RemovedChange& before = removed[end - 1];
    const auto apart = static_cast<uint64_t>(removed[end].main - before.main);
    const uint64_t between = apart == 0 ? removed[end].sub - before.sub - 1
                                        : apart - 1 + removed[end].sub;
    copied += std::min(between, leaf_rows);
    if ((apart > 1 && ++places > batch) || copied > max_copied) return end;
  }
  return last;
}

size_t Compactor::CountErased(std::span<const RemovedChange> removed) const {
  const auto state = keyspace_->CurrentState();
  const auto row = state->view->NewIterator(Table::kKey);
  size_t count = 0;
  for (const RemovedChange& change : removed) {
    const RevisionKey key(change.id(), change.tombstone);
    row->Seek(key.view());
    // Damage is left for the write to report.
    if (row->Valid() ? row->key() == key.view() : !row->status().ok()) break;
    ++count;
  }
  return count;
}

Compactor::Progress Compactor::AfterSlice() const {
  if (slice_.is_last) return {.swept = progress_.stage};
  return {.swept = progress_.swept,
          .stage = progress_.stage,
          .erased = progress_.erased + slice_.changes,
          .key = slice_.end};
}

void Compactor::Record(const Compaction& job, const Progress& progress,
                       Batch* batch) const {
  if (!slice_.is_last || progress.swept != job.at) {
    batch->Put(Table::kMeta, meta::kCompactionProgress, progress.Encode());
    return;
  }
  batch->Put(Table::kMeta, meta::kFinishedCompact,
             RevisionKey({job.at, 0}, /*tombstone=*/false).view());
  batch->Erase(Table::kMeta, meta::kCompactionProgress);
  const MutexLock lock(&mutex_);
  // Otherwise the next compaction has written it.
  if (queue_.size() == 1) batch->Erase(Table::kMeta, meta::kRowCounts);
}

Status Compactor::EraseBatch(const Compaction& job) {
  std::span<const RemovedChange> next = slice_.removed.Front();
  const size_t skipped = resumed_ ? CountErased(next) : 0;
  slice_.removed.Pop(skipped);
  next = next.subspan(skipped);
  const size_t end = EndOfBatch(next, job.no_space);
  Batch batch;
  for (const RemovedChange& change : next.first(end)) {
    batch.Erase(Table::kKey, RevisionKey(change.id(), change.tombstone).view());
    hashed_.Forget(change.id());
  }
  if (end == slice_.removed.size()) Record(job, AfterSlice(), &batch);
  if (!batch.empty()) {
    const uint64_t before = RowBytes(backend_->Sizes());
    RETURN_IF_ERROR(backend_->Write(batch));
    RETURN_IF_ERROR(flusher_->ShowBackend());
    const uint64_t freed =
        before - std::min(before, RowBytes(backend_->Sizes()));
    pacer_->Freed(kCompacting, freed);
    freed_bytes_ += freed;
    ++commits_;
  }
  flusher_->ResetRetry();
  Bump(&removed_changes_, end);
  slice_.removed.Pop(end);
  if (slice_.removed.size() > 0 || !slice_.is_last) return Status::Ok();
  // Only now does the key table show which times are still needed.
  batch.Clear();
  RETURN_IF_ERROR(DropTimesBefore(*keyspace_->CurrentState()->view,
                                  progress_.stage, &batch));
  if (batch.empty()) return Status::Ok();
  RETURN_IF_ERROR(backend_->Write(batch));
  return flusher_->ShowBackend();
}

void Compactor::EndSlice(Compaction* job) {
  const bool ends_stage = slice_.is_last;
  const uint64_t erased = progress_.erased + slice_.changes;
  progress_ = AfterSlice();
  slice_ = {.end = progress_.key};
  if (!ends_stage) {
    if (slice_steps_ < UINT64_MAX / kSliceGrowth) slice_steps_ *= kSliceGrowth;
    return;
  }
  logger_->Debug("finished a compaction stage",
                 {{"revision", progress_.swept.value()},
                  {"of", job->at.value()},
                  {"removed", erased}});
  {
    const WriterLock lock(&keyspace_->lock);
    keyspace_->index.MarkSwept(progress_.swept, erased);
  }
  slice_steps_ = UINT64_MAX;
  resumed_ = false;
  job->erased_all = progress_.swept == job->at;
  if (job->erased_all) on_erased_();
}

// A stage counts by the share of its changes that have been erased.
void Compactor::ShowProgress(const Compaction& job) {
  const auto after_swept = [swept = progress_.swept](Revision revision) {
    return static_cast<uint64_t>(std::max<int64_t>(revision - swept, 0));
  };
  uint64_t left = after_swept(job.at);
  if (!shown_)
    shown_.emplace(logger_, "compacting", LongStep::Unit::kRevisions, left);
  if (slice_.listed && slice_.is_last && slice_.changes > 0) {
    const double erased = 1 - static_cast<double>(slice_.removed.size()) /
                                  static_cast<double>(slice_.changes);
    const auto stage = static_cast<double>(after_swept(progress_.stage));
    left -= std::min(left, static_cast<uint64_t>(erased * stage));
  }
  shown_->Set(shown_->total() - std::min(shown_->total(), left));
}

void Compactor::Finish(Compaction* job) {
  shown_.reset();
  logger_->Debug("finished a compaction", {{"revision", job->at.value()}});
  total_ms_.AddMilliseconds(worker_->loop()->Now() - *job->began);
  last_wall_.store(worker_->loop()->WallNow(), std::memory_order_relaxed);
  if (job->hasher.hash()) KeepCompactionHash(keyspace_, *job->hasher.hash());
  const MutexLock lock(&mutex_);
  for (Callback& done : job->done) worker_->CallAfter(std::move(done));
  queue_.pop_front();
  pacer_->End(kCompacting);
  if (!queue_.empty()) pacer_->Begin(kCompacting);
}

void Compactor::Count(StoreStats* stats) const {
  stats->removed_changes = removed_changes_.load(std::memory_order_relaxed);
  stats->last_compaction_wall = last_wall_.load(std::memory_order_relaxed);
  stats->compaction_ms = total_ms_.Read();
  stats->compaction_index_pause_ms = index_pause_ms_.Read();
  stats->compaction_pause_ms = pause_ms_.Read();
}

}  // namespace strata::engine
