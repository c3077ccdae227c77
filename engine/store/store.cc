#include "engine/store/store.h"

#include <algorithm>

#include "engine/errors.h"
#include "engine/history/table.h"
#include "engine/meta.h"
#include "engine/read/hash.h"
#include "engine/read/key_copy.h"
#include "engine/read/range.h"
#include "engine/read/read_changes.h"
#include "engine/store/backend_image.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/restore.h"
#include "engine/store/store_impl.h"
#include "engine/store/transaction.h"

namespace strata::engine {
namespace {

// etcd's histogram buckets.
constexpr auto kHashBounds = DoublingBounds<15>(0.01);
constexpr auto kSnapshotBounds = DoublingBounds<17>(0.01);

}  // namespace

StatusOr<std::unique_ptr<Store>> Store::Open(std::unique_ptr<Backend> backend,
                                             const StoreOptions& options,
                                             Logger* logger) {
  return OpenStore(std::move(backend), options, {}, logger);
}

StatusOr<std::unique_ptr<Store>> OpenStore(std::unique_ptr<Backend> backend,
                                           const StoreOptions& options,
                                           const WorkOptions& work,
                                           Logger* logger) {
  auto store =
      std::make_unique<StoreImpl>(std::move(backend), options, logger, work);
  RETURN_IF_ERROR(store->Restore(options, logger));
  return store;
}

std::shared_ptr<IndexFileOpener> Store::BeginOpen(
    const View& view, Env* env, const std::string& index_directory,
    Loop* /*helper*/) {
  auto opener = std::make_shared<IndexFileOpener>(view, env, index_directory);
  return opener->manifest().files.empty() ? nullptr : opener;
}

Status Store::Visit(std::string_view key, Revision revision,
                    const std::function<void(const KeyValue&)>& visit) const {
  ASSIGN_OR_RETURN(const RangeResult result,
                   Range({.range = {.key = key}, .revision = revision}));
  if (result.kvs.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(result.kvs.front()));
  visit(kv);
  return Status::Ok();
}

StatusOr<KeyCopy> Store::CopyKey(std::string_view key,
                                 Revision revision) const {
  KeyCopy copy;
  RETURN_IF_ERROR(Visit(key, revision,
                        [&](const KeyValue& kv) { copy = KeyCopy::Of(kv); }));
  return copy;
}

StoreImpl::StoreImpl(std::unique_ptr<Backend> backend,
                     const StoreOptions& options, Logger* logger,
                     const WorkOptions& work)
    : backend_(std::move(backend)),
      level_(options.level),
      hashes_compactions_(work.hashes_compactions &&
                          level_.CompactionsLeaveHashes()),
      works_on_close_(options.index_file.write_on_close),
      worker_(options.flusher),
      state_(
          &worker_, backend_.get(), options,
          [this]() REQUIRES(kWork) {
            shrinker_.WatchReaders();
            kept_.Wake();
            compactor_.Resume();
            index_keeper_.Wake();
          },
          [this]() REQUIRES(kWork) {
            compactor_.IndexRebuilt();
            index_keeper_.IndexRebuilt();
          },
          logger),
      pacer_(options.flusher, backend_.get(), state_.keyspace()),
      shrinker_(&worker_, backend_.get(), state_.flusher(), options.shrink,
                logger),
      compactor_(
          &worker_, backend_.get(), state_.keyspace(), state_.flusher(),
          &shrinker_, &pacer_,
          [this](Revision at)
              REQUIRES(kWork) { return index_keeper_.MayCompact(at); },
          [this]() REQUIRES(kWork) {
            index_keeper_.Wake();
            kept_.CountHeld();
          },
          options, logger),
      kept_(
          &worker_, backend_.get(), &state_, work, options.kept_rewrite_bytes,
          [this]() REQUIRES(kWork) { compactor_.Resume(); }, logger),
      scrub_(&worker_, backend_.get(), options.scrub, logger,
             [this](const Status& fault) { damage()->ReportBackend(fault); }),
      conversion_(&worker_, backend_.get(), state_.flusher(), &shrinker_,
                  logger),
      index_keeper_(&worker_, backend_.get(), state_.keyspace(),
                    state_.flusher(), &pacer_, options.index_file, logger),
      eraser_(&worker_, state_.keyspace(), state_.flusher(), &index_keeper_,
              options.index_file),
      hash_(kHashBounds),
      hash_revision_(kHashBounds),
      snapshot_(kSnapshotBounds) {
  CHECK(options.flusher != nullptr);
  CacheBudget* budget = options.cache_budget;
  if (budget == nullptr && options.cache_bytes > 0) {
    keyspace().cache.set_limit(options.cache_bytes);
    budget = &state_.keyspace()->own_budget.emplace(options.cache_bytes);
  }
  if (budget != nullptr) {
    keyspace().places.ShareBudget(budget);
    keyspace().cache.ShareBudget(budget);
    keyspace().history_blocks.ShareBudget(budget);
  }
  if (work.yields_disk) return;
  compactor_.StopYielding();
  index_keeper_.StopYielding();
}

StoreImpl::~StoreImpl() { worker_.Stop(); }

Status StoreImpl::Restore(const StoreOptions& options, Logger* logger) {
  ASSIGN_OR_RETURN(std::shared_ptr<const View> view, backend_->NewView());
  ASSIGN_OR_RETURN(Restored restored,
                   state_.Open(std::move(view), options, logger));
  index_keeper_.Open(std::move(restored.index_files), restored.read_bytes);
  RETURN_IF_ERROR(kept_.Open(restored));
  RETURN_IF_ERROR(compactor_.Open(restored.finished_compaction,
                                  restored.scheduled_compaction));
  scrub_.Start();
  conversion_.Start();
  return Status::Ok();
}

// --- reads ---

StatusOr<RangeResult> StoreImpl::Range(const RangeRequest& request) const {
  keyspace().CountRanges(1);
  return ReadRange(keyspace(), request, std::nullopt);
}

StatusOr<KeyCopy> StoreImpl::CopyKey(std::string_view key,
                                     Revision revision) const {
  keyspace().CountRanges(1);
  return ReadKeyCopy(keyspace(), key, revision);
}

std::shared_ptr<PinnedReader> StoreImpl::Pin() const {
  return std::make_shared<PinnedReader>(keyspace(), state_.deadlines());
}

StatusOr<ChangeList> StoreImpl::ReadChanges(
    const ChangeRequest& request) const {
  return damage()->Run(
      [&] { return strata::engine::ReadChanges(keyspace(), request); });
}

StatusOr<std::optional<std::string>> StoreImpl::ReadBefore(std::string_view key,
                                                           Revision revision,
                                                           bool held) const {
  return damage()->Run([&] {
    return strata::engine::ReadBefore(keyspace(), key, revision, held);
  });
}

StatusOr<std::optional<Timestamp>> StoreImpl::ReadDeadline(
    std::string_view key, Revision revision) const {
  if (revision <= Revision()) revision = this->revision();
  if (revision > this->revision()) return errors::FutureRevision();
  ASSIGN_OR_RETURN(const auto deadline, damage()->Run([&] {
    return state_.deadlines()->Find(key, revision);
  }));
  // Afterwards, because a compaction may have removed the deadline meanwhile.
  if (revision < compact_revision()) return errors::Compacted();
  return std::optional<Timestamp>(deadline);
}

std::vector<KeyChange> StoreImpl::KeyChanges(std::string_view key, Revision at,
                                             size_t max) const {
  auto changes =
      damage()->Run([&] { return ReadKeyChanges(keyspace(), key, at, max); });
  return changes.ok() ? *std::move(changes) : std::vector<KeyChange>();
}

StatusOr<HashKvResult> StoreImpl::HashKv(Revision revision) const {
  const Time began = worker_.loop()->Now();
  StatusOr<HashKvResult> result =
      damage()->Run([&] { return HashUpTo(keyspace(), revision); });
  hash_revision_.AddSeconds(worker_.loop()->Now() - began);
  return result;
}

std::vector<HashKvResult> StoreImpl::CompactionHashes() const {
  return strata::engine::CompactionHashes(keyspace());
}

StatusOr<HashResult> StoreImpl::Hash() {
  const Time began = worker_.loop()->Now();
  ASSIGN_OR_RETURN(const std::shared_ptr<const View> view,
                   state_.flusher()->FlushedView());
  ASSIGN_OR_RETURN(const uint32_t hash,
                   damage()->Run([&] { return HashTables(*view, level_); }));
  hash_.AddSeconds(worker_.loop()->Now() - began);
  return HashResult{hash, revision().value()};
}

BackendSizes StoreImpl::Sizes() const {
  // Read twice, because a concurrent commit may raise or lower both sizes.
  const uint64_t kept = kept_.page_bytes();
  BackendSizes sizes = backend_->Sizes();
  sizes.kept_bytes = std::min(std::max(kept, kept_.page_bytes()),
                              sizes.in_use_bytes - sizes.pending_bytes);
  return sizes;
}

Revision StoreImpl::retained_revision() const {
  const Keyspace& space = keyspace();
  const ReaderLock lock(&space.lock);
  const bool holds =
      space.kept_plan.get() != nullptr && space.kept_plan->policy.holds();
  return holds ? space.kept_plan->policy.held.revision : space.compacted;
}

StoreStats StoreImpl::stats() const {
  StoreStats stats;
  stats.txns = txns_.load(std::memory_order_relaxed);
  state_.Count(&stats);
  compactor_.Count(&stats);
  shrinker_.Count(&stats);
  stats.index_rebuilds = damage()->rebuilds();
  stats.hash = hash_.Read();
  stats.hash_revision = hash_revision_.Read();
  stats.snapshot = snapshot_.Read();
  return stats;
}

StatusOr<std::optional<std::string>> StoreImpl::Get(
    Table table, std::string_view key) const {
  CHECK(table != Table::kKey);
  return damage()->Run(
      [&] { return keyspace().CurrentState()->Record(table, key); });
}

StatusOr<std::vector<std::pair<std::string, std::string>>> StoreImpl::List(
    Table table) const {
  CHECK(table != Table::kKey);
  return damage()->Run(
      [&] { return keyspace().CurrentState()->Records(table); });
}

// --- changes ---

void StoreImpl::Prefetch(std::span<const std::string_view> keys) {
  if (keys.size() < 2) return;
  state_.Prefetch(keys, /*from_disk=*/true);
  state_.Prefetch(keys, /*from_disk=*/false);
}

StatusOr<TxnResult> StoreImpl::Txn(const TxnRequest& request) {
  StatusOr<TxnResult> result = Transaction(request, &state_).Run();
  if (!result.ok()) return state_.Fail(result.status());
  if (result->responses.size() > 1) Bump(&txns_);
  return result;
}

StatusOr<OpsResult> StoreImpl::Write(std::string_view ops) {
  size_t count = 0;
  StatusOr<OpsResult> result = state_.WriteOps(ops, &count);
  if (result.ok() && count > 1) Bump(&txns_);
  return result;
}

Status StoreImpl::Compact(Revision revision, std::function<void()> done) {
  const bool released = revision <= this->revision() && kept_.Release(revision);
  if (!released || revision > compact_revision())
    return StartCompaction(revision, std::move(done));
  if (done != nullptr) compactor_.AfterAll(done);
  return Status::Ok();
}

Status StoreImpl::ChangeKept(const keep::KeepChange& change, Revision purge_at,
                             const std::function<void()>& done) {
  if (change.kind != keep::KeepChange::Kind::kPurge && purge_at == Revision())
    return kept_.Apply(change, compact_revision());
  if (purge_at > revision()) return errors::FutureRevision();
  RETURN_IF_ERROR(kept_.Apply(change, std::max(purge_at, compact_revision())));
  if (purge_at > compact_revision()) return StartCompaction(purge_at, done);
  if (done != nullptr) compactor_.AfterAll(done);
  return Status::Ok();
}

Status StoreImpl::StartCompaction(Revision revision,
                                  std::function<void()> done) {
  ASSIGN_OR_RETURN(const Revision previous, state_.SetCompacted(revision));
  if (const std::string counts = EncodeRowCounts(keyspace()); !counts.empty()) {
    state_.PutRecord(Table::kMeta, meta::kRowCounts, counts);
  }
  std::optional<CompactionHash> hash;
  if (hashes_compactions_) hash.emplace(previous, revision);
  compactor_.Start(revision, state_.sequence(), std::move(done), hash);
  return Status::Ok();
}

void StoreImpl::Check() const {
  const Keyspace& keyspace = this->keyspace();
  const ReaderLock lock(&keyspace.lock);
  keyspace.index.Check();
  CHECK_LE(keyspace.compacted, revision());
  CHECK_LE(keyspace.index.newest(), revision());
}

// --- the backend ---

Status StoreImpl::WriteSnapshot(const Backend::Sink& sink) {
  const Time began = worker_.loop()->Now();
  ASSIGN_OR_RETURN(const std::shared_ptr<const View> view,
                   state_.flusher()->FlushedView());
  RETURN_IF_ERROR(WriteImageOf(backend_.get(), *view, damage(), sink));
  snapshot_.AddSeconds(worker_.loop()->Now() - began);
  return Status::Ok();
}

StatusOr<std::shared_ptr<const StoreImage>> StoreImpl::Image() const {
  return BackendImage::Make(backend_.get(), keyspace().CurrentState()->view,
                            damage());
}

// The index files are rewritten for a changed size limit of copied values
// (ConvertIndex) only after the shrink, which may free the space for that.
void StoreImpl::Shrink(ShrinkWatch progress, ShrinkDone done) {
  const ShrinkDone convert =
      [this, done = std::move(done)](const StatusOr<ShrinkProgress>& shrunk) {
        if (!shrunk.ok()) return done(shrunk);
        eraser_.ConvertIndex([done, shrunk](const Status& status) {
          done(status.ok() ? shrunk : status);
        });
      };
  kept_.Tidy(/*drains=*/true, [this, progress = std::move(progress), convert] {
    shrinker_.Shrink(progress, convert);
  });
}

Status StoreImpl::Close() {
  CHECK(!state_.in_entry()) << "Close in the middle of an entry";
  index_keeper_.StopMerging();
  Status status;
  {
    const WorkScope work(&worker_);
    status = state_.flusher()->FlushAll();
    if (status.ok() && works_on_close_) kept_.Close();
    if (status.ok() && works_on_close_ && !compactor_.idle()) {
      index_keeper_.CatchUp();
      compactor_.Close();
    }
    if (status.ok()) index_keeper_.Close();
    worker_.StopAfter();
    state_.flusher()->Close(status);
    kept_.EndRequests();
    shrinker_.Close();
    eraser_.Close();
  }
  // The caller destroys what on_fatal and the other callbacks use.
  worker_.AwaitCallbacks();
  return status;
}

void StoreImpl::Abandon() {
  CHECK(!state_.in_entry()) << "Abandon in the middle of an entry";
  state_.damage()->Abandon();
  const WorkScope work(&worker_);
  worker_.StopAfter();
  state_.flusher()->Close(UnavailableError("the store was replaced"));
  kept_.EndRequests();
  shrinker_.Close();
  eraser_.Close();
}

}  // namespace strata::engine
