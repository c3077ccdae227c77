#include "library/embedded/read_only_db.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "base/posix/stderr_logger.h"
#include "engine/errors.h"
#include "engine/key_bounds.h"
#include "engine/residence.h"
#include "engine/stamp.h"
#include "engine/store/deadlines.h"
#include "engine/store/lease_table.h"
#include "engine/store/txn_writes.h"
#include "library/db/timed_view.h"
#include "library/db/txn_shape.h"
#include "library/embedded/db_options.h"
#include "library/embedded/open.h"
#include "library/embedded/own_result.h"
#include "library/embedded/read_only_watch.h"
#include "library/embedded/short_txns.h"
#include "library/embedded/store_db.h"
#include "library/embedded/store_reads.h"
#include "node/common/errors.h"
#include "node/directory/read_only_store.h"
#include "node/limits/load/txn_reads.h"
#include "node/state/convert.h"
#include "node/state/count_guard.h"
#include "node/state/validate.h"
#include "snapshot/db_snapshot.h"

namespace strata::embed {
namespace {

// Nothing deletes the keys that are overdue in a read-only store. A program's
// reads of the present hide them, and the tools that inspect files show them.
enum class Overdue { kHidden, kShown };

// Each Refresh opens a new ReadOnlyStore. Views keep the one they were made of.
class ReadOnlyDb final : public StoreDb<ReadOnlyDb> {
 public:
  ReadOnlyDb(node::ReadOnlyOptions options, uint64_t max_txn_ops,
             std::shared_ptr<CurrentStore> current, Overdue overdue)
      : options_(std::move(options)),
        max_txn_ops_(
            static_cast<int64_t>(std::min<uint64_t>(max_txn_ops, INT64_MAX))),
        current_(std::move(current)),
        overdue_(overdue) {}
  ~ReadOnlyDb() override { Close().IgnoreError(); }

  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override;
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override;
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  StatusOr<ReadView> NewView(Revision revision) const override;
  Status Refresh() override;
  StatusOr<DbStats> GetStats() const override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override;
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;
  StatusOr<std::vector<LeaseId>> ListLeases() const override;
  Revision revision() const override { return current_->revision(); }
  Status Snapshot(const std::string& path) override;
  Status Close() override;

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& /*request*/) override {
    return Refuse("Put");
  }
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& /*request*/) override {
    return Refuse("DeleteRange");
  }
  StatusOr<WriteResult> Write(const WriteBatch& /*batch*/,
                              const WriteOptions& /*options*/) override {
    return Refuse("Write");
  }
  StatusOr<LeaseId> GrantLease(int64_t /*ttl_seconds*/,
                               LeaseId /*id*/) override {
    return Refuse("GrantLease");
  }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId /*id*/) override {
    return Refuse("KeepLeaseAlive");
  }
  Status RevokeLease(LeaseId /*id*/) override { return Refuse("RevokeLease"); }
  Status Compact(Revision /*revision*/) override { return Refuse("Compact"); }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> /*progress*/) override {
    return Refuse("Shrink");
  }
  StatusOr<EraseResult> EraseCompacted(
      const EraseWatch& /*progress*/) override {
    return Refuse("EraseCompacted");
  }
  Status Keep(const KeepRule& /*rule*/) override { return Refuse("Keep"); }
  Status RemoveKeepRule(std::string_view /*prefix*/) override {
    return Refuse("RemoveKeepRule");
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& /*request*/,
                              const EraseWatch& /*progress*/) override {
    return Refuse("Purge");
  }

 private:
  friend class StoreDb;

  const CurrentStore& source() const { return *current_; }

  static Timestamp WallNow() { return engine::TimestampOf(SystemWallNow()); }
  // Whether a read at `revision` may have to hide a key. It reads no clock if
  // no key has a deadline.
  bool MayHide(HeldStore store, Revision revision) const {
    if (overdue_ == Overdue::kShown || revision > Revision()) return false;
    const engine::Deadlines* const deadlines = store.read_only().deadlines();
    const engine::DeadlineTime next =
        deadlines != nullptr ? deadlines->next() : engine::kNoDeadline;
    return next != engine::kNoDeadline && next <= WallNow();
  }
  StatusOr<ReadView> NewPresentView(HeldStore store) const {
    ASSIGN_OR_RETURN(const ReadView all, store.NewView(pins(), Revision()));
    return api::WithoutExpiredKeys(all, WallNow());
  }
  StatusOr<std::optional<RecordWithDeadline>> ReadUnlessOverdue(
      HeldStore store, std::string_view key, Revision revision) const {
    ASSIGN_OR_RETURN(auto found, ReadWithDeadline(*store, key, revision));
    if (found && found->deadline && MayHide(store, revision) &&
        *found->deadline <= WallNow())
      found.reset();
    return found;
  }

  Status Refuse(const std::string& call) const {
    if (closed()) return StoreClosedError();
    return FailedPreconditionError(
        Format("{}: {} was opened with DbOptions::read_only", call,
               options_.data_dir));
  }

  const node::ReadOnlyOptions options_;
  const int64_t max_txn_ops_;
  const std::shared_ptr<CurrentStore> current_;
  const Overdue overdue_;

  Mutex refresh_mutex_;   // keeps a slow Refresh from undoing a later one
  Mutex snapshot_mutex_;  // snapshots to one path share a temporary file
  Mutex close_mutex_;
};

