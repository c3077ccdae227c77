#include "engine/work/compactor.h"

#include <algorithm>
#include <utility>

#include "engine/key_value.h"
#include "engine/keyspace/hash.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

// Keys of the index listed under one hold of the lock, and holds in a step.
constexpr size_t kIndexHoldKeys = 128;
constexpr int kIndexStepHolds = 32;
constexpr Duration kIndexPause = std::chrono::microseconds(100);
// Adjacent changes are cheaper to erase: up to this many count as one.
constexpr uint64_t kSideBySide = 10;
// A batch copies the leaves that it touches before it frees any, and those may
// hold large values. So after a full disk it is a quarter as large, this often.
constexpr int kMaxNoSpace = 8;
// The minimum pause between steps. A pause also lasts at least half as long as
// its step, so that the disk is free for the log a third of the time.
constexpr Duration kStepPause = std::chrono::milliseconds(1);
// The pause before asking may_begin_ again is a fraction of the time waited so
// far, within these bounds: a view may block a compaction for hours.
constexpr Duration kBeginPauseMin = std::chrono::milliseconds(10);
constexpr Duration kBeginPauseMax = std::chrono::seconds(1);
constexpr int kBeginPauseShare = 8;

// etcd's histogram buckets.
constexpr auto kTotalBounds = DoublingBounds<14>(100);
constexpr auto kPauseBounds = DoublingBounds<13>(1);
constexpr auto kIndexPauseBounds = DoublingBounds<14>(0.5);

}  // namespace

