#include "db/embed/read_only_db.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "db/embed/call_gate.h"
#include "db/embed/db_options.h"
#include "db/embed/open.h"
#include "db/embed/own_result.h"
#include "db/embed/read_only_watch.h"
#include "db/embed/store_reads.h"
#include "db/embed/stored_diff.h"
#include "db/embed/views.h"
#include "db/txn_shape.h"
#include "engine/errors.h"
#include "engine/keep/read/past_range.h"
#include "engine/store/lease_table.h"
#include "engine/txn_writes.h"
#include "server/directory/read_only_store.h"
#include "server/errors.h"
#include "server/load/txn_reads.h"
#include "server/state/convert.h"
#include "server/state/count_guard.h"
#include "server/state/validate.h"
#include "snapshot/db_snapshot.h"
#include "strata/sources.h"

namespace strata::embed {
namespace {

using WeakStore = std::weak_ptr<const server::ReadOnlyStore>;

Status CheckIntact(const WeakStore& weak) {
  const auto store = weak.lock();
  return store != nullptr ? store->CheckIntact() : StoreClosedError();
}

class IntactPageReader final : public PageReader {
 public:
  IntactPageReader(std::unique_ptr<PageReader> reader, WeakStore store)
      : reader_(std::move(reader)), store_(std::move(store)) {}

  Status Read(const Request& request, Page* page) override {
    Status read = reader_->Read(request, page);
    RETURN_IF_ERROR(CheckIntact(store_));
    return read;
  }

 private:
  const std::unique_ptr<PageReader> reader_;
  const WeakStore store_;
};

// Adds ReadOnlyStore::CheckIntact to the reads of a view, which keeps the store
// alive until the Db is closed.
class IntactView final : public ViewSource {
 public:
  IntactView(std::unique_ptr<ViewSource> view, WeakStore store)
      : view_(std::move(view)), store_(std::move(store)) {}

  Revision revision() const override { return view_->revision(); }
  StatusOr<std::optional<Record>> ReadKey(std::string_view key) const override {
    StatusOr<std::optional<Record>> record = view_->ReadKey(key);
    RETURN_IF_ERROR(CheckIntact(store_));
    return record;
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    StatusOr<RangeResult> result = view_->Range(request);
    RETURN_IF_ERROR(CheckIntact(store_));
    return result;
  }
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    StatusOr<Deadlines> deadlines = view_->ReadDeadlines(keys);
    RETURN_IF_ERROR(CheckIntact(store_));
    return deadlines;
  }
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override {
    return std::make_unique<IntactPageReader>(view_->NewPageReader(keys_only),
                                              store_);
  }

 private:
  const std::unique_ptr<ViewSource> view_;
  const WeakStore store_;
};

// Like IntactView, for changes. `view` keeps their store alive.
class IntactChanges final : public ChangeSource {
 public:
  IntactChanges(std::unique_ptr<ViewSource> view,
                std::unique_ptr<ChangeSource> changes, WeakStore store)
      : view_(std::move(view)),
        changes_(std::move(changes)),
        store_(std::move(store)) {}

  StatusOr<std::vector<WatchedChange>> Read() override {
    StatusOr<std::vector<WatchedChange>> read = changes_->Read();
    RETURN_IF_ERROR(CheckIntact(store_));
    return read;
  }
  std::string NextPageToken() override { return changes_->NextPageToken(); }
  std::vector<HistoryGap> TakeGaps() override { return changes_->TakeGaps(); }

 private:
  const std::unique_ptr<ViewSource> view_;
  const std::unique_ptr<ChangeSource> changes_;
  const WeakStore store_;
};

// Each Refresh opens a new ReadOnlyStore. Views keep the one they were made of.
class ReadOnlyDb final : public Db {
 public:
  ReadOnlyDb(server::ReadOnlyOptions options, uint64_t max_txn_ops,
             std::shared_ptr<CurrentStore> current)
      : options_(std::move(options)),
        max_txn_ops_(
            static_cast<int64_t>(std::min<uint64_t>(max_txn_ops, INT64_MAX))),
        current_(std::move(current)) {}
  ~ReadOnlyDb() override { Close().IgnoreError(); }

