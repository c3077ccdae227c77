#include "extras/archive/restore/replayer.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>
#include <utility>
#include <variant>

#include "base/format.h"
#include "base/host/reply.h"
#include "base/memory.h"
#include "engine/backends/btree_backend.h"
#include "engine/history/keep_requests.h"
#include "engine/history/state/kept_state.h"
#include "engine/history/table.h"
#include "engine/key_value.h"
#include "engine/store/change_reader.h"
#include "engine/store/pinned_reader.h"
#include "extras/archive/format/base.h"
#include "node/auth/password.h"
#include "node/auth/simple_tokens.h"
#include "node/directory/stored_cluster.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/applier.h"
#include "node/state/command.h"

namespace strata::archive {
namespace {

// The replay waits while the flusher is further behind than this.
constexpr uint64_t kMaxUnflushedBytes = 32 << 20;
constexpr size_t kMaxCompactions = 8;
constexpr size_t kKeptHashes = 1024;

StatusOr<Level> LevelOf(const ApplySettings& settings,
                        const std::string& cluster_version) {
  if (!settings.level.empty()) return Level::Parse(settings.level);
  if (cluster_version.empty() || cluster_version == node::kLeastVersion) {
    return Level::V3_5();
  }
  return Level::OfClusterVersion(cluster_version);
}

// Whether a branch reads a revision before `compacted`, which makes it fail.
bool ReadsBefore(const etcdserverpb::TxnRequest& txn, Revision compacted) {
  const auto reads = [compacted](const etcdserverpb::RequestOp& op) {
    if (op.has_request_txn()) return ReadsBefore(op.request_txn(), compacted);
    const Revision revision(op.request_range().revision());
    return revision > Revision() && revision < compacted;
  };
  return std::ranges::any_of(txn.success(), reads) ||
         std::ranges::any_of(txn.failure(), reads);
}

}  // namespace

// The parts of a member that entries change. The lessor is never promoted, so
// it expires nothing.
struct Replayer::Machine {
  Machine(Replayer* owner, const snapshot::Membership& membership,
          const raft::ConfState& conf_state)
      : cluster(membership, conf_state, /*max_learners=*/SIZE_MAX),
        lessor(owner->flusher_.get(), /*revoke=*/nullptr,
               /*checkpoint=*/nullptr,
               owner->manifest_.settings.min_lease_ttl_seconds),
        tokens(owner->level_, Duration::zero(), owner->flusher_.get(),
               /*secrets=*/nullptr),
        auth(owner->level_, node::kDefaultBcryptCost, &tokens, Logger::Null()),
        applier({.store = owner->store_.get(),
                 .cluster = &cluster,
                 .alarms = &alarms,
                 .lessor = &lessor,
                 .auth = &auth,
                 .counters = &counters,
                 .persist_lease_checkpoints =
                     owner->manifest_.settings.persist_lease_checkpoints},
                [owner](Revision revision) { owner->Compacted(revision); }) {}