Compactor::Compactor(Worker* worker, Backend* backend, Keyspace* keyspace,
                     MemtableFlusher* flusher, ShrinkScheduler* shrinker,
                     MayBegin may_begin, Callback on_erased,
                     const StoreOptions& options, Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      flusher_(flusher),
      shrinker_(shrinker),
      may_begin_(std::move(may_begin)),
      on_erased_(std::move(on_erased)),
      batch_(options.compaction_batch),
      stage_min_(options.compaction_stage),
      logger_(logger),
      total_ms_(kTotalBounds),
      index_pause_ms_(kIndexPauseBounds),
      pause_ms_(kPauseBounds) {}

void Compactor::Open(Revision finished, Revision scheduled) {
  {
    const WorkScope work(worker_);
    swept_ = std::max(finished, Revision(0));
  }
  if (scheduled > finished)
    Start(scheduled, /*sequence=*/0, nullptr, std::nullopt);
}

// Replaces a waiting compaction: the new one frees all that it would have.
void Compactor::Start(Revision at, uint64_t sequence, Callback done,
                      std::optional<CompactionHash> hash) {
  const MutexLock lock(&mutex_);
  if (!queue_.empty()) hash.reset();
  if (queue_.size() < 2) queue_.emplace_back();
  Compaction& job = queue_.back();
  job.hasher = CompactionHasher(hash, &hashed_);
  job.at = at;
  job.sequence = sequence;
  if (done != nullptr) job.done.push_back(std::move(done));
  PostStep();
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
  shrinker_->MaybeBegin();
}

void Compactor::IndexRebuilt() {
  const MutexLock lock(&mutex_);
  if (queue_.empty()) return;
  Compaction& job = queue_.front();
  job.resume.clear();
  job.index_done = false;
  job.removed = EraseQueue();
  PostStep();
}

bool Compactor::Rebuilding() const {
  const ReaderLock lock(&keyspace_->lock);
  return keyspace_->rebuilding;
}

bool Compactor::Held(const Compaction& job) const {
  const int64_t from = held_from_.load(std::memory_order_acquire);
  return from > 0 && from <= job.at.value();
}

void Compactor::Step() {
  const bool paused = !flusher_->broken().ok() || Rebuilding();
  Compaction* job;
  {
    const MutexLock lock(&mutex_);
    posted_ = false;
    if (paused || queue_.empty()) return;
    job = &queue_.front();
    if (Held(*job)) return PostStep(kStepPause);
  }
  if (!job->began && !may_begin_(job->at)) {
    const Duration pause = std::clamp(job->waited / kBeginPauseShare,
                                      kBeginPauseMin, kBeginPauseMax);
    job->waited += pause;
    const MutexLock lock(&mutex_);
    return PostStep(pause);
  }
  const Time began = worker_->loop()->Now();
  if (!job->began) job->began = began;
  Duration pause = kStepPause;
  if (!job->erased_all && job->hasher.BeforeAll(*keyspace_, logger_) &&
      !StageStep(job, &pause)) {
    return;
  }
  if (job->erased_all && job->hasher.AfterAll(*keyspace_, logger_)) Finish(job);
  pause = std::max(pause, (worker_->loop()->Now() - began) / 2);
  const MutexLock lock(&mutex_);
  PostStep(pause);
}

bool Compactor::StageStep(Compaction* job, Duration* pause) {
  const Time began = worker_->loop()->Now();
  if (job->stage == Revision(0)) BeginStage(job);
  if (!job->index_done) {
    job->index_done = ListSome(job);
    index_pause_ms_.AddMilliseconds(worker_->loop()->Now() - began);
  }
  if (!job->index_done) {
    *pause = kIndexPause;
    return true;
  }
  if (!flusher_->HasFlushed(job->sequence)) return false;
  if (!job->hasher.BeforeErase(*keyspace_, job->stage, logger_)) return true;
  const Time hashed = worker_->loop()->Now();
  const Status status = EraseBatch(job);
  pause_ms_.AddMilliseconds(worker_->loop()->Now() - hashed);
  if (status.ok()) {
    job->erased_all = EndStage(job);
  } else {
    if (!flusher_->Survives(status)) return false;
    job->no_space = std::min(job->no_space + 1, kMaxNoSpace);
    *pause = flusher_->NextRetry();
  }
  return true;
}

void Compactor::BeginStage(Compaction* job) {
  uint64_t keys = 0;
  {
    const ReaderLock lock(&keyspace_->lock);
    for (const auto& layer : keyspace_->index.LayersUpTo(job->at)) {
      keys = std::max(keys, layer->summary().keys);
    }
  }
  // Each stage may walk the whole index, so it must be worth it.
  const auto span = static_cast<int64_t>(std::max(stage_min_, keys / 2));
  // Avoid a short stage at the end.
  job->stage = job->at - swept_ <= span + span / 2 ? job->at : swept_ + span;
}

// One step through the index; true at the end, when job->removed is complete.
bool Compactor::ListSome(Compaction* job) {
  std::vector<RemovedChange> removed;
  StatusOr<bool> through = false;
  for (int i = 0; i < kIndexStepHolds && through.ok() && !*through; ++i) {
    const ReaderLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return false;
    through = keyspace_->index.ListRemoved(job->stage, kIndexHoldKeys,
                                           &job->resume, &removed);
  }
  if (!through.ok()) {
    keyspace_->damage->NoteIndexDamage();
    return false;
  }
  for (const RemovedChange& change : removed) job->removed.Add(change);
  return *through;
}

// A batch covers up to batch_ places in the key table. Adjacent changes count
// as one place, because they are dropped cheaply, by whole leaves.
size_t Compactor::EndOfBatch(std::span<const RemovedChange> removed,
                             int no_space) const {
  const uint64_t batch = std::max<uint64_t>(1, batch_ >> (2 * no_space));
  size_t end = 0;
  const size_t last = std::min<size_t>(removed.size(), batch * kSideBySide);
  for (uint64_t places = 0; end < last; ++end) {
    const bool follows =
        end > 0 && removed[end].main - removed[end - 1].main <= 1;
    if (!follows && ++places > batch) break;
  }
  return end;
}

Status Compactor::EraseBatch(Compaction* job) {
  const std::span<const RemovedChange> next = job->removed.Front();
  const size_t end = EndOfBatch(next, job->no_space);
  Batch batch;
  for (const RemovedChange& change : next.first(end)) {
    batch.Erase(Table::kKey, RevisionKey(change.id(), change.tombstone).view());
    hashed_.Forget(change.id());
  }
  if (end == job->removed.size() && job->stage == job->at) {
    batch.Put(Table::kMeta, meta::kFinishedCompact,
              RevisionKey({job->at, 0}, /*tombstone=*/false).view());
  }
  if (!batch.empty()) {
    RETURN_IF_ERROR(backend_->Write(batch));
    RETURN_IF_ERROR(flusher_->ShowBackend());
  }
  flusher_->ResetRetry();
  Bump(&removed_changes_, end);
  job->removed.Pop(end);
  job->erased += end;
  return Status::Ok();
}

// True at the end of the last stage.
bool Compactor::EndStage(Compaction* job) {
  if (job->removed.size() > 0) return false;
  logger_->Debug("finished a compaction stage",
                 {{"revision", job->stage.value()},
                  {"of", job->at.value()},
                  {"removed", job->erased}});
  swept_ = job->stage;
  {
    const WriterLock lock(&keyspace_->lock);
    keyspace_->index.MarkSwept(swept_, job->erased);
  }
  if (swept_ == job->at) on_erased_();
  job->stage = Revision(0);
  job->resume.clear();
  job->index_done = false;
  job->erased = 0;
  return swept_ == job->at;
}

void Compactor::Finish(Compaction* job) {
  logger_->Debug("finished a compaction", {{"revision", job->at.value()}});
  total_ms_.AddMilliseconds(worker_->loop()->Now() - *job->began);
  last_wall_.store(worker_->loop()->WallNow(), std::memory_order_relaxed);
  if (job->hasher.hash()) KeepCompactionHash(keyspace_, *job->hasher.hash());
  for (Callback& done : job->done) worker_->CallAfter(std::move(done));
  {
    const MutexLock lock(&mutex_);
    queue_.pop_front();
    if (!queue_.empty()) return;
  }
  shrinker_->MaybeBegin();
}

void Compactor::Count(StoreStats* stats) const {
  stats->removed_changes = removed_changes_.load(std::memory_order_relaxed);
  stats->last_compaction_wall = last_wall_.load(std::memory_order_relaxed);
  stats->compaction_ms = total_ms_.Read();
  stats->compaction_index_pause_ms = index_pause_ms_.Read();
  stats->compaction_pause_ms = pause_ms_.Read();
}

}  // namespace strata::engine
