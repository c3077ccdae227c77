#include "library/shared/shared_db.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/host/interrupt.h"
#include "base/host/threads.h"
#include "base/limits.h"
#include "base/loop/timer_queue.h"
#include "engine/history/keep_requests.h"
#include "engine/stamp.h"
#include "engine/store/own_compares.h"
#include "engine/store/txn_writes.h"
#include "library/db/author.h"
#include "library/db/batch_ops.h"
#include "library/db/keep.h"
#include "library/db/txn/local_store.h"
#include "library/db/txn_shape.h"
#include "library/embedded/callbacks.h"
#include "library/embedded/db_options.h"
#include "library/embedded/read_only_db.h"
#include "library/embedded/short_txns.h"
#include "library/embedded/store_db.h"
#include "library/embedded/write_limits.h"
#include "library/shared/participant.h"
#include "library/shared/plain_calls.h"
#include "library/shared/replica.h"
#include "node/expirer.h"
#include "node/state/convert.h"
#include "node/state/count_guard.h"
#include "node/state/validate.h"
#include "snapshot/db_snapshot.h"

namespace strata::embed::shared {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr Duration kArchiveWaitAtClose = std::chrono::seconds(10);
constexpr Duration kArchivePoll = std::chrono::milliseconds(50);

// The logger and on_fatal run on threads that the writer may be waiting for.
bool OnLibraryThread() {
  return Writer::CallerServes() ||
         FaultDomain::Scope(FaultDomain::Current(), FaultDomain::Role::kCall)
                 .role() == FaultDomain::Role::kThread;
}

// The logger of a process's replica. The writer reports the routine work on the
// files. But it serves no reads, so only a replica finds the damage that a read
// meets.
class OnlyWarnings final : public Logger {
 public:
  explicit OnlyWarnings(Logger* next) : next_(next) {}

  bool Enabled(LogLevel level) const override {
    return level >= LogLevel::kWarn && next_->Enabled(level);
  }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (Enabled(level)) next_->Log(level, message, fields);
  }

 private:
  Logger* const next_;
};

class SharedDb final : public StoreDb<SharedDb>, public api::LocalStore {
 public:
  explicit SharedDb(DbOptions options) : options_(std::move(options)) {}
  ~SharedDb() override {
    if (!closed()) RefuseCalls();
  }

  Status Join(const std::string& directory, DirectoryEnv* env);
  Status Close() override;