  ViewPins* pins() const { return &pins_; }

  Status Refresh() override;
  StatusOr<std::optional<Record>> Get(std::string_view key,
                                      Revision revision) override;
  StatusOr<std::optional<RecordWithDeadline>> GetWithDeadline(
      std::string_view key, Revision revision) override;
  StatusOr<Revision> CurrentRevision() const override;
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  StatusOr<ReadView> NewView(Revision revision) const override;
  StatusOr<Revision> RevisionAt(Timestamp time) const override;
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override;
  ChangeIterator Changes(const ChangesOptions& options) override;
  DiffIterator Diff(const DiffOptions& options) const override;
  StatusOr<std::vector<KeptPrefix>> ListKeepRules() const override;
  StatusOr<Revision> PurgedRevision() const override;
  StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const override;
  StatusOr<DbStats> GetStats() const override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override;
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override;
  StatusOr<std::vector<LeaseId>> ListLeases() const override;
  std::vector<LeaseId> Leases() const override;
  Revision revision() const override { return current_->revision(); }
  Status Snapshot(const std::string& path) override;
  Status Close() override;
  bool closed() const override { return calls_->closed(); }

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
  Status Refuse(const std::string& call) const {
    if (closed()) return StoreClosedError();
    return FailedPreconditionError(call + ": " + options_.data_dir +
                                   " was opened with DbOptions::read_only");
  }

  // Keeps `state` alive until it is destroyed or the Db is closed.
  // REQUIRES: a Call
  std::unique_ptr<ViewSource> Hold(const CurrentStore::Pointer& state,
                                   std::shared_ptr<engine::PinnedReader> reader,
                                   Revision revision) const {
    reader->KeepAlive(state);
    return std::make_unique<LocalView>(&pins_, std::move(reader), revision);
  }

  // Returns read(current state), which must own its memory.
  template <typename Result, typename Reader>
  StatusOr<Result> Read(const Reader& read) const {
    const CallGate::Call call(calls_.get());
    if (call.refused()) return StoreClosedError();
    ASSIGN_OR_RETURN(const CurrentStore::Pointer state, current_->Latest());
    StatusOr<Result> result = read(state);
    RETURN_IF_ERROR(state->CheckIntact());
    return result;
  }

  const server::ReadOnlyOptions options_;
  const int64_t max_txn_ops_;
  // Shared with views and watches, which may outlive the Db.
  const std::shared_ptr<CallGate> calls_ = std::make_shared<CallGate>();
  const std::shared_ptr<CurrentStore> current_;

  mutable ViewPins pins_{calls_};

