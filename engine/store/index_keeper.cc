#include "engine/store/index_keeper.h"

#include <algorithm>
#include <functional>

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
// With this many layers, or frozen deltas, the writers are paced too.
constexpr size_t kFarBehindLayers = 20;
constexpr int kFarBehindDeltas = 4;
// A delta is merged directly only with runs of up to this many times its size,
// so that its memory is freed soon.
constexpr uint64_t kDirectMergeRatio = 6;
// Close writes a file after this fraction of the usual number of changes.
constexpr uint64_t kCloseShare = 50;
// A start spends about as long on this much of a value as on one change.
constexpr int64_t kBytesPerChange = 4 << 10;
// A dead file is dropped if that rewrites at most this many times its size.
constexpr uint64_t kDropRatio = 4;
// All files are merged when this fraction of their changes is compacted, and
// the disk is short of space or the larger fraction is obsolete.
constexpr uint64_t kLeastGarbageShare = 8;
constexpr uint64_t kObsoleteShare = 3;
// Files that take less than this fraction of the database waste little space.
// They wait until half of them is obsolete, which halves their rewrites.
constexpr uint64_t kSmallIndexShare = 4;
constexpr uint64_t kMaxMergedInMemoryBytes = 256 << 20;
// After the size limit for copies of values has changed, Close reads and writes
// up to this much to rewrite the index files, in about a second. So the files
// of a program that runs only briefly are converted too.
constexpr uint64_t kMaxConvertedOnCloseBytes = 512 << 20;

// A DeletionLayer counts as one.
bool IsDelta(const std::shared_ptr<const Layer>& layer) {
  return dynamic_cast<const SortedRun*>(layer.get()) == nullptr;
}

// An estimate of the size of their merge, if it leaves out `garbage` changes.
// Only a key's newest change has a copy of its value. So 1,000 values of 1 KB
// with 9,000 older changes take 1.3 MB, and still 1 MB without those changes.
uint64_t MergedBytes(LayerSpan layers, uint64_t garbage) {
  uint64_t bytes = 0;
  for (const auto& layer : layers) bytes += layer->bytes();
  const LayerSummary total = Total(layers);
  if (garbage >= total.changes) return 0;
  const uint64_t left = total.changes - garbage;
  const uint64_t older_bytes =
      (total.changes - total.keys) * sizeof(run_format::OlderChange);
  const uint64_t record_bytes = bytes - std::min(bytes, older_bytes);
  return std::max(bytes / total.changes * left,
                  record_bytes / std::max<uint64_t>(1, total.keys) *
                      std::min(left, total.keys - total.shadowing));
}

// `merged` has nothing of the first of `inputs`, which is the oldest layer and
// need not be adjacent to the others.
void ReplaceWithoutOldest(LayerSpan inputs, const SortedRun::Pointer& merged,
                          KeyIndex* index) {
  index->Replace(inputs.subspan(1), merged, {});
  const Layers oldest = {index->frozen()[0], index->frozen()[1]};
  index->Replace(oldest, oldest[1], {.garbage = inputs[0]->summary().changes});
}

}  // namespace

IndexKeeper::IndexKeeper(Worker* worker, Backend* backend, Keyspace* keyspace,
                         MemtableFlusher* flusher, WritePacer* pacer,
                         IndexFileOptions options, Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      flusher_(flusher),
      pacer_(pacer),
      options_(std::move(options)),
      logger_(logger),
      directory_(options_, worker->loop(), worker->loop()),
      copy_source_(keyspace),
      burst_(std::max(options_.pause, kMinRest)) {}

void IndexKeeper::Open(IndexManifest loaded, uint64_t read_bytes) {
  const WorkScope work(worker_);
  named_ = std::move(loaded);
  if (named_.files.empty()) compacting_ = keyspace_->compact_revision();
  DeltaWeight();
  delta_from_bytes_ = -static_cast<int64_t>(read_bytes);
  FilesChanged();
  WatchForBurst();
  // An index that was built at this start is saved even if no write follows.
  if (std::max(Look().changes, DeltaWeight()) >= options_.changes ||
      WouldConvert()) {
    PostStep(std::max(options_.pause, kMinRest));
  }
}

void IndexKeeper::IndexRebuilt() {
  jobs_.clear();
  seen_changes_ = settled_changes_ = 0;
  // If this fails, the backend names files that no longer exist.
  if (flusher_->broken().ok()) WriteManifest({});
  named_ = {};
  compacting_ = keyspace_->compact_revision();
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
  WatchForBurst();
  // A small store has nothing to merge, and needs no timer.
  const Snapshot index = Look();
  if (!index.frozen.empty() || burst_.active() ||
      std::max(index.changes, DeltaWeight()) >= options_.changes) {
    PostStep(kPause);
  }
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
    PaceWriters();
    const Layers frozen = Look().frozen;
    const bool behind = frozen.size() >= kBehindLayers ||
                        std::ranges::count_if(frozen, IsDelta) > 1;
    if (!behind || pieces == kBehindPieces) {
      return PostStep(yields_ ? kPause : Duration::zero());
    }
  }
  pacer_->End(WritePacer::Task::kMerge);
  const bool waits = seen_changes_ != settled_changes_ || AwaitsRuns() ||
                     Now() < next_freeze_ || burst_.active() || awaits_lent_;
  if (waits && !Paused()) PostStep(std::max(options_.pause, kMinRest));
}