  Revision revision() const override {
    CurrentRevision().status().IgnoreError();
    return std::max(current_->revision(), last_written_.load());
  }
  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override;
  Status Snapshot(const std::string& path) override;

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest& request) override;
  StatusOr<DeleteRangeResult> DeleteRange(
      const DeleteRangeRequest& request) override;
  StatusOr<WriteResult> Write(const WriteBatch& batch,
                              const WriteOptions& options) override;
  StatusOr<TxnResult> Txn(const TxnRequest& request) override;
  StatusOr<LeaseId> GrantLease(int64_t ttl_seconds, LeaseId id) override;
  Status RevokeLease(LeaseId id) override;
  Status Compact(Revision revision) override;

  StatusOr<int64_t> KeepLeaseAlive(LeaseId id) override {
    return Ask<int64_t>({Method::kRenewLease, id.value()});
  }
  StatusOr<LeaseStatus> GetLease(LeaseId id) const override {
    RETURN_IF_ERROR(BeforeRead(kAllKeys, Revision()));
    return Ask<LeaseStatus>({Method::kGetLease, id.value()});
  }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return Ask<std::vector<LeaseId>>({Method::kListLeases});
  }
  StatusOr<DbStats> GetStats() const override {
    BeforeRead(kAllKeys, Revision()).IgnoreError();
    return Ask<DbStats>({Method::kGetStats});
  }
  StatusOr<ArchiveStatus> GetArchiveStatus() const override {
    return Ask<ArchiveStatus>({Method::kArchiveStatus});
  }
  Status WaitArchived(Revision revision, Duration timeout) override;
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)> progress) override;
  StatusOr<EraseResult> EraseCompacted(const EraseWatch& progress) override;

  Status Keep(const KeepRule& rule) override {
    return AskKeeper(Method::kKeep, Encode(rule));
  }
  Status RemoveKeepRule(std::string_view prefix) override {
    return AskKeeper(Method::kRemoveKeepRule,
                     Encode(KeepRule{.prefix = std::string(prefix)}));
  }
  StatusOr<EraseResult> Purge(const PurgeRequest& request,
                              const EraseWatch& progress) override {
    const auto waits = pins()->WatchForIdle();
    return api::EraseAfterPurge(this, Forget(request), progress, waits);
  }

  StatusOr<std::optional<Record>> ReadAt(std::string_view key,
                                         Revision* at) override {
    return ReadKeyAt(key, at);
  }
  StatusOr<std::optional<WriteResult>> TryCommit(const Commit& commit) override;
  StatusOr<std::optional<int64_t>> TryAdd(const Addition& addition) override;
  // The other processes need every record in the log.
  StatusOr<bool> TryLoad(const Piece& /*piece*/) override { return false; }
  Status AwaitDurable(Revision revision) override;
  StatusOr<Revision> BeginExclusive(uint64_t /*attempt*/) override {
    return api::ExclusiveUnsupportedError();
  }
  Status EndExclusive(uint64_t /*attempt*/) override { return Status::Ok(); }

 private:
  friend class StoreDb;
  using Check = std::function<Status(CallId)>;
  using Outcome = PlainReply::Outcome;

  api::LocalStore* local_store() override { return this; }

  const CurrentStore& source() const { return *current_; }
  // Waits for the calls in progress, and detaches the views.
  void RefuseCalls();

  template <typename Result>
  StatusOr<Result> Ask(const Request& request,
                       const Check& check = nullptr) const {
    const Call call(calls());
    if (call.refused()) return StoreClosedError();
    if (OnLibraryThread()) return WouldDeadlock("The writer");
    return Exchange<Result>(request, check);
  }
  template <typename Result>
  StatusOr<Result> Exchange(const Request& request,
                            const Check& check = nullptr) const {
    ASSIGN_OR_RETURN(std::string reply, participant_->Call(request, check));
    return DecodeReply<Result>(std::move(reply));
  }
  StatusOr<EraseResult> Forget(const PurgeRequest& request) const;
  Status AskKeeper(Method method, const std::string& argument) const {
    return Ask<std::monostate>({method, 0, argument}).status();
  }
  // `valid` is the result of checking `request`.
  template <typename Result>
  StatusOr<Result> Submit(const InternalRaftRequest& request,
                          const Status& valid = Status::Ok(),
                          std::optional<bool> sync = std::nullopt);
  Request WriteRequest(Method method, std::string_view write,
                       std::optional<bool> sync) const {
    const bool syncs =
        sync.value_or(options_.durability.mode == DurabilityMode::kEachWrite);
    return {method, syncs ? 1 : 0, write, options_.quota_bytes == 0};
  }
  StatusOr<PlainReply> SubmitPlain(Method method, std::string_view ops,
                                   const PlainTerms& terms,
                                   std::optional<bool> sync = std::nullopt);
  // A put or a delete. Declines one that needs the checks of Submit.
  StatusOr<PlainReply> SubmitOne(const node::PlainWrite& write);
  void NoteWritten(Revision revision);
  // Whether some key may be overdue, as Expirer::IsBehind in the writer.
  bool IsExpiryBehind() const;
  // These wait until the process that writes the store has deleted the expired
  // keys that a read would see. Their caller need not hold a Call.
  Status BeforeRead(const KeyRange& range, Revision revision) const;
  Status BeforeKeyRead(std::string_view key, Revision revision) const;
  Status AwaitExpiry(const InternalRaftRequest& reads) const {
    return Ask<std::monostate>(
               {Method::kAwaitExpiry, 0, reads.SerializeAsString()})
        .status();
  }
  Status PollArchive(Revision revision, Duration timeout, bool is_closing);
  int64_t max_txn_ops() const {
    return std::min<uint64_t>(options_.max_txn_ops, INT64_MAX);
  }

  DbOptions options_;  // constant after Join
  OnlyWarnings replica_logger_{options_.logger};
  const std::unique_ptr<Loop> clock_ = NewLazyLoop("strata-clock");
  // Both are used only inside a Call, and destroyed by Close.
  mutable std::optional<Participant> participant_;
  std::optional<Replica> replica_;
  std::shared_ptr<CurrentStore> current_;  // of replica_; constant after Join
  // For revision() after Close, as writes do not advance the replica.
  std::atomic<Revision> last_written_ = Revision();
  Mutex snapshot_mutex_;  // snapshots to one path share a temporary file
};