StatusOr<std::optional<Record>> ReadOnlyDb::Get(std::string_view key,
                                                Revision revision) {
  const auto read = [&](HeldStore store) -> StatusOr<std::optional<Record>> {
    if (!MayHide(store, revision)) return ReadRecord(*store, key, revision);
    ASSIGN_OR_RETURN(auto found, ReadUnlessOverdue(store, key, revision));
    if (!found) return std::optional<Record>();
    return std::optional(std::move(found->record));
  };
  return ReadKey(key, revision, read);
}

StatusOr<std::optional<RecordWithDeadline>> ReadOnlyDb::GetWithDeadline(
    std::string_view key, Revision revision) {
  return ReadKey(key, revision, [&](HeldStore store) {
    return ReadUnlessOverdue(store, key, revision);
  });
}

StatusOr<RangeResult> ReadOnlyDb::Range(const RangeRequest& request) const {
  RETURN_IF_ERROR(CheckRangeRequest(request));
  return ReadKeyless([&](HeldStore store) -> StatusOr<RangeResult> {
    if (MayHide(store, request.revision)) {
      ASSIGN_OR_RETURN(const ReadView present, NewPresentView(store));
      return present.Range(request);
    }
    StatusOr<RangeResult> result = store->Range(request);
    if (result.ok()) OwnBytes(&*result);
    return result;
  });
}

StatusOr<ReadView> ReadOnlyDb::NewView(Revision revision) const {
  return ReadKeyless([&](HeldStore store) {
    return MayHide(store, revision) ? NewPresentView(store)
                                    : store.NewView(pins(), revision);
  });
}

Status ReadOnlyDb::Refresh() {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  const MutexLock lock(&refresh_mutex_);
  ASSIGN_OR_RETURN(const CurrentStore::Pointer next,
                   node::ReadOnlyStore::Open(options_, current_->Get()));
  current_->Set(next);
  return Status::Ok();
}

StatusOr<DbStats> ReadOnlyDb::GetStats() const {
  return ReadKeyless([this](HeldStore store) -> StatusOr<DbStats> {
    DbStats stats = StatsOf(*store);
    if (!MayHide(store, Revision())) return stats;
    ASSIGN_OR_RETURN(const ReadView present, NewPresentView(store));
    ASSIGN_OR_RETURN(const RangeResult all,
                     present.Range({.range = kAllKeys, .count_only = true}));
    stats.keys = all.count;
    return stats;
  });
}

StatusOr<TxnResult> ReadOnlyDb::Txn(const TxnRequest& request) {
  if (OnlyGets(request, max_txn_ops_)) return RunGets(*this, request);
  RETURN_IF_ERROR(CheckTxnShape(request));
  if (engine::HasWrite(request)) return Refuse("Txn with a write");
  etcdserverpb::TxnRequest checked;
  node::ToProto(request, &checked);
  RETURN_IF_ERROR(node::CheckTxn(checked, max_txn_ops_));
  if (node::IsProbe(checked)) {  // the writer's limit is unknown
    return node::AnswerProbe(checked, max_txn_ops_,
                             DbOptions::kDefaultRequestBytes, nullptr);
  }
  return ReadKeyless([&](HeldStore store) {
    return MayHide(store, Revision()) ? ReadTxn(*store, checked, WallNow())
                                      : ReadTxn(*store, checked);
  });
}

StatusOr<std::unique_ptr<WatchReader>> ReadOnlyDb::Watch(
    const WatchRequest& request) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  return WatchCurrentStore(current_, shared_calls(), options_.clock, request);
}

StatusOr<LeaseStatus> ReadOnlyDb::GetLease(LeaseId id) const {
  return ReadKeyless([&](HeldStore store) -> StatusOr<LeaseStatus> {
    const engine::LeaseTable& leases = store->leases();
    const std::optional<engine::LeaseRecord> lease = leases.Find(id);
    if (!lease.has_value()) return errors::LeaseNotFound();
    return LeaseStatus{.id = id,
                       .ttl_seconds = lease->ttl_seconds,
                       .left = std::chrono::seconds(lease->ttl_seconds),
                       .keys = leases.Keys(id)};
  });
}