bool IndexKeeper::Advance() {
  if (Paused()) return false;
  if (backoff_until_ && Now() >= *backoff_until_) backoff_until_.reset();
  if (awaits_lent_) FilesChanged();
  WatchForBurst();
  const bool due = options_.changes > 0 && Now() >= next_freeze_;
  MaybeFreeze(due ? options_.changes : UINT64_MAX);
  Status status = MaybeBegin();
  const bool works = !jobs_.empty();
  if (status.ok() && works) status = Continue();
  if (!status.ok()) GiveUp(status);
  NameFiles();
  return works || !status.ok();
}

void IndexKeeper::PaceWriters() {
  const Layers frozen = Look().frozen;
  if (!jobs_.empty() &&
      (jobs_.front().purpose != Purpose::kOrdinary ||
       frozen.size() >= kFarBehindLayers ||
       std::ranges::count_if(frozen, IsDelta) >= kFarBehindDeltas)) {
    pacer_->Begin(WritePacer::Task::kMerge);
  } else {
    pacer_->End(WritePacer::Task::kMerge);
  }
}

bool IndexKeeper::MayCompact(Revision at) {
  compacting_ = std::max(compacting_, at);
  if (!named_.files.empty() && named_.revision >= at) return true;
  // The compaction may be what frees the disk.
  if (backoff_until_) WriteManifest({});
  const Layers frozen = Look().frozen;
  if (named_.files.empty() && (!UsesFiles() || frozen.empty())) return true;
  if (!frozen.empty() && keyspace_->CurrentState()->first_in_memtables() <=
                             frozen.back()->summary().last) {
    flusher_->HasFlushed(flusher_->newest_sequence());  // starts a flush
  }
  Wake();
  return false;
}

// The index also freezes its delta by itself, which is noticed here.
uint64_t IndexKeeper::DeltaWeight() {
  if (options_.env == nullptr) return 0;
  const ReaderLock lock(&keyspace_->lock);
  const auto written = static_cast<int64_t>(pacer_->written());
  const uint64_t changes = keyspace_->index.delta().summary().changes;
  const uint64_t from = keyspace_->index.changes() - changes;
  if (std::exchange(delta_from_changes_, from) != from)
    delta_from_bytes_ = written;
  if (changes == 0) return 0;
  return static_cast<uint64_t>((written - delta_from_bytes_) / kBytesPerChange);
}

// A compaction that is still queued does not count: a run for each request
// would leave no time for merges.
bool IndexKeeper::MaybeFreeze(uint64_t min_changes) {
  const uint64_t weight = DeltaWeight();
  bool awaited = false;
  {
    const ReaderLock lock(&keyspace_->lock);
    const LayerSpan frozen = keyspace_->index.frozen();
    awaited = !frozen.empty() && compacting_ > named_.revision;
    const bool lacks = awaited && frozen.back()->summary().last < compacting_;
    const uint64_t changes = keyspace_->index.delta().summary().changes;
    // During fast overwrites (an OverwriteBurst), the delta gets no copies of
    // large values. Only a merge can add them, so such a delta is frozen even
    // if it is small.
    const bool has_skipped =
        AddsCopies() &&
        keyspace_->index.delta().copies().Lacks(options_.value_bytes);
    if (!lacks && !has_skipped && std::max(changes, weight) < min_changes)
      return awaited;
  }
  const WriterLock lock(&keyspace_->lock);
  keyspace_->index.Freeze(keyspace_->revision());
  return awaited;
}