Status SharedDb::Join(const std::string& directory, DirectoryEnv* env) {
  RETURN_IF_ERROR(participant_.emplace(directory, options_, env).Join());
  const DbOptions own =
      std::exchange(options_, WithDefaultLimits(participant_->options()));
  // See AdoptCommonOptions.
  if (own.quota_bytes == 0) options_.quota_bytes = 0;
  if (own.max_request_bytes == limits::kMaxRequestBytes) {
    options_.max_request_bytes =
        std::min(options_.max_request_bytes, own.max_request_bytes);
  }
  // The writer records its level in the files.
  const node::ReadOnlyOptions reading = {.data_dir = directory,
                                         .env = env,
                                         .logger = &replica_logger_,
                                         .clock = NewLazyLoop("strata-clock")};
  replica_.emplace(reading, &participant_->memory()->feed);
  current_ = replica_->current();
  return Status::Ok();
}

void SharedDb::RefuseCalls() {
  calls()->Close();
  calls()->Drain();
  pins()->Close();
}

Status SharedDb::Close() {
  if (CallbackScope::Inside(this)) return WouldDeadlock("Close");
  if (closed()) return Status::Ok();
  RefuseCalls();
  replica_.reset();
  // Any process may turn out to be the last. The writer keeps serving during
  // this wait.
  if (!options_.archive.url.empty()) {
    PollArchive(Revision(), kArchiveWaitAtClose, /*is_closing=*/true)
        .IgnoreError();
  }
  Status status = participant_->StopWriting();
  participant_.reset();
  return status;
}

StatusOr<std::unique_ptr<WatchReader>> SharedDb::Watch(
    const WatchRequest& request) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  return replica_->Watch(request);
}

bool SharedDb::IsExpiryBehind() const {
  const Call call(calls());
  if (call.refused()) return false;
  const Timestamp next = participant_->memory()->next_deadline;
  return next < engine::kLastDeadline &&
         next <=
             engine::TimestampOf(clock_->WallNow()) - node::Expirer::kGrace &&
         !OnLibraryThread();
}

Status SharedDb::BeforeRead(const KeyRange& range, Revision revision) const {
  if (revision > Revision() || !IsExpiryBehind()) return Status::Ok();
  InternalRaftRequest reads;
  node::ToProto(RangeRequest{.range = range}, reads.mutable_range());
  return AwaitExpiry(reads);
}

// Needs the writer, which may be busy or stopped, only if this key is due.
Status SharedDb::BeforeKeyRead(std::string_view key, Revision revision) const {
  if (revision > Revision() || !IsExpiryBehind()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto found, ReadKeyless([&](HeldStore store) {
                     return ReadWithDeadline(*store, key, Revision());
                   }));
  const bool due = found && found->deadline &&
                   *found->deadline <= engine::TimestampOf(clock_->WallNow());
  return due ? BeforeRead({.key = key}, revision) : Status::Ok();
}

Status SharedDb::Snapshot(const std::string& path) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  const MutexLock lock(&snapshot_mutex_);
  ASSIGN_OR_RETURN(const CurrentStore::Pointer store, replica_->Freeze());
  return snapshot::WriteDbSnapshotFile(
      options_.env, path,
      std::bind_front(&node::ReadOnlyStore::WriteSnapshot, store));
}

template <typename Result>
StatusOr<Result> SharedDb::Submit(const InternalRaftRequest& request,
                                  const Status& valid,
                                  std::optional<bool> sync) {
  if (!valid.ok()) return NameLimit(valid, request, options_);
  if (request.ByteSizeLong() > options_.max_request_bytes) {
    return NameLimit(errors::RequestTooLarge(), request, options_);
  }
  // In the writer, this wait would hold up the other processes' writes.
  if (IsExpiryBehind()) RETURN_IF_ERROR(AwaitExpiry(request));
  StatusOr<WriteReply> reply = Ask<WriteReply>(
      WriteRequest(Method::kWrite, request.SerializeAsString(), sync));
  if (!reply.ok()) return NameLimit(reply.status(), request, options_);
  Result* const result = std::get_if<Result>(&*reply);
  if (result == nullptr) return InternalError("the reply has the wrong type");
  if constexpr (requires { result->revision; }) NoteWritten(result->revision);
  return std::move(*result);
}

