#include "engine/store/index_keeper.h"

#include <algorithm>

#include "engine/meta.h"

namespace strata::engine {
namespace {

constexpr Duration kPause = std::chrono::milliseconds(1);
// The shortest wait after an error, and for writes to count as paused.
constexpr Duration kMinRest = std::chrono::milliseconds(500);
// Merges are behind with this many layers, or with two frozen deltas. They then
// write many pieces between two flushes, which slows the writers down.
constexpr size_t kBehindLayers = 14;
constexpr int kBehindPieces = 64;
// A delta is merged directly only with runs of up to this many times its size,
// so that its memory is freed soon.
constexpr uint64_t kDirectMergeRatio = 6;
// Close writes a file after this fraction of the usual number of changes.
constexpr uint64_t kCloseShare = 50;

bool IsDelta(const std::shared_ptr<const Layer>& layer) {
  return dynamic_cast<const Delta*>(layer.get()) != nullptr;
}

// An estimate of the size of their merge, if it leaves out `garbage` changes.
uint64_t MergedBytes(LayerSpan layers, uint64_t garbage) {
  uint64_t bytes = 0;
  for (const auto& layer : layers) bytes += layer->bytes();
  const uint64_t changes = Total(layers).changes;
  return garbage >= changes ? 0 : bytes / changes * (changes - garbage);
}

}  // namespace

IndexKeeper::IndexKeeper(Worker* worker, Backend* backend, Keyspace* keyspace,
                         MemtableFlusher* flusher, IndexFileOptions options,
                         Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      flusher_(flusher),
      options_(std::move(options)),
      logger_(logger),
      directory_(options_, worker->loop(), worker->loop()) {}

void IndexKeeper::Open(IndexManifest loaded) {
  const WorkScope work(worker_);
  named_ = std::move(loaded);
  FilesChanged();
  // An index that was built at this start is saved even if no write follows.
  if (Look().changes >= options_.changes)
    PostStep(std::max(options_.pause, kMinRest));
}

void IndexKeeper::IndexRebuilt() {
  jobs_.clear();
  seen_changes_ = settled_changes_ = 0;
  // If this fails, the backend names files that no longer exist.
  if (flusher_->broken().ok()) WriteManifest({});
  named_ = {};
  FilesChanged();
  Wake();
}

// --- when ---

bool IndexKeeper::Paused() const {
  if (!flusher_->broken().ok()) return true;
  const ReaderLock lock(&keyspace_->lock);
  return keyspace_->rebuilding;
}

bool IndexKeeper::UsesFiles() const {
  return options_.env != nullptr && !backoff_until_;
}

IndexKeeper::Snapshot IndexKeeper::Look() const {
  const ReaderLock lock(&keyspace_->lock);
  const LayerSpan frozen = keyspace_->index.frozen();
  return {{frozen.begin(), frozen.end()},
          keyspace_->index.swept(),
          keyspace_->index.changes()};
}

void IndexKeeper::Wake() {
  // A small store has nothing to merge, and needs no timer.
  const Snapshot index = Look();
  if (!index.frozen.empty() || index.changes >= options_.changes)
    PostStep(kPause);
}

void IndexKeeper::PostStep(Duration delay) {
  const Time at = Now() + delay;
  if (posted_for_ && *posted_for_ <= at) return;
  posted_for_ = at;
  worker_->Post(this, &IndexKeeper::Step, delay);
}

void IndexKeeper::Step() {
  // A timer that an earlier one has replaced would cut every pause short.
  if (!posted_for_ || Now() < *posted_for_) return;
  posted_for_.reset();
  for (int pieces = 1; !stopped_ && Advance(); ++pieces) {
    const Layers frozen = Look().frozen;
    const bool behind = frozen.size() >= kBehindLayers ||
                        std::ranges::count_if(frozen, IsDelta) > 1;
    if (!behind || pieces == kBehindPieces) return PostStep(kPause);
  }
  const bool waits = seen_changes_ != settled_changes_ || Now() < next_freeze_;
  if (waits && !Paused()) PostStep(std::max(options_.pause, kMinRest));
}

bool IndexKeeper::Advance() {
  if (Paused()) return false;
  if (backoff_until_ && Now() >= *backoff_until_) backoff_until_.reset();
  const bool due = options_.changes > 0 && Now() >= next_freeze_;
  MaybeFreeze(due ? options_.changes : UINT64_MAX);
  Status status = MaybeBegin();
  const bool works = !jobs_.empty();
  if (status.ok() && works) status = Continue();
  if (!status.ok()) GiveUp(status);
  NameFiles();
  return works || !status.ok();
}

bool IndexKeeper::MayCompact(Revision at) {
  const auto allowed = [&]() REQUIRES(kWork) {
    return named_.files.empty() || named_.revision >= at;
  };
  if (allowed()) return true;
  // The compaction may be what frees the disk.
  if (backoff_until_) WriteManifest({});
  flusher_->HasFlushed(flusher_->newest_sequence());  // starts a flush
  Wake();
  return allowed();
}

bool IndexKeeper::MaybeFreeze(uint64_t min_changes) {
  bool awaited = false;
  {
    const ReaderLock lock(&keyspace_->lock);
    const LayerSpan frozen = keyspace_->index.frozen();
    awaited = !frozen.empty() && keyspace_->compacted > named_.revision;
    const bool lacks =
        awaited && frozen.back()->summary().last < keyspace_->compacted;
    if (!lacks && keyspace_->index.delta().summary().changes < min_changes)
      return awaited;
  }
  const WriterLock lock(&keyspace_->lock);
  keyspace_->index.Freeze(keyspace_->revision());
  return awaited;
}

void IndexKeeper::Close() {
  if (options_.env == nullptr) return;
  if (!Paused()) WriteLastRun();
  Status damage;
  {
    const ReaderLock lock(&keyspace_->lock);
    damage = keyspace_->index.damage();
  }
  if (damage.ok() || !flusher_->broken().ok()) return;
  logger_->Warn("the key index is damaged; the next start rebuilds it",
                {{"error", damage}});
  WriteManifest({});
}

void IndexKeeper::WriteLastRun() {
  jobs_.clear();
  backoff_until_.reset();
  const bool writes = options_.write_on_close;
  const bool awaited =
      MaybeFreeze(writes ? std::max<uint64_t>(1, options_.changes / kCloseShare)
                         : UINT64_MAX);
  Status status;
  if (writes || awaited) {
    const Snapshot index = Look();
    status = Begin(index,
                   std::max(CountUnwritten(index.frozen),
                            writes ? Choose(index, /*settle=*/true) : 0),
                   /*paced=*/false);
  }
  while (status.ok() && !jobs_.empty()) status = Continue();
  if (!status.ok()) GiveUp(status);
  NameFiles();
  FilesChanged();
}

// --- merges ---

size_t IndexKeeper::CountUnwritten(LayerSpan layers) const {
  const bool to_files = UsesFiles();
  return layers.end() -
         std::ranges::find_if(layers, [to_files](const auto& layer) {
           return to_files ? !layer->file_id() : IsDelta(layer);
         });
}

size_t IndexKeeper::Choose(const Snapshot& index, bool settle) {
  LayerSpan layers = index.frozen;
  if (!UsesFiles()) {
    layers = layers.subspan(FileIds(layers).size());
  } else if (layers.size() > 1 || index.swept.garbage > 0) {
    // A merge must not fill the disk.
    const auto free = options_.env->FreeBytes(options_.directory);
    uint64_t garbage = jobs_.empty() ? index.swept.garbage : 0;
    while (free.ok() &&
           MergedBytes(layers, std::exchange(garbage, 0)) > *free / 2) {
      layers = layers.subspan(1);
    }
  }
  size_t count = ChooseBySize(layers);
  if (jobs_.empty() && layers.size() == index.frozen.size()) {
    count = std::max(count, ChooseByGarbage(layers, index.swept.garbage));
  }
  if (!settle) return count;
  const uint64_t recent =
      index.changes - std::exchange(settled_changes_, index.changes);
  return std::max(count, ChooseRecent(layers, recent));
}

Status IndexKeeper::MaybeBegin() {
  Snapshot index = Look();
  if (std::exchange(seen_changes_, index.changes) != index.changes)
    seen_at_ = Now();
  if (!jobs_.empty()) {
    const Layers& busy = jobs_.back().merge->inputs();
    const auto last = std::ranges::find(index.frozen, busy.back());
    // Files are written in order. A rebuild may have replaced all layers.
    if (CountUnwritten(busy) > 0 || last == index.frozen.end())
      return Status::Ok();
    index.frozen.erase(index.frozen.begin(), last + 1);
  }
  const LayerSpan layers = index.frozen;
  const size_t unwritten = CountUnwritten(layers);
  const bool settle = jobs_.empty() && unwritten == 0 &&
                      Now() - seen_at_ >= std::max(options_.pause, kMinRest);
  size_t count = std::max(unwritten, Choose(index, settle));
  if (unwritten > 0 &&
      Total(layers.last(count)).changes >
          kDirectMergeRatio * Total(layers.last(unwritten)).changes) {
    count = unwritten;
  }
  return Begin(index, count, /*paced=*/true);
}

Status IndexKeeper::Begin(const Snapshot& index, size_t count, bool paced) {
  if (count == 0) return Status::Ok();
  ASSIGN_OR_RETURN(RunOutput output,
                   directory_.NewOutput(UsesFiles(), keyspace_->revision()));
  output.paced = paced;
  jobs_.push_back(
      {std::make_unique<LayerMerge>(
           LayerSpan(index.frozen).last(count), index.swept.revision,
           UsesFiles() ? options_.value_bytes : 0, std::move(output)),
       index.swept, Now()});
  return Status::Ok();
}

Status IndexKeeper::Continue() {
  const Job& job = jobs_.back();
  ASSIGN_OR_RETURN(const SortedRun::Pointer run, job.merge->Step());
  if (run == nullptr) return Status::Ok();
  {
    const WriterLock lock(&keyspace_->lock);
    // A reader that has met damage must still find it in the index.
    RETURN_IF_ERROR(keyspace_->index.damage());
    if (keyspace_->rebuilding)
      return UnavailableError("the key index was rebuilt");
    keyspace_->index.Replace(job.merge->inputs(), run, job.swept);
  }
  const Duration took = Now() - job.began;
  if (IsDelta(job.merge->inputs().back())) {
    next_freeze_ = Now() + std::max(options_.pause, took * options_.rest);
  }
  logger_->Debug(
      "wrote a run of the key index",
      {{"revision", run->summary().last.value()},
       {"inputs", job.merge->inputs().size()},
       {"bytes", run->bytes()},
       {"ms", std::chrono::round<std::chrono::milliseconds>(took).count()}});
  jobs_.pop_back();
  FilesChanged();
  return Status::Ok();
}

void IndexKeeper::GiveUp(const Status& why) {
  jobs_.clear();
  if (keyspace_->damage->NoteIndexDamage() || Paused()) return;
  logger_->Warn("cannot write the key index to a file; will try again",
                {{"error", why}});
  backoff_until_ = Now() + std::max(options_.pause, kMinRest);
  FilesChanged();
}

StatusOr<uint64_t> IndexKeeper::MergeOldest(size_t count) {
  jobs_.clear();
  backoff_until_.reset();
  PostStep(kPause);
  Snapshot index = Look();
  index.frozen.resize(std::min(count, index.frozen.size()));
  if (index.frozen.empty()) return UnavailableError("the index was rebuilt");
  RETURN_IF_ERROR(Begin(index, index.frozen.size(), /*paced=*/true));
  return jobs_.back().merge->id();
}

bool IndexKeeper::IsWriting(uint64_t file_id) const {
  return !jobs_.empty() && jobs_.front().merge->id() == file_id;
}

// --- files ---

void IndexKeeper::NameFiles() {
  if (!UsesFiles() || Paused()) return;
  const Revision unflushed = keyspace_->CurrentState()->first_in_memtables();
  const Snapshot index = Look();
  IndexManifest manifest = {.swept = index.swept};
  for (const auto& layer : index.frozen) {
    if (!layer->file_id() || layer->summary().last >= unflushed) break;
    manifest.files.push_back(*layer->file_id());
    manifest.revision = layer->summary().last;
  }
  if (manifest.files.empty() || manifest.revision < named_.revision) return;
  // These would be unusable, and would only make the compaction wait.
  if (named_.files.empty() && manifest.revision < keyspace_->compact_revision())
    return;
  if (manifest.files != named_.files) {
    const Status synced = options_.env->SyncDir(options_.directory);
    if (!synced.ok()) return GiveUp(synced);
  }
  WriteManifest(std::move(manifest));
}

void IndexKeeper::WriteManifest(IndexManifest manifest) {
  if (manifest == named_) return;
  Batch batch;
  if (manifest.files.empty()) {
    batch.Erase(Table::kMeta, meta::kIndexFile);
  } else {
    batch.Put(Table::kMeta, meta::kIndexFile, manifest.Encode());
  }
  Status status = backend_->Write(batch);
  if (status.ok()) status = backend_->Sync();
  if (!status.ok()) {
    flusher_->Survives(status);
    backoff_until_ = Now() + std::max(options_.pause, kMinRest);
    return;
  }
  named_ = std::move(manifest);
  FilesChanged();
}

void IndexKeeper::FilesChanged() {
  std::vector<uint64_t> used;
  {
    const WriterLock lock(&keyspace_->lock);
    KeyIndex& index = keyspace_->index;
    // Another thread may be writing the files of a new index.
    if (!index.damage().ok()) return;
    index.set_options(IndexOptions(options_, index.file_bytes()));
    used = FileIds(index.frozen());
  }
  used.insert(used.end(), named_.files.begin(), named_.files.end());
  for (const Job& job : jobs_) used.push_back(job.merge->id());
  directory_.RemoveAllBut(used);
}

}  // namespace strata::engine
