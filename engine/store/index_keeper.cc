#include "engine/store/index_keeper.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

// Bytes of the index packed under one hold of the lock, while writes wait.
constexpr size_t kPackBytes = 64 << 10;
constexpr size_t kAdoptLeaves = 16;
constexpr Duration kPause = std::chrono::milliseconds(1);
constexpr Duration kAdoptPause = std::chrono::microseconds(200);
// An adopt step blocks writes, so the pause after it is this many times longer.
constexpr int kAdoptRest = 4;
// Interval between checks for the end of a compaction.
constexpr Duration kRetry = std::chrono::milliseconds(200);
// A file is written after a hundredth of the keys has changed.
constexpr uint64_t kShare = 100;
// Close writes a file after this fraction of the usual number of changes.
constexpr uint64_t kCloseShare = 5;
// At this multiple of the changes that justify a file, the rest between files
// ends: each change holds memory until the next file, and a start redoes it.
constexpr uint64_t kOverdue = 15;
// Memory of a changed key of usual length: its record, and a block of changes.
constexpr uint64_t kChangeBytes = 150;

}  // namespace

IndexKeeper::IndexKeeper(Worker* worker, Backend* backend, Keyspace* keyspace,
                         const LeaseTable* leases, MemtableFlusher* flusher,
                         Compactor* compactor, IndexFileOptions options,
                         Logger* logger)
    : worker_(worker),
      backend_(backend),
      keyspace_(keyspace),
      leases_(leases),
      flusher_(flusher),
      compactor_(compactor),
      options_(std::move(options)),
      logger_(logger),
      reclaimer_(worker->loop()) {}

void IndexKeeper::Open(const std::optional<IndexFileRecord>& loaded,
                       bool named) {
  if (options_.env == nullptr) return;
  const WorkScope work(worker_);
  current_ = loaded;
  unnamed_ = loaded && !named;
  RemoveAllBut(loaded);
}

void IndexKeeper::IndexRebuilt(const std::optional<IndexFileRecord>& file) {
  writer_ = nullptr;
  file_ = nullptr;
  phase_ = Phase::kIdle;
  awaited_ = false;
  current_ = file;
  current_changes_ = 0;
  unnamed_ = true;
  RemoveAllBut(current_);
  worker_->Post(this, &IndexKeeper::GoOn);
}

// --- when ---

bool IndexKeeper::Rebuilding() const {
  const ReaderLock lock(&keyspace_->lock);
  return keyspace_->rebuilding;
}

uint64_t IndexKeeper::Changes() const {
  const ReaderLock lock(&keyspace_->lock);
  return keyspace_->index.changes() - current_changes_;
}

bool IndexKeeper::IsOverdue() const {
  return IsWorthIt(kOverdue) ||
         Changes() > options_.resident_bytes / kChangeBytes;
}

bool IndexKeeper::IsWorthIt(uint64_t times) const {
  const uint64_t changes = Changes();
  if (changes / times < options_.changes) return false;
  const ReaderLock lock(&keyspace_->lock);
  return changes / times >= keyspace_->index.size() / kShare;
}

void IndexKeeper::PostStep(Duration delay) {
  const Time at = worker_->loop()->Now() + delay;
  if (posted_for_ && *posted_for_ <= at) return;
  posted_for_ = at;
  worker_->Post(this, &IndexKeeper::Step, delay);
}

void IndexKeeper::GoOn() {
  if (options_.env == nullptr || !flusher_->broken().ok()) return;
  // Not at the open, whose caller may still refuse the database.
  if (unnamed_) unnamed_ = !WriteMeta(current_).ok();
  if (phase_ == Phase::kWait) return PostStep(kPause);
  if (phase_ != Phase::kIdle || !IsWorthIt()) return;
  const Time next = IsOverdue() ? pause_end_ : std::max(pause_end_, rest_end_);
  PostStep(std::max(next - worker_->loop()->Now(), kPause));
}

bool IndexKeeper::MayCompact(Revision at) {
  const bool writes = phase_ == Phase::kPack || phase_ == Phase::kWait;
  awaited_ = current_ && current_->revision < at;
  if (!awaited_ && !writes) return true;
  TakeStep();
  return false;
}

void IndexKeeper::Step() {
  // A timer that an earlier one has replaced would cut every pause short.
  if (!posted_for_ || worker_->loop()->Now() < *posted_for_) return;
  posted_for_.reset();
  TakeStep();
}

void IndexKeeper::TakeStep() {
  if (!flusher_->broken().ok() || Rebuilding()) return;
  if (phase_ == Phase::kAdopt) return Adopt();
  if (phase_ == Phase::kIdle) {
    if (!awaited_ && !IsWorthIt()) return;
    if (compactor_->busy()) return PostStep(kRetry);
  }
  Status status;
  if (phase_ == Phase::kIdle) status = Begin();
  if (status.ok() && phase_ == Phase::kPack) status = Pack();
  if (status.ok() && phase_ == Phase::kWait &&
      flusher_->HasFlushed(sequence_)) {
    status = Record();
  }
  if (Rebuilding()) return;  // IndexRebuilt() follows
  if (!status.ok()) return GiveUp(status);
  // In kWait, GoOn() posts the next step after the flush.
  if (phase_ != Phase::kWait) PostStep(kPause);
}