void SharedDb::NoteWritten(Revision revision) {
  Revision last = last_written_;
  while (last < revision &&
         !last_written_.compare_exchange_weak(last, revision)) {
  }
}

StatusOr<PlainReply> SharedDb::SubmitPlain(Method method, std::string_view ops,
                                           const PlainTerms& terms,
                                           std::optional<bool> sync) {
  // The writer would decline it.
  if (method != Method::kCommit && IsExpiryBehind()) return PlainReply();
  const std::string encoded = Encode(terms);
  Request request = WriteRequest(method, ops, sync);
  request.terms = encoded;
  ASSIGN_OR_RETURN(const PlainReply reply, Ask<PlainReply>(request));
  if (reply.outcome == Outcome::kWritten) NoteWritten(reply.revision);
  return reply;
}

StatusOr<PlainReply> SharedDb::SubmitOne(const node::PlainWrite& write) {
  if (!write.is_plain() ||
      wire::BytesSize(write.body_bytes()) > options_.max_request_bytes) {
    return PlainReply();
  }
  std::string op;
  engine::AppendOp(&op, write.op());
  return SubmitPlain(Method::kOne, op, {.by = write.by()});
}

StatusOr<PutResult> SharedDb::Put(const PutRequest& request) {
  const api::TakenAuthor author;
  ASSIGN_OR_RETURN(const PlainReply reply,
                   SubmitOne(node::PlainWrite(request, author.name())));
  if (reply.outcome == Outcome::kWritten)
    return PutResult{.revision = reply.revision, .prev = {}};
  InternalRaftRequest write;
  node::ToProto(request, write.mutable_put());
  author.SetIn(write.mutable_put());
  return Submit<PutResult>(write, node::CheckPut(write.put()));
}

StatusOr<DeleteRangeResult> SharedDb::DeleteRange(
    const DeleteRangeRequest& request) {
  const api::TakenAuthor author;
  ASSIGN_OR_RETURN(const PlainReply reply,
                   SubmitOne(node::PlainWrite(request, author.name())));
  if (reply.outcome == Outcome::kWritten) {
    return DeleteRangeResult{
        .revision = reply.revision, .deleted = reply.number, .prev = {}};
  }
  InternalRaftRequest write;
  node::ToProto(request, write.mutable_delete_range());
  author.SetIn(write.mutable_delete_range());
  return Submit<DeleteRangeResult>(
      write, node::CheckDeleteRange(write.delete_range()));
}

StatusOr<WriteResult> SharedDb::Write(const WriteBatch& batch,
                                      const WriteOptions& options) {
  const api::TakenAuthor author;
  const api::DisjointOps disjoint(batch);
  const std::string_view ops = disjoint.ops();
  RETURN_IF_ERROR(CheckPlainLimits(disjoint.count(), ops, options_));
  if (!ops.empty()) {
    ASSIGN_OR_RETURN(
        const PlainReply reply,
        SubmitPlain(Method::kBatch, ops, {.by = author.name()}, options.sync));
    if (reply.outcome == Outcome::kWritten)
      return WriteResult{reply.revision, reply.number == 0};
  }
  InternalRaftRequest write;
  node::ToProto(api::TxnOf(ops), write.mutable_txn());
  author.SetIn(write.mutable_txn());
  ASSIGN_OR_RETURN(
      const TxnResult result,
      Submit<TxnResult>(write, node::CheckTxn(write.txn(), INT64_MAX),
                        options.sync));
  return WriteResult{result.revision, !engine::HasChanged(result)};
}