  Mutex refresh_mutex_;   // keeps a slow Refresh from undoing a later one
  Mutex snapshot_mutex_;  // snapshots to one path share a temporary file
  Mutex close_mutex_;
};

Status ReadOnlyDb::Refresh() {
  const CallGate::Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  const MutexLock lock(&refresh_mutex_);
  ASSIGN_OR_RETURN(const CurrentStore::Pointer next,
                   server::ReadOnlyStore::Open(options_, current_->Get()));
  current_->Set(next);
  return Status::Ok();
}

StatusOr<std::optional<Record>> ReadOnlyDb::Get(std::string_view key,
                                                Revision revision) {
  if (key.empty()) return errors::EmptyKey();
  return Read<std::optional<Record>>([&](const CurrentStore::Pointer& state) {
    return ReadRecord(state->store(), key, revision);
  });
}

StatusOr<std::optional<RecordWithDeadline>> ReadOnlyDb::GetWithDeadline(
    std::string_view key, Revision revision) {
  if (key.empty()) return errors::EmptyKey();
  return Read<std::optional<RecordWithDeadline>>(
      [&](const CurrentStore::Pointer& state) {
        return ReadWithDeadline(state->store(), key, revision);
      });
}

StatusOr<Revision> ReadOnlyDb::CurrentRevision() const {
  return Read<Revision>([](const CurrentStore::Pointer& state) {
    return state->store().revision();
  });
}

StatusOr<RangeResult> ReadOnlyDb::Range(const RangeRequest& request) const {
  RETURN_IF_ERROR(CheckRangeRequest(request));
  return Read<RangeResult>([&](const CurrentStore::Pointer& state) {
    StatusOr<RangeResult> result = state->store().Range(request);
    if (result.ok()) OwnBytes(&*result);
    return result;
  });
}

StatusOr<ReadView> ReadOnlyDb::NewView(Revision revision) const {
  return Read<ReadView>(
      [&](const CurrentStore::Pointer& state) -> StatusOr<ReadView> {
        const auto reader = state->store().Pin();
        if (revision <= Revision()) revision = reader->revision();
        RETURN_IF_ERROR(engine::CheckViewRevision(*reader, revision));
        return ReadView(
            std::make_shared<IntactView>(Hold(state, reader, revision), state));
      });
}

StatusOr<Revision> ReadOnlyDb::RevisionAt(Timestamp time) const {
  return Read<Revision>([time](const CurrentStore::Pointer& state) {
    return ReadRevisionAt(state->store(), time);
  });
}

StatusOr<std::vector<WatchedChange>> ReadOnlyDb::History(
    std::string_view key, const HistoryOptions& options) {
  if (key.empty()) return errors::EmptyKey();
  return Read<std::vector<WatchedChange>>(
      [&](const CurrentStore::Pointer& state) {
        return api::RetryIfOvertaken(
            [&] { return ReadHistory(state->store(), key, options); });
      });
}

ChangeIterator ReadOnlyDb::Changes(const ChangesOptions& options) {
  const CallGate::Call call(calls_.get());
  if (call.refused()) return ChangeIterator(StoreClosedError());
  const StatusOr<CurrentStore::Pointer> latest = current_->Latest();
  if (!latest.ok()) return ChangeIterator(latest.status());
  const CurrentStore::Pointer& state = *latest;
  auto changes = NewStoredChanges(calls_, &state->store(), options);
  if (!changes.ok()) return ChangeIterator(changes.status());
  const Revision until = (*changes)->rest().position.until;
  return {
      std::make_unique<IntactChanges>(Hold(state, state->store().Pin(), until),
                                      *std::move(changes), state),
      until};
}

DiffIterator ReadOnlyDb::Diff(const DiffOptions& options) const {
  if (options.skip_gaps) return Db::Diff(options);
  const CallGate::Call call(calls_.get());
  if (call.refused()) return DiffIterator(StoreClosedError());
  const StatusOr<CurrentStore::Pointer> state = current_->Latest();
  if (!state.ok()) return DiffIterator(state.status());
  std::shared_ptr<engine::PinnedReader> reader = (*state)->store().Pin();
  reader->KeepAlive(*state);
  return NewStoredDiff(
      &pins_, std::move(reader), options,
      [weak = WeakStore(*state)] { return CheckIntact(weak); });
}

StatusOr<std::vector<KeptPrefix>> ReadOnlyDb::ListKeepRules() const {
  return Read<std::vector<KeptPrefix>>([](const CurrentStore::Pointer& state) {
    return ReadKeepRules(state->store());
  });
}

StatusOr<std::vector<HistoryGap>> ReadOnlyDb::Gaps(
    const GapOptions& options) const {
  return Read<std::vector<HistoryGap>>([&](const CurrentStore::Pointer& state) {
    return ReadGaps(state->store(), options);
  });
}

StatusOr<Revision> ReadOnlyDb::PurgedRevision() const {
  return Read<Revision>([](const CurrentStore::Pointer& state) {
    return ReadPurgedRevision(state->store());
  });
}

StatusOr<DbStats> ReadOnlyDb::GetStats() const {
  return Read<DbStats>([](const CurrentStore::Pointer& state) {
    return StatsOf(state->store());
  });
}

StatusOr<TxnResult> ReadOnlyDb::Txn(const TxnRequest& request) {
  RETURN_IF_ERROR(CheckTxnShape(request));
  if (engine::HasWrite(request)) return Refuse("Txn with a write");
  etcdserverpb::TxnRequest checked;
  server::ToProto(request, &checked);
  RETURN_IF_ERROR(server::CheckTxn(checked, max_txn_ops_));
  if (server::IsProbe(checked)) {  // the writer's limit is unknown
    return server::AnswerProbe(checked, max_txn_ops_,
                               DbOptions::kDefaultRequestBytes, nullptr);
  }
  return Read<TxnResult>(
      [&](const CurrentStore::Pointer& state) -> StatusOr<TxnResult> {
        server::TxnReads reads(state->store(), server::FromProto(checked),
                               server::TxnReads::Purpose::kReadOnly);
        RETURN_IF_ERROR(reads.Step(SIZE_MAX).status());
        TxnResult result = reads.Take();
        OwnBytes(&result);
        return result;
      });
}

StatusOr<std::unique_ptr<WatchReader>> ReadOnlyDb::Watch(
    const WatchRequest& request) {
  const CallGate::Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  return WatchCurrentStore(current_, calls_, options_.clock, request);
}

StatusOr<LeaseStatus> ReadOnlyDb::GetLease(LeaseId id) const {
  return Read<LeaseStatus>(
      [&](const CurrentStore::Pointer& state) -> StatusOr<LeaseStatus> {
        const engine::LeaseTable& leases = state->store().leases();
        const std::optional<engine::LeaseRecord> lease = leases.Find(id);
        if (!lease.has_value()) return errors::LeaseNotFound();
        return LeaseStatus{.id = id,
                           .ttl_seconds = lease->ttl_seconds,
                           .left = std::chrono::seconds(lease->ttl_seconds),
                           .keys = leases.Keys(id)};
      });
}

StatusOr<std::vector<LeaseId>> ReadOnlyDb::ListLeases() const {
  return Read<std::vector<LeaseId>>([](const CurrentStore::Pointer& state) {
    std::vector<engine::LeaseRecord> leases = state->store().leases().List();
    std::ranges::sort(leases, [](const auto& a, const auto& b) {
      return std::tie(a.ttl_seconds, a.id) < std::tie(b.ttl_seconds, b.id);
    });
    std::vector<LeaseId> ids;
    ids.reserve(leases.size());
    for (const engine::LeaseRecord& lease : leases) ids.push_back(lease.id);
    return ids;
  });
}

std::vector<LeaseId> ReadOnlyDb::Leases() const {
  StatusOr<std::vector<LeaseId>> leases = ListLeases();
  return leases.ok() ? *std::move(leases) : std::vector<LeaseId>();
}

Status ReadOnlyDb::Snapshot(const std::string& path) {
  const CallGate::Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  const MutexLock lock(&snapshot_mutex_);
  return snapshot::WriteDbSnapshotFile(
      options_.env, path,
      std::bind_front(&server::ReadOnlyStore::WriteSnapshot, current_->Get()));
}

Status ReadOnlyDb::Close() {
  const MutexLock lock(&close_mutex_);
  if (closed()) return Status::Ok();
  calls_->Close();
  calls_->Drain();
  pins_.Close();
  current_->Set(nullptr);
  return Status::Ok();
}

}  // namespace

