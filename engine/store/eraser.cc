#include "engine/store/eraser.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "engine/convertible.h"
#include "engine/history/state/kept_state.h"
#include "engine/index/run_format.h"
#include "engine/key_value.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

constexpr Duration kPurgePoll = std::chrono::milliseconds(10);
// How long a reader, or a file that is not removed, may hold up a request.
constexpr Duration kPurgePatience = std::chrono::seconds(30);
// A compaction retries without end on a full disk.
constexpr Duration kCompactionPatience = std::chrono::minutes(10);
// The keeper abandons a merge after an error, or if the index is rebuilt.
constexpr int kMaxPurgeMerges = 3;

// Prepares a merge that drops what the compaction at `finished` has erased, and
// returns how many layers it needs. Unset while a revision is in progress.
std::optional<size_t> FreezeCompacted(Revision finished, Revision complete,
                                      KeyIndex* index) {
  if (index->is_split()) return std::nullopt;
  // After a crash the manifest may be behind the key table.
  index->MarkSwept(finished, 0);
  const auto is_old = [finished](const Layer& layer) {
    return layer.summary().first <= finished;
  };
  size_t count = index->frozen().size();
  if (count > 0 && is_old(index->delta())) {
    index->Freeze(complete);
    if (is_old(index->delta())) return std::nullopt;
    ++count;
  }
  while (count > 0 && !is_old(*index->frozen()[count - 1])) --count;
  return count;
}

}  // namespace

Eraser::Eraser(Worker* worker, Keyspace* keyspace, MemtableFlusher* flusher,
               IndexKeeper* keeper, const IndexFileOptions& files)
    : worker_(worker),
      keyspace_(keyspace),
      flusher_(flusher),
      keeper_(keeper),
      env_(files.env),
      directory_(files.directory),
      converts_(files.converts) {}

void Eraser::AfterCompactions(const Done& done) {
  const KeptState kept(*keyspace_);
  Add({.done = done,
       .compaction = kept.compacted(),
       .sweep = kept.policy().last_id});
}

void Eraser::PurgeIndex(const Done& done) { Add({.done = done}); }

void Eraser::ConvertIndex(const Done& done) {
  if (!converts_) return done(Status::Ok());
  Add({.done = done, .only_converts = true});
}

void Eraser::Add(Request request) {
  request.began = request.moved_at = worker_->loop()->Now();
  const MutexLock lock(&mutex_);
  if (closed_) {
    return worker_->loop()->Post([done = std::move(request.done)] {
      done(UnavailableError("the store is closed"));
    });
  }
  added_.push_back(std::move(request));
  Post(Duration::zero());
}

void Eraser::Post(Duration delay) {
  if (!std::exchange(posted_, true)) worker_->Post(this, &Eraser::Step, delay);
}

void Eraser::Close() {
  const MutexLock lock(&mutex_);
  closed_ = true;
  running_.splice(running_.end(), added_);
  for (Request& request : std::exchange(running_, {})) {
    worker_->CallAfter([done = std::move(request.done)] {
      done(UnavailableError("the store is closed"));
    });
  }
}

void Eraser::Step() {
  {
    const MutexLock lock(&mutex_);
    posted_ = false;
    running_.splice(running_.end(), added_);
  }
  const Status broken = flusher_->broken();
  bool index_is_busy = false;  // a second merge would abandon the first
  for (auto request = running_.begin(); request != running_.end();) {
    Outcome outcome;
    if (!broken.ok()) {
      outcome = broken;
    } else if (const std::optional<Revision> at = request->compaction) {
      outcome = PollCompaction(*at, &*request);
    } else if (!std::exchange(index_is_busy, true)) {
      outcome = PollIndex(&*request);
    }
    if (!outcome) {
      ++request;
      continue;
    }
    worker_->CallAfter(
        [done = std::move(request->done), status = *outcome] { done(status); });
    request = running_.erase(request);
  }
  const MutexLock lock(&mutex_);
  if (!running_.empty()) Post(kPurgePoll);
}

StatusOr<Revision> Eraser::FinishedCompaction() const {
  ASSIGN_OR_RETURN(
      const auto record,
      keyspace_->CurrentState()->Record(Table::kMeta, meta::kFinishedCompact));
  ChangeId id;
  bool tombstone = false;
  return record && ParseRevisionKey(*record, &id, &tombstone) ? id.main
                                                              : Revision();
}