StatusOr<std::optional<WriteResult>> SharedDb::TryCommit(const Commit& commit) {
  RETURN_IF_ERROR(commit.Check());
  RETURN_IF_ERROR(CheckPlainLimits(commit.writes, commit.ops, options_));
  const api::TakenAuthor author;
  // In the writer, this wait would hold up the other processes' writes.
  if (IsExpiryBehind()) {
    TxnRequest txn = api::TxnOf(commit.ops);
    for (const KeyRange& range : commit.KeysRead())
      txn.success.emplace_back(RangeRequest{.range = range});
    InternalRaftRequest reads;
    node::ToProto(txn, reads.mutable_txn());
    RETURN_IF_ERROR(AwaitExpiry(reads));
  }
  const engine::ReadSet& reads = commit.reads;
  PlainTerms terms = {.by = author.name(),
                      .revision = reads.revision,
                      .keys = {std::from_range, reads.keys},
                      .ranges = {std::from_range, reads.ranges},
                      .compares = {std::from_range, reads.compares},
                      .required = {std::from_range, commit.required},
                      .previewed_by = commit.previewed_by,
                      .wants_preview = commit.preview != nullptr};
  ASSIGN_OR_RETURN(PlainReply reply,
                   SubmitPlain(Method::kCommit, commit.ops, terms));
  // The transaction's view keeps no tombstone in the writer, which cannot rule
  // out a delete once it has compacted. Counts can, at the price of a scan.
  if (reply.outcome == Outcome::kConflict && reply.revision > reads.revision &&
      !reads.ranges.empty() && commit.count_range != nullptr) {
    terms.ranges.clear();
    for (size_t i = 0; i < reads.ranges.size(); ++i) {
      ASSIGN_OR_RETURN(const int64_t count, commit.count_range(i));
      terms.compares.push_back(
          engine::HasNoPutAfter(reads.ranges[i], reads.revision));
      terms.compares.push_back(
          engine::AtLeast(engine::kKeyCountTarget, reads.ranges[i], count));
    }
    ASSIGN_OR_RETURN(reply, SubmitPlain(Method::kCommit, commit.ops, terms));
  }
  if (reply.outcome == Outcome::kPreview && commit.preview != nullptr) {
    ASSIGN_OR_RETURN(*commit.preview, PreviewOf(reply));
  }
  if (reply.outcome != Outcome::kWritten) return std::optional<WriteResult>();
  return std::optional(WriteResult{reply.revision, reply.number == 0});
}

Status SharedDb::AwaitDurable(Revision revision) {
  if (revision <= current_->revision()) return Status::Ok();
  RETURN_IF_ERROR(Ask<std::monostate>({Method::kAwaitSync}).status());
  ASSIGN_OR_RETURN(const Revision durable, CurrentRevision());
  return revision <= durable ? Status::Ok() : api::UnsyncedReadError();
}

StatusOr<std::optional<int64_t>> SharedDb::TryAdd(const Addition& addition) {
  if (addition.key.empty()) return errors::EmptyKey();
  const api::TakenAuthor author;
  std::string op;
  engine::AppendOp(
      &op, {.key = addition.key, .value = addition.name, .ttl = addition.ttl});
  // A transaction has the error for a key that is too long.
  if (op.size() > options_.max_request_bytes) return std::optional<int64_t>();
  ASSIGN_OR_RETURN(const PlainReply reply,
                   SubmitPlain(Method::kAdd, op,
                               {.by = author.name(), .delta = addition.delta}));
  if (reply.outcome != Outcome::kWritten) return std::optional<int64_t>();
  return std::optional(reply.number);
}

StatusOr<TxnResult> SharedDb::Txn(const TxnRequest& request) {
  // RunGets reads a view, which unlike a Txn waits for all overdue keys.
  if (OnlyGets(request, options_.max_txn_ops) && !IsExpiryBehind())
    return RunGets(*this, request);
  RETURN_IF_ERROR(CheckTxnShape(request));
  if (!engine::HasWrite(request)) {
    InternalRaftRequest reads;
    node::ToProto(request, reads.mutable_txn());
    if (node::IsProbe(reads.txn())) {
      return node::AnswerProbe(reads.txn(), options_.max_txn_ops,
                               options_.max_request_bytes, nullptr);
    }
    if (IsExpiryBehind()) RETURN_IF_ERROR(AwaitExpiry(reads));
    RETURN_IF_ERROR(node::CheckTxn(reads.txn(), max_txn_ops()));
    return ReadKeyless(
        [&](HeldStore store) { return ReadTxn(*store, reads.txn()); });
  }
  InternalRaftRequest write;
  node::ToProto(request, write.mutable_txn());
  const api::TakenAuthor author;
  author.SetIn(write.mutable_txn());
  return Submit<TxnResult>(write, node::CheckTxn(write.txn(), max_txn_ops()));
}

StatusOr<LeaseId> SharedDb::GrantLease(int64_t ttl_seconds, LeaseId id) {
  InternalRaftRequest write;
  write.mutable_lease_grant()->set_id(id.value());
  write.mutable_lease_grant()->set_ttl(ttl_seconds);
  return Submit<LeaseId>(write);
}