void IndexKeeper::Close() {
  if (options_.env == nullptr) return;
  WriteLastRun(options_.write_on_close);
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

void IndexKeeper::WriteLastRun(bool merges) {
  if (options_.env == nullptr || Paused()) return;
  jobs_.clear();
  backoff_until_.reset();
  if (merges) burst_.End();
  compacting_ = keyspace_->compact_revision();
  // A program that wrote much leaves no rest, which every read would merge.
  const uint64_t few = std::max<uint64_t>(1, options_.changes / kCloseShare);
  const uint64_t least = Look().changes >= options_.changes ? 1 : few;
  const bool awaited = MaybeFreeze(merges ? least : UINT64_MAX);
  Status status;
  if (merges) status = Reclaim(Look(), /*paced=*/false);
  if (status.ok()) status = FinishJobs();
  if (status.ok() && (merges || awaited)) {
    const Snapshot index = Look();
    size_t count = merges ? ChooseToConvert(index) : 0;
    // Fast overwrites (an OverwriteBurst) skip the copies of large values. To
    // add those, Close may also read and write as many bytes as the overwrites
    // wrote.
    const LayerSpan layers = LayerSpan(index.frozen).last(count);
    if (ConvertedBytes(layers) + CostToConvert(layers).read_bytes >
        kMaxConvertedOnCloseBytes + burst_.written_bytes()) {
      count = 0;
    }
    count = std::max({count, CountUnwritten(index.frozen),
                      merges ? Choose(index, /*settle=*/true) : 0});
    status = Begin(index, count, /*paced=*/false);
  }
  if (status.ok()) status = FinishJobs();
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

void IndexKeeper::WatchForBurst() {
  if (!options_.converts ||
      options_.value_bytes <= OverwriteBurst::kCopiedBytes) {
    return;
  }
  const WriterLock lock(&keyspace_->lock);
  burst_.Note({Now(), pacer_->put_bytes(), keyspace_->index.changes()},
              keyspace_->index.live());
  SetIndexOptions();
}

void IndexKeeper::SetIndexOptions() {
  KeyIndex& index = keyspace_->index;
  KeyIndex::Options options = IndexOptions(options_, index.file_bytes());
  if (burst_.active()) options.overwrite_bytes = OverwriteBurst::kCopiedBytes;
  index.set_options(options);
}

bool IndexKeeper::AddsCopies() const {
  return options_.converts && UsesFiles() && !burst_.active();
}

ConversionCost IndexKeeper::CostToConvert(LayerSpan layers) const {
  const BackendSizes database = backend_->Sizes();
  const ReaderLock lock(&keyspace_->lock);
  return ConversionCost::Of(layers, options_.value_bytes, database,
                            keyspace_->index.live());
}

uint64_t IndexKeeper::ConvertedBytes(LayerSpan layers) const {
  const ConversionCost cost = CostToConvert(layers);
  const uint64_t bytes = MergedBytes(layers, 0) + cost.added_bytes;
  return bytes - std::min(bytes, cost.dropped_bytes);
}

bool IndexKeeper::HasSpaceToConvert(LayerSpan layers) const {
  const auto free = options_.env->FreeBytes(options_.directory);
  return !free.ok() || ConvertedBytes(layers) <= *free / 2;
}

size_t IndexKeeper::ChooseToConvert(const Snapshot& index) {
  if (!AddsCopies()) return 0;
  const size_t count = ChooseByCopies(index.frozen, options_.value_bytes);
  const LayerSpan layers = LayerSpan(index.frozen).last(count);
  if (count == 0 || HasSpaceToConvert(layers)) return count;
  if (!std::exchange(warned_of_space_, true)) {
    logger_->Warn(
        "index_value_bytes does not apply to the existing data yet, because "
        "the disk lacks the space to rewrite the index files",
        {{"path", options_.directory},
         {"needed-bytes", 2 * ConvertedBytes(layers)},
         {"advice", "free some space, and then defragment the store"}});
  }
  return 0;
}

Status IndexKeeper::MaybeBegin() {
  Snapshot index = Look();
  if (std::exchange(seen_changes_, index.changes) != index.changes)
    seen_at_ = Now();
  if (jobs_.empty()) RETURN_IF_ERROR(Reclaim(index, /*paced=*/true));
  if (!jobs_.empty()) {
    // A new file that did not fit would end the merge that makes room for it.
    if (jobs_.back().purpose == Purpose::kReclaimInMemory) return Status::Ok();
    const Layers& busy = jobs_.back().merge->inputs();
    const auto last = std::ranges::find(index.frozen, busy.back());
    // Files are written in order. A rebuild may have replaced all layers.
    if (CountUnwritten(busy) > 0 || last == index.frozen.end())
      return Status::Ok();
    index.frozen.erase(index.frozen.begin(), last + 1);
  }
  const LayerSpan layers = index.frozen;
  const size_t unwritten = CountUnwritten(layers);
  if (unwritten == 0 && AwaitsRuns()) return Status::Ok();
  const bool settle = jobs_.empty() && unwritten == 0 &&
                      Now() - seen_at_ >= std::max(options_.pause, kMinRest);
  size_t count = std::max(unwritten, Choose(index, settle));
  if (unwritten > 0 &&
      Total(layers.last(count)).changes >
          kDirectMergeRatio * Total(layers.last(unwritten)).changes) {
    count = unwritten;
  }
  if (jobs_.empty() && unwritten == 0) {
    count = std::max(count, ChooseToConvert(index));
  }
  return Begin(index, count, /*paced=*/true);
}

Status IndexKeeper::Begin(const Snapshot& index, size_t count, bool paced) {
  if (count == 0) return Status::Ok();
  return AddJob(LayerSpan(index.frozen).last(count), index.swept,
                Purpose::kOrdinary, paced);
}

Status IndexKeeper::Reclaim(const Snapshot& index, bool paced) {
  const LayerSpan all = index.frozen;
  const LayerSpan files = all.first(all.size() - CountUnwritten(all));
  const uint64_t garbage = index.swept.garbage;
  if (!UsesFiles() || files.empty() || garbage == 0) return Status::Ok();
  const auto measured = options_.env->FreeBytes(options_.directory);
  const uint64_t free = measured.ok() ? *measured : UINT64_MAX;
  ASSIGN_OR_RETURN(const Layers dead,
                   FindDeadLayer(files, index.swept.revision));
  if (!dead.empty() && MergedBytes(LayerSpan(dead).subspan(1), 0) <=
                           std::min(free / 2, kDropRatio * dead[0]->bytes())) {
    return AddJob(dead, index.swept, Purpose::kDropOldest, paced);
  }
  const LayerSummary total = Total(all);
  const uint64_t result = MergedBytes(all, garbage);
  const bool short_of_space = MergedBytes(all, 0) - result >= free / 2;
  const uint64_t obsolete = std::max(garbage, total.shadowing);
  const bool wasteful =
      kObsoleteShare * obsolete >= total.changes &&
      kSmallIndexShare * MergedBytes(files, 0) >= backend_->Sizes().file_bytes;
  if (kLeastGarbageShare * garbage < total.changes ||
      !(short_of_space || wasteful)) {
    return Status::Ok();
  }
  if (result > free / 2 && result <= std::min(options_.resident_bytes / 2,
                                              kMaxMergedInMemoryBytes)) {
    return AddJob(all, index.swept, Purpose::kReclaimInMemory, paced);
  }
  if (result > free - free / 8) return Status::Ok();
  return AddJob(files, index.swept, Purpose::kReclaim, paced);
}

// Only the library's gets use them. A file that will soon be merged again would
// not repay them, and a full disk has no room for them.
bool IndexKeeper::WantsShortcuts(LayerSpan inputs, bool closing) const {
  if (!options_.write_on_close) return false;
  const bool lasts = closing || Now() - seen_at_ >= options_.pause ||
                     Total(inputs).keys * 2 > Total(Look().frozen).keys;
  const uint64_t memory = Total(inputs).keys * RunOutput::kShortcutBytes;
  if (!lasts ||
      memory > std::min(options_.resident_bytes, kMaxMergedInMemoryBytes))
    return false;
  const auto free = options_.env->FreeBytes(options_.directory);
  return !free.ok() || MergedBytes(inputs, 0) + memory <= *free / 2;
}

Status IndexKeeper::AddJob(LayerSpan inputs, const SweepState& swept,
                           Purpose purpose, bool paced) {
  // After a merge into memory the old files make room for the new one. Until
  // that is written, a start would have to read the whole key table.
  if (UsesFiles() && FileIds(Look().frozen).empty()) WriteManifest({});
  const bool to_file = UsesFiles() && purpose != Purpose::kReclaimInMemory;
  ASSIGN_OR_RETURN(RunOutput output,
                   directory_.NewOutput(to_file, keyspace_->revision()));
  output.paced = paced && yields_;
  output.shortcuts = to_file && WantsShortcuts(inputs, /*closing=*/!paced);
  LayerMerge::AddValue add_value;
  if (AddsCopies() && to_file && HasSpaceToConvert(inputs)) {
    add_value = std::bind_front(&CopySource::AddValue, &copy_source_);
  }
  jobs_.push_back(
      {std::make_unique<LayerMerge>(inputs, swept.revision,
                                    UsesFiles() ? options_.value_bytes : 0,
                                    std::move(output), std::move(add_value)),
       swept, Now(), purpose});
  return Status::Ok();
}

Status IndexKeeper::FinishJobs() {
  while (!jobs_.empty()) RETURN_IF_ERROR(Continue());
  return Status::Ok();
}

Status IndexKeeper::Continue() {
  const Job& job = jobs_.back();
  StatusOr<SortedRun::Pointer> stepped = job.merge->Step();
  copy_source_.Release();
  ASSIGN_OR_RETURN(const SortedRun::Pointer run, std::move(stepped));
  if (run == nullptr) return Status::Ok();
  {
    const WriterLock lock(&keyspace_->lock);
    // A reader that has met damage must still find it in the index.
    RETURN_IF_ERROR(keyspace_->index.damage());
    if (keyspace_->rebuilding)
      return UnavailableError("the key index was rebuilt");
    if (job.purpose == Purpose::kDropOldest) {
      ReplaceWithoutOldest(job.merge->inputs(), run, &keyspace_->index);
    } else {
      keyspace_->index.Replace(job.merge->inputs(), run, job.swept);
    }
  }
  const Duration took = Now() - job.began;
  if (IsDelta(job.merge->inputs().back())) {
    next_freeze_ = Now() + std::max(options_.pause, took * options_.rest);
  }
  if (options_.converts && run->copies().Match(options_.value_bytes) &&
      ChooseByCopies(job.merge->inputs(), options_.value_bytes) > 0) {
    logger_->Info("rewrote index files for index_value_bytes",
                  {{"keys", run->summary().keys}, {"bytes", run->bytes()}});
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
  if (count == 0) {
    FilesChanged();
    return uint64_t{0};
  }
  Snapshot index = Look();
  while (count < index.frozen.size() && SharesRevision(index.frozen, count)) {
    ++count;
  }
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
  // These would be unusable, as a compaction may have erased later rows.
  if (named_.files.empty() && manifest.revision < compacting_) return;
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
  bool needs_space = false;  // for a run that is in memory
  Status resident;
  {
    const WriterLock lock(&keyspace_->lock);
    KeyIndex& index = keyspace_->index;
    // Another thread may be writing the files of a new index.
    if (!index.damage().ok()) return;
    SetIndexOptions();
    used = FileIds(index.frozen());
    needs_space = used.empty() && !index.frozen().empty();
    awaits_lent_ = false;
    for (const uint64_t id : index.LentFiles()) {
      if (std::ranges::contains(used, id)) continue;
      used.push_back(id);
      awaits_lent_ = true;
    }
    for (const auto& layer : index.frozen()) {
      if (resident.ok()) resident = layer->residence_failure();
    }
  }
  if (!resident.ok() && !std::exchange(warned_of_residence_, true)) {
    logger_->Warn("cannot keep an index file in memory; reads may be slower",
                  {{"error", resident}});
  }
  used.insert(used.end(), named_.files.begin(), named_.files.end());
  for (const Job& job : jobs_) used.push_back(job.merge->id());
  directory_.RemoveAllBut(used, /*urgent=*/needs_space);
}

}  // namespace strata::engine