Eraser::Outcome Eraser::PollCompaction(Revision at, Request* request) const {
  const StatusOr<Revision> finished = FinishedCompaction();
  if (!finished.ok()) return finished.status();
  if (*finished >= at) {
    const KeptState kept(*keyspace_);
    if (kept.sweeps().empty() || kept.sweeps().front().id > request->sweep)
      return Status::Ok();
  }
  const Time now = worker_->loop()->Now();
  // A later compaction may have replaced the one at `at`.
  if (*finished >= at ||
      keyspace_->pins.MayCompact(keyspace_->compact_revision())) {
    request->moved_at = now;
  }
  const std::string compaction = Format("the compaction at revision {}", at);
  if (now - request->moved_at >= kPurgePatience) {
    return Status(Code::kAborted, Format("an older view, iterator or read has "
                                         "held back {} for more than 30 s",
                                         compaction));
  }
  if (now - request->began < kCompactionPatience) return std::nullopt;
  return UnavailableError(Format(
      "{} has not finished within 10 minutes; it continues, so try again later",
      compaction));
}

Eraser::Outcome Eraser::PollIndex(Request* request) {
  if (env_ == nullptr) return Status::Ok();
  if (request->only_converts && request->phase == Request::Phase::kBegin &&
      !keeper_->WouldConvert()) {
    return Status::Ok();
  }
  const Time now = worker_->loop()->Now();
  if (request->phase != Request::Phase::kRemove) {
    request->moved_at = now;
    Status status = request->phase == Request::Phase::kBegin
                        ? BeginMerge(request)
                        : CheckMerge(request);
    return status.ok() ? Outcome() : std::move(status);
  }
  std::erase_if(request->stale, [this](const std::string& path) {
    return !env_->Exists(path);
  });
  if (request->stale.empty()) {
    return env_->Exists(directory_) ? env_->SyncDir(directory_) : Status::Ok();
  }
  keeper_->Wake();
  if (now - request->moved_at < kPurgePatience) return std::nullopt;
  return UnavailableError(Format("cannot remove {}", request->stale.front()));
}

Status Eraser::BeginMerge(Request* request) {
  ASSIGN_OR_RETURN(const Revision finished, FinishedCompaction());
  std::optional<size_t> count;
  std::vector<uint64_t> newer;
  {
    const WriterLock lock(&keyspace_->lock);
    if (keyspace_->rebuilding) return Status::Ok();
    count = FreezeCompacted(finished, keyspace_->revision(), &keyspace_->index);
    if (!count) return Status::Ok();
    if (request->only_converts) count = keyspace_->index.frozen().size();
    newer = FileIds(keyspace_->index.frozen().subspan(*count));
  }
  request->stale.clear();
  if (finished > Revision() && env_->Exists(directory_)) {
    ASSIGN_OR_RETURN(const auto names, env_->List(directory_));
    for (const std::string& name : names) {
      if (std::ranges::count(newer, name, run_format::FileName) > 0 ||
          name.ends_with(kDictionarySuffix))
        continue;
      request->stale.push_back(JoinPath(directory_, name));
    }
  }
  request->phase = Request::Phase::kRemove;
  if (*count == 0 && request->stale.empty()) return Status::Ok();
  // Also with nothing to merge: a running merge's output is among the stale.
  ASSIGN_OR_RETURN(request->output, keeper_->MergeOldest(*count));
  if (*count > 0) request->phase = Request::Phase::kMerge;
  return Status::Ok();
}

Status Eraser::CheckMerge(Request* request) {
  if (keeper_->IsWriting(request->output)) return Status::Ok();
  const ReaderLock lock(&keyspace_->lock);
  const LayerSpan layers = keyspace_->index.frozen();
  const bool merged =
      !layers.empty() && layers.front()->file_id() == request->output;
  request->phase = merged ? Request::Phase::kRemove : Request::Phase::kBegin;
  if (merged || ++request->merges < kMaxPurgeMerges) return Status::Ok();
  return UnavailableError(
      Format("cannot rewrite the key index in {}; make sure that the disk has "
             "space for a copy",
             directory_));
}

}  // namespace strata::engine