Status SharedDb::RevokeLease(LeaseId id) {
  InternalRaftRequest write;
  write.mutable_lease_revoke()->set_id(id.value());
  const api::TakenAuthor author;
  author.SetIn(write.mutable_lease_revoke());
  return Submit<std::monostate>(write).status();
}

Status SharedDb::Compact(Revision revision) {
  InternalRaftRequest write;
  write.mutable_compaction()->set_revision(revision.value());
  return Submit<std::monostate>(write).status();
}

StatusOr<ShrinkProgress> SharedDb::Shrink(
    std::function<bool(const ShrinkProgress&)> progress) {
  auto shrunk = Ask<ShrinkProgress>({Method::kShrink}, [&](CallId call) {
    if (closed()) return StoreClosedError();
    const auto& step = participant_->memory()->shrink;
    if (progress == nullptr || step.call != call ||
        progress({.file_bytes = step.file_bytes,
                  .live_bytes = step.live_bytes,
                  .written_bytes = step.written_bytes})) {
      return Status::Ok();
    }
    return Status(Code::kCanceled, "the shrink was canceled");
  });
  if (shrunk.ok() && progress != nullptr) progress(*shrunk);
  return shrunk;
}

StatusOr<EraseResult> SharedDb::Forget(const PurgeRequest& request) const {
  RETURN_IF_ERROR(engine::NamesOf(request).status());
  ASSIGN_OR_RETURN(PurgeReply reply,
                   Ask<PurgeReply>({Method::kPurge, 0, Encode(request)}));
  return std::move(reply.result);
}

StatusOr<EraseResult> SharedDb::EraseCompacted(const EraseWatch& progress) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (CallbackScope::Inside(this)) return WouldDeadlock("EraseCompacted");
  EraseProgress last;
  const auto report = [&]() -> Status {
    if (closed()) return StoreClosedError();
    const CallbackScope scope(this);
    if (progress == nullptr || progress(last)) return Status::Ok();
    return Status(Code::kCanceled, "the erasure was canceled");
  };
  const auto check = [&](CallId id) {
    if (const auto& step = participant_->memory()->shrink; step.call == id) {
      last.step = static_cast<EraseStep>(step.file_bytes.load());
      last.blocked = step.live_bytes != 0;
      last.written_bytes = step.written_bytes;
    }
    return report();
  };
  RETURN_IF_ERROR(report());
  ASSIGN_OR_RETURN(EraseResult result,
                   Ask<EraseResult>({Method::kErase}, check));
  last.step = EraseStep::kLog;
  RETURN_IF_ERROR(report());
  ASSIGN_OR_RETURN(const bool wiped, participant_->WipeMailbox(report));
  if (!wiped) {
    result.remnants.push_back(
        {.kind = Remnant::Kind::kReader,
         .description = "member/processes may keep it, because another "
                        "call is still in progress; erase again"});
  }
  return result;
}

Status SharedDb::WaitArchived(Revision revision, Duration timeout) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (OnLibraryThread()) return WouldDeadlock("WaitArchived");
  return PollArchive(revision, timeout, /*is_closing=*/false);
}

// Polls, so that the wait takes no slot and no thread of the writer. While
// others write, the archive may never have all entries, as revision 0 asks; but
// then it gets a later revision.
Status SharedDb::PollArchive(Revision revision, Duration timeout,
                             bool is_closing) {
  const Time deadline = MonotonicNow() + BoundedDelay(timeout);
  ASSIGN_OR_RETURN(const DbStats began, Exchange<DbStats>({Method::kGetStats}));
  while (is_closing || !closed()) {
    ASSIGN_OR_RETURN(
        const ArchiveStatus now,
        Exchange<ArchiveStatus>({Method::kIsArchived, revision.value()}));
    if (revision == Revision() && now.revision > began.revision) {
      return Status::Ok();
    }
    const Duration left = deadline - MonotonicNow();
    if (now.error.code() != Code::kDeadlineExceeded || left <= Duration()) {
      return now.error;
    }
    SleepFor(std::min(left, kArchivePoll));
    RETURN_IF_ERROR(CheckInterrupt());
  }
  return StoreClosedError();
}

}  // namespace

StatusOr<std::unique_ptr<Db>> JoinSharedDb(const std::string& directory,
                                           const DbOptions& options,
                                           DirectoryEnv* env) {
  auto db = std::make_unique<SharedDb>(options);
  RETURN_IF_ERROR(db->Join(directory, env));
  return db;
}

}  // namespace strata::embed::shared