std::unique_ptr<Db> NewReadOnlyDb(server::ReadOnlyOptions options,
                                  uint64_t max_txn_ops,
                                  std::shared_ptr<CurrentStore> current,
                                  ViewPins** pins) {
  auto db = std::make_unique<ReadOnlyDb>(std::move(options), max_txn_ops,
                                         std::move(current));
  if (pins != nullptr) *pins = db->pins();
  return db;
}

StatusOr<std::unique_ptr<Db>> OpenReadOnly(const std::string& directory,
                                           const DbOptions& options) {
  return OpenReadOnlyWithLog(directory, "", options);
}

StatusOr<std::unique_ptr<Db>> OpenReadOnlyWithLog(const std::string& directory,
                                                  const std::string& wal_dir,
                                                  const DbOptions& options) {
  ASSIGN_OR_RETURN(const auto node, ToNodeOptions(directory, options));
  auto db = std::make_unique<ReadOnlyDb>(
      server::ReadOnlyOptions{.data_dir = node.data_dir,
                              .wal_dir = wal_dir,
                              .level = options.level,
                              .env = options.env,
                              .logger = options.logger,
                              .clock = NewLazyLoop("strata-clock")},
      options.max_txn_ops, std::make_shared<CurrentStore>());
  RETURN_IF_ERROR(db->Refresh());
  return db;
}

}  // namespace strata::embed