  node::Cluster cluster;
  node::Alarms alarms;
  node::Lessor lessor;
  node::SimpleTokens tokens;
  node::AuthStore auth;
  node::NodeCounters counters;
  node::Applier applier;
};

Replayer::Replayer(const Archive& archive, const Manifest& manifest,
                   const std::string& directory, const ReplayOptions& options)
    : timeline_url_(archive.UrlOf(TimelineFolder(manifest.name.timeline))),
      manifest_(manifest),
      database_(JoinPath(directory, "db")),
      options_(options),
      position_(manifest.name.position),
      term_(manifest.term),
      outlines_(engine::Store::kPrefetchKeys),
      flusher_(NewThreadedLoop("flusher")) {}

// The flusher's callbacks use the store and the machine.
Replayer::~Replayer() {
  if (store_ != nullptr) store_->Close().IgnoreError();
}

StatusOr<std::unique_ptr<Replayer>> Replayer::Open(
    const Archive& archive, const BaseName& base, const std::string& directory,
    const ReplayOptions& options) {
  ASSIGN_OR_RETURN(const Manifest manifest, archive.GetManifest(base));
  RETURN_IF_ERROR(options.env->RemoveAll(directory));
  RETURN_IF_ERROR(options.env->MakeDirs(directory));
  std::unique_ptr<Replayer> replayer(
      new Replayer(archive, manifest, directory, options));
  RETURN_IF_ERROR(DownloadBase(
      archive, manifest, options.env, replayer->database_,
      [&](uint64_t bytes) {
        return options.Report({"downloading the base", bytes, manifest.bytes});
      },
      options.compression));
  const std::string url = archive.UrlOf(base.ToString());
  RETURN_IF_ERROR(replayer->OpenStore(directory).WithContext(
      Format("cannot open the snapshot of {}", url)));
  const engine::Store& store = *replayer->store_;
  if (store.applied() != base.position.index ||
      (base.position.revision != Revision() &&
       store.revision() != base.position.revision)) {
    return DataLossError(
        Format("{} is foreign: its snapshot is at revision {}, entry {}", url,
               store.revision(), store.applied()));
  }
  replayer->position_.revision = store.revision();
  return replayer;
}

Status Replayer::OpenStore(const std::string& directory) {
  ASSIGN_OR_RETURN(
      std::unique_ptr<engine::Backend> backend,
      engine::OpenBtreeBackend(options_.env, database_, kScratchBtree,
                               Logger::Null(), options_.compression));
  snapshot::Membership membership;
  raft::ConfState conf_state;
  {
    ASSIGN_OR_RETURN(const auto view, backend->NewView());
    ASSIGN_OR_RETURN(membership, node::StoredMembership(*view));
    ASSIGN_OR_RETURN(conf_state, node::StoredConfState(*view, membership));
    ASSIGN_OR_RETURN(const auto plan, engine::keep::ReadPlan(*view));
    has_purged_ = plan && std::ranges::count(plan->sweeps,
                                             engine::keep::Sweep::Kind::kPurge,
                                             &engine::keep::Sweep::kind) > 0;
  }
  ASSIGN_OR_RETURN(level_,
                   LevelOf(manifest_.settings, membership.cluster_version));
  const std::unique_ptr<Loop> helper = NewThreadedLoop("helper");
  // No client waits, so the steps of background work may be long.
  engine::StoreOptions store{.level = level_,
                             .compaction_batch = 20'000,
                             .flusher = flusher_.get(),
                             .helper = helper.get()};
  store.shrink.free_fraction = 1;
  store.after_flush = store.on_fatal = std::bind_front(&Replayer::Note, this);
  const uint64_t resident = options_.resident_bytes != 0
                                ? options_.resident_bytes
                                : AvailableMemoryBytes() / 4;
  if (resident != 0 && manifest_.bytes > resident) {
    store.index_file = {.env = options_.env,
                        .directory = JoinPath(directory, "index"),
                        .pause = Duration::zero(),
                        .resident_bytes = resident};
  }
  ASSIGN_OR_RETURN(
      store_, engine::Store::Open(std::move(backend), store, Logger::Null()));
  machine_ = std::make_unique<Machine>(this, membership, conf_state);
  RETURN_IF_ERROR(machine_->cluster.Restore(*store_));
  RETURN_IF_ERROR(machine_->alarms.Restore(*store_));
  return machine_->auth.Restore(*store_);
}

Status Replayer::Apply(std::span<const ArchivedEntry> entries,
                       std::optional<Revision> until) {
  while (!entries.empty()) {
    const auto group =
        entries.first(std::min(entries.size(), outlines_.size()));
    RETURN_IF_ERROR(ApplyGroup(group, until));
    if (position_.index != group.back().entry.index) break;
    RETURN_IF_ERROR(WaitForFlusher(kMaxCompactions));
    entries = entries.subspan(group.size());
  }
  return Status::Ok();
}

// Decodes all entries first, so that the store can prefetch their keys.
Status Replayer::ApplyGroup(std::span<const ArchivedEntry> entries,
                            std::optional<Revision> until) {
  std::vector<std::string_view> keys;
  Status invalid;
  size_t valid = 0;
  for (; valid < entries.size(); ++valid) {
    const raft::Entry& entry = entries[valid].entry;
    node::Outline& outline = outlines_[valid];
    invalid = node::DecodeOutline(entry, &outline);
    if (invalid.ok())
      invalid = node::CheckCommand(outline.command, entry.index);
    if (!invalid.ok()) break;
    if (const auto* request = outline.request()) {
      node::AddWrittenKeys(*request, &keys);
    }
  }
  store_->Prefetch(keys);
  for (size_t i = 0; i < entries.size(); ++i) {
    if (until == position_.revision && until != entries[i].revision) break;
    const Status applied =
        i < valid ? ApplyOne(entries[i], outlines_[i]) : invalid;
    if (!applied.ok()) return Explain(entries[i].entry.index, applied);
  }
  return Status::Ok();
}

Status Replayer::ApplyOne(const ArchivedEntry& archived,
                          const node::Outline& outline) {
  const raft::Entry& entry = archived.entry;
  CHECK_EQ(entry.index, position_.index + 1);
  const auto* const request = outline.request();
  if (request == nullptr) {
    RETURN_IF_ERROR(machine_->applier.Replay(entry));
  } else if (options_.keep_history &&
             SkipsToKeepHistory(*request, archived.revision)) {
    store_->EndEntry(entry.index, entry.term);
  } else {
    // A request that was refused the first time is refused again.
    const auto result =
        machine_->applier.Apply(entry, outline, node::Waiter::kNone);
    RETURN_IF_ERROR(machine_->applier.damage());
    if (request->has_compaction() && result.ok()) {
      compactions_.emplace_back(request->compaction().revision());
      has_purged_ |= node::ChangesKept(*request);
    }
  }
  const Revision revision = store_->revision();
  if (archived.revision != Revision() && archived.revision != revision) {
    return DataLossError(
        Format("it leads to revision {}, but led to {} when it was archived",
               revision, archived.revision));
  }
  position_ = {entry.index, revision, archived.time};
  term_ = entry.term;
  return Status::Ok();
}

// A transaction may have failed because of a skipped compaction. Its recorded
// revision shows whether it had an effect; without one, the compaction must
// run.
bool Replayer::SkipsToKeepHistory(
    const etcdserverpb::InternalRaftRequest& request, Revision recorded) {
  if (request.has_compaction() && !node::ChangesKept(request)) {
    const Revision revision(request.compaction().revision());
    if (revision <= store_->revision()) {
      deferred_compaction_ = std::max(deferred_compaction_, revision);
    }
    return true;
  }
  if (ReadsBefore(request.txn(), deferred_compaction_)) {
    if (recorded != Revision()) return recorded == store_->revision();
    store_->Compact(deferred_compaction_, nullptr).IgnoreError();
  }
  return false;
}

Status Replayer::Explain(LogIndex index, const Status& status) const {
  return DataLossError(Format("cannot replay entry {} of {}: {}", index,
                              timeline_url_, status.message()));
}

void Replayer::Note(const Status& status) {
  const MutexLock lock(&mutex_);
  if (failure_.ok()) failure_ = status;
  changed_.NotifyAll();
}

void Replayer::Compacted(Revision revision) {
  const std::vector<engine::HashKvResult> recent = store_->CompactionHashes();
  const MutexLock lock(&mutex_);
  compacted_ = std::max(compacted_, revision);
  for (const engine::HashKvResult& hash : recent) {
    if (hash.hash_revision == revision) hashes_.push_back(hash);
  }
  if (hashes_.size() > kKeptHashes) hashes_.pop_front();
  changed_.NotifyAll();
}

Status Replayer::WaitForFlusher(size_t max_compactions) {
  for (;;) {
    const bool flushed = store_->memtable_bytes() <= kMaxUnflushedBytes;
    {
      const MutexLock lock(&mutex_);
      RETURN_IF_ERROR(failure_);
      while (!compactions_.empty() && compactions_.front() <= compacted_) {
        compactions_.pop_front();
      }
      if (flushed && compactions_.size() <= max_compactions) break;
      changed_.WaitFor(&mutex_, std::chrono::milliseconds(10));
    }
    RETURN_IF_ERROR(options_.Report({}));
  }
  return Status::Ok();
}

StatusOr<bool> Replayer::CheckHash(const HashCheckpoint& recorded) {
  RETURN_IF_ERROR(WaitForFlusher(0));
  const MutexLock lock(&mutex_);
  for (const engine::HashKvResult& own : hashes_) {
    if (own.hash_revision != recorded.revision ||
        own.compact_revision != recorded.compact_revision) {
      continue;
    }
    if (own.hash == recorded.hash) return true;
    return DataLossError(
        Format("the replay of {} has hash {} at the compaction of revision {}, "
               "but the cluster had {}",
               timeline_url_, own.hash, recorded.revision, recorded.hash));
  }
  return false;
}

Status Replayer::Compact(Revision revision) {
  Status status = store_->Compact(revision, nullptr);
  store_->EndEntry(position_.index, term_);
  return status;
}

// The revision gets the time of the one before it, so that every member which
// restores this point stores the same.
Status Replayer::WriteWithoutEntry(const TxnRequest& txn) {
  const int64_t micros = engine::KeptState(*store_->Pin()->keyspace())
                             .WithTime(store_->revision())
                             .micros;
  if (micros != engine::keep::kUnknownTime)
    store_->SetStamp({.micros = micros});
  RETURN_IF_ERROR(store_->Txn(txn).status());
  store_->EndEntry(position_.index, term_);
  return WaitForFlusher(SIZE_MAX);
}

Status Replayer::Delete(const std::vector<std::string>& keys) {
  TxnRequest txn;
  for (const std::string& key : keys)
    txn.success.emplace_back(DeleteRangeRequest{.range = {key}});
  return keys.empty() ? Status::Ok() : WriteWithoutEntry(txn);
}

// A compaction leaves the deletes of its own revision, with their keys. So if
// the last write has deleted a purged key, another revision must follow.
Status Replayer::Purge(const std::vector<KeyBounds>& ranges) {
  const auto is_purged = [&ranges](std::string_view key) {
    return std::ranges::any_of(
        ranges, [key](const auto& each) { return each.Contains(key); });
  };
  ASSIGN_OR_RETURN(const bool names_purged_key,
                   engine::DeletesAny(*store_, store_->revision(), is_purged));
  if (names_purged_key) {
    TxnRequest txn;
    txn.success.emplace_back(
        PutRequest{.key = engine::kPurgeKey, .value = "0"});
    txn.success.emplace_back(DeleteRangeRequest{.range = {engine::kPurgeKey}});
    RETURN_IF_ERROR(WriteWithoutEntry(txn));
  }
  for (const KeyBounds& keys : ranges) {
    RETURN_IF_ERROR(store_->ChangeKept(
        {.kind = engine::keep::KeepChange::Kind::kPurge, .purged = keys},
        store_->revision(), nullptr));
    store_->EndEntry(position_.index, term_);
    has_purged_ = true;
  }
  return Status::Ok();
}

// A shrink also clears the free pages and the dictionaries.
Status Replayer::ErasePurged() {
  const auto await = [this](const auto& start) -> Status {
    const auto reply = std::make_shared<Reply<Status>>();
    start([reply](const Status& status) { reply->Set(status); });
    while (!reply->WaitFor(std::chrono::milliseconds(10))) {
      RETURN_IF_ERROR(WaitForFlusher(SIZE_MAX));  // which reports a failure
      RETURN_IF_ERROR(options_.Report({}));
    }
    return reply->Take();
  };
  using Done = std::function<void(Status)>;
  RETURN_IF_ERROR(await([this](const Done& done) { store_->Flush(done); }));
  RETURN_IF_ERROR(
      await([this](const Done& done) { store_->AfterCompactions(done); }));
  return await([this](const Done& done) {
    store_->Shrink(
        [](const ShrinkProgress&) { return true; },
        [done](const StatusOr<ShrinkProgress>& end) { done(end.status()); });
  });
}

Status Replayer::Close() {
  if (has_purged_) RETURN_IF_ERROR(ErasePurged());
  Status closed = store_->Close();
  machine_.reset();
  store_.reset();
  return closed;
}

}  // namespace strata::archive