StatusOr<std::vector<LeaseId>> ReadOnlyDb::ListLeases() const {
  return ReadKeyless([](HeldStore store) -> StatusOr<std::vector<LeaseId>> {
    std::vector<engine::LeaseRecord> leases = store->leases().List();
    std::ranges::sort(leases, [](const auto& a, const auto& b) {
      return std::tie(a.ttl_seconds, a.id) < std::tie(b.ttl_seconds, b.id);
    });
    std::vector<LeaseId> ids;
    ids.reserve(leases.size());
    for (const engine::LeaseRecord& lease : leases) ids.push_back(lease.id);
    return ids;
  });
}

Status ReadOnlyDb::Snapshot(const std::string& path) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  const MutexLock lock(&snapshot_mutex_);
  return snapshot::WriteDbSnapshotFile(
      options_.env, path,
      std::bind_front(&node::ReadOnlyStore::WriteSnapshot, current_->Get()));
}

Status ReadOnlyDb::Close() {
  const MutexLock lock(&close_mutex_);
  if (closed()) return Status::Ok();
  calls()->Close();
  calls()->Drain();
  pins()->Close();
  current_->Set(nullptr);
  return Status::Ok();
}

// Each Refresh maps the files again, so they are loaded into the page cache
// only once, here. The writer may remove an index file at any time.
void PreloadFiles(Env* env, const node::DataPaths& paths,
                  const engine::Residence& residence) {
  if (residence.populate == MmapPopulate::kOff) return;
  std::vector<std::string> files = {paths.database};
  if (const auto names = env->List(paths.index); names.ok()) {
    for (const std::string& name : *names) {
      files.push_back(JoinPath(paths.index, name));
    }
  }
  for (const std::string& path : files) {
    const auto file = env->Open(path, OpenMode::kReadOnly);
    const auto size = file.ok() ? (*file)->Size() : file.status();
    if (!size.ok() || !residence.Populates(*size)) continue;
    (*file)->Map(*size, {.populate = true}).status().IgnoreError();
  }
}

StatusOr<std::unique_ptr<Db>> OpenDirectory(const std::string& directory,
                                            const std::string& wal_dir,
                                            const DbOptions& options,
                                            Overdue overdue) {
  ASSIGN_OR_RETURN(const auto node, ToNodeOptions(directory, options));
  auto db = std::make_unique<ReadOnlyDb>(
      node::ReadOnlyOptions{.data_dir = node.data_dir,
                            .wal_dir = wal_dir,
                            .level = options.level,
                            .env = options.env,
                            .logger = options.logger,
                            .clock = NewLazyLoop("strata-clock")},
      options.max_txn_ops, std::make_shared<CurrentStore>(), overdue);
  RETURN_IF_ERROR(db->Refresh());
  PreloadFiles(options.env, node::DataPaths(node),
               engine::Residence::Of(options.btree));
  if (options.btree.mlock) {
    OrStderr(options.logger)
        ->Warn("a read-only store ignores the option mlock",
               {{"advice", "set it in the process that writes"}});
  }
  return db;
}

}  // namespace

std::unique_ptr<Db> NewReadOnlyDb(node::ReadOnlyOptions options,
                                  uint64_t max_txn_ops,
                                  std::shared_ptr<CurrentStore> current) {
  return std::make_unique<ReadOnlyDb>(std::move(options), max_txn_ops,
                                      std::move(current), Overdue::kShown);
}

StatusOr<TxnResult> ReadTxn(const engine::Store& store,
                            const etcdserverpb::TxnRequest& request,
                            std::optional<Timestamp> hide_until) {
  node::TxnReads reads(store, node::FromProto(request),
                       node::TxnReads::Purpose::kReadOnly, hide_until);
  RETURN_IF_ERROR(reads.Step(SIZE_MAX).status());
  TxnResult result = reads.Take();
  OwnBytes(&result);
  return result;
}

StatusOr<std::unique_ptr<Db>> OpenReadOnly(const std::string& directory,
                                           const DbOptions& options) {
  return OpenDirectory(directory, "", options, Overdue::kHidden);
}

StatusOr<std::unique_ptr<Db>> OpenReadOnlyWithLog(const std::string& directory,
                                                  const std::string& wal_dir,
                                                  const DbOptions& options) {
  return OpenDirectory(directory, wal_dir, options, Overdue::kShown);
}

}  // namespace strata::embed