void IndexKeeper::Close() {
  if (options_.env == nullptr || !options_.write_on_close) return;
  if (!flusher_->broken().ok() || Rebuilding() || compactor_->busy()) return;
  const uint64_t changes = Changes();
  if (changes < options_.changes / kCloseShare) return;
  {
    const ReaderLock lock(&keyspace_->lock);
    if (changes < keyspace_->index.size() / kShare) return;
  }
  awaited_ = false;
  Status status = Begin();  // replaces a file that is being written
  while (status.ok() && phase_ == Phase::kPack && !Rebuilding()) {
    status = Pack();
  }
  if (status.ok() && phase_ == Phase::kWait) status = Record();
  if (!status.ok()) return GiveUp(status);
  RemoveAllBut(current_);
}

// --- a file ---

Status IndexKeeper::Begin() {
  RETURN_IF_ERROR(options_.env->MakeDirs(options_.directory));
  began_ = worker_->loop()->Now();
  const auto wall = static_cast<uint64_t>(worker_->loop()->WallNow());
  const uint64_t before = current_ ? current_->id : options_.owner;
  coming_ = {.id = Random(wall ^ before).Next(),
             .revision = keyspace_->revision()};
  coming_changes_ = current_changes_ + Changes();
  resume_.clear();
  ASSIGN_OR_RETURN(writer_,
                   IndexFileWriter::Create(options_.env, PathOf(coming_),
                                           coming_.id, coming_.revision));
  phase_ = Phase::kPack;
  return Status::Ok();
}

Status IndexKeeper::Pack() {
  StatusOr<bool> end = false;
  const size_t piece = options_.piece_bytes;
  while (end.ok() && !*end && writer_->pending_bytes() < piece) {
    const ReaderLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return Status::Ok();
    end = keyspace_->index.PackStep(std::min(piece, kPackBytes), &resume_,
                                    writer_.get());
  }
  if (!end.ok()) {
    keyspace_->damage->NoteIndexDamage();
    return end.status();
  }
  RETURN_IF_ERROR(writer_->Flush());
  if (!*end) return Status::Ok();
  AddNotes(compactor_->orphans(), *leases_, writer_.get());
  RETURN_IF_ERROR(writer_->Finish());
  writer_ = nullptr;
  RETURN_IF_ERROR(options_.env->SyncDir(options_.directory));
  sequence_ = flusher_->newest_sequence();
  phase_ = Phase::kWait;
  return Status::Ok();
}

Status IndexKeeper::Record() {
  RETURN_IF_ERROR(WriteMeta(coming_));
  current_ = coming_;
  current_changes_ = coming_changes_;
  awaited_ = false;
  ASSIGN_OR_RETURN(file_, IndexFile::OpenOwn(options_.env, PathOf(coming_)));
  const Duration took = worker_->loop()->Now() - began_;
  pause_end_ = worker_->loop()->Now() + options_.pause;
  rest_end_ = worker_->loop()->Now() + took * options_.rest;
  logger_->Debug(
      "wrote the key index to a file",
      {{"revision", coming_.revision.value()},
       {"bytes", file_->bytes()},
       {"ms", std::chrono::round<std::chrono::milliseconds>(took).count()}});
  resume_.clear();
  phase_ = Phase::kAdopt;
  return Status::Ok();
}

// Runs between entries, so that it never delays one that has begun.
void IndexKeeper::Adopt() {
  std::vector<std::shared_ptr<const IndexFile>> released;
  StatusOr<bool> end = false;
  Duration took = {};  // for which writes have waited, not this for them
  flusher_->BetweenEntries([&]() REQUIRES(kWork) {
    const WriterLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return;
    const Time began = worker_->loop()->Now();
    end = keyspace_->index.AdoptStep(file_, kAdoptLeaves, &resume_, &released);
    took = worker_->loop()->Now() - began;
  });
  if (!end.ok()) {
    keyspace_->damage->NoteIndexDamage();
    return;
  }
  if (!*end) return PostStep(std::max(kAdoptPause, kAdoptRest * took));
  released.clear();  // what is mapped cannot be freed in pieces
  RemoveAllBut(current_);
  file_ = nullptr;
  phase_ = Phase::kIdle;
  GoOn();
}

void IndexKeeper::GiveUp(const Status& why) {
  logger_->Warn("cannot write the key index to a file; will try again",
                {{"error", why}});
  writer_ = nullptr;
  phase_ = Phase::kIdle;
  if (awaited_) Drop();
  RemoveAllBut(current_);
  pause_end_ = worker_->loop()->Now() + options_.pause;
}

void IndexKeeper::Drop() {
  if (!WriteMeta(std::nullopt).ok()) return;  // the compactor asks again
  current_.reset();
  current_changes_ = 0;
  awaited_ = false;
}

Status IndexKeeper::WriteMeta(const std::optional<IndexFileRecord>& record) {
  Batch batch;
  if (record) {
    batch.Put(Table::kMeta, meta::kIndexFile, record->Encode());
  } else {
    batch.Erase(Table::kMeta, meta::kIndexFile);
  }
  Status status = backend_->Write(batch);
  if (status.ok()) status = backend_->Sync();
  if (!status.ok()) flusher_->Survives(status);
  return status;
}

// --- files ---

std::string IndexKeeper::PathOf(const IndexFileRecord& record) const {
  return JoinPath(options_.directory, record.FileName());
}

// A file that cannot be removed now is left to a later call.
void IndexKeeper::RemoveAllBut(const std::optional<IndexFileRecord>& kept) {
  const auto names = options_.env->List(options_.directory);
  if (!names.ok()) return;  // there are none
  for (const std::string& name : *names) {
    if (kept && name == kept->FileName()) continue;
    const std::string path = JoinPath(options_.directory, name);
    auto file = options_.env->Open(path, OpenMode::kReadWrite);
    if (options_.env->Remove(path).ok() && file.ok())
      reclaimer_.Add(*std::move(file));
  }
}

}  // namespace strata::engine
