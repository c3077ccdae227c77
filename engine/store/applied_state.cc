#include "engine/store/applied_state.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "base/limits.h"
#include "engine/errors.h"
#include "engine/index/checksum.h"
#include "engine/key_value.h"
#include "engine/meta.h"
#include "engine/read/range.h"
#include "engine/store/lease_table.h"
#include "engine/store/write_cost.h"

namespace strata::engine {

AppliedState::AppliedState(Worker* worker, Backend* backend,
                           const StoreOptions& options,
                           MemtableFlusher::Callback after_run,
                           std::function<void()> rebuilt, Logger* logger)
    : revoked_keys_(options.revoked_keys),
      eager_deletes_max_(options.eager_deletes_max.value_or(kEagerDeletesMax)),
      batch_delta_bytes_(options.batch_delta_bytes.value_or(kBatchDeltaBytes)),
      resident_bytes_(options.index_file.resident_bytes),
      flusher_(worker, backend, &keyspace_, options, std::move(after_run),
               logger),
      damage_(worker, backend, &keyspace_, options, std::move(rebuilt),
              logger) {
  keyspace_.clock = worker->loop();
}

StatusOr<Restored> AppliedState::Open(std::shared_ptr<const View> view,
                                      const StoreOptions& options,
                                      Logger* logger) {
  ASSIGN_OR_RETURN(Restored restored,
                   Restore(*view, options, &keyspace_, &leases_, logger));
  flusher_.Open(std::move(view), restored.applied);
  RETURN_IF_ERROR(deadlines_.Open());
  return restored;
}

void AppliedState::Count(StoreStats* stats) const {
  stats->ranges = keyspace_.ranges.Sum();
  {
    const ReaderLock lock(&keyspace_.lock);
    stats->keys = keyspace_.index.live();
  }
  stats->puts = puts_.load(std::memory_order_relaxed);
  stats->deletes = deletes_.load(std::memory_order_relaxed);
  stats->put_bytes = put_bytes_.load(std::memory_order_relaxed);
  flusher_.Count(stats);
}

void AppliedState::EndEntry(LogIndex index, Term term) {
  stamp_ = {};
  if (halted_) return;
  CHECK_EQ(changes_, 0u);
  if (withholds_) {
    BeginEntry();
    last_withheld_ = {index, term};
    return;
  }
  memtable_ = nullptr;
  flusher_.EndEntry(index, term, checksum_);
}

void AppliedState::Publish() {
  withholds_ = false;
  keyspace_.newest.store(keyspace_.written().value(),
                         std::memory_order_release);
  if (const auto last = std::exchange(last_withheld_, std::nullopt)) {
    EndEntry(last->first, last->second);
  }
}

void AppliedState::FailWithheld(const Status& error) {
  halted_ = true;
  memtable_ = nullptr;
  flusher_.Break(error);
}

// Leaves out what differs between healthy members: a lease's time depends on
// their flags, a password's hash on a salt, and other tables on their level.
void AppliedState::AddToChecksum(Table table, std::string_view key,
                                 bool erased) {
  if (checksum_ == 0) return;
  if (table != Table::kKey && table != Table::kLease &&
      table != Table::kAuthUsers && table != Table::kAuthRoles) {
    return;
  }
  const uint64_t crc = crc32c::Extend(crc32c::Value(TableName(table)), key);
  checksum_ = ExtendChecksum(checksum_, crc | uint64_t{erased ? 2U : 1U} << 32);
}

Revision AppliedState::EndChanges() {
  const Revision now = ReadRevision();
  if (changes_ > 0 && stamp_.known()) memtable_->AddStamp(now, stamp_);
  changes_ = 0;
  eager_deletes_ = 0;
  if (std::exchange(splits_, false)) {
    const WriterLock lock(&keyspace_.lock);
    keyspace_.index.EndSplit();
  }
  (withholds_ ? keyspace_.withheld : keyspace_.newest)
      .store(now.value(), std::memory_order_release);
  return now;
}

Status AppliedState::Fail(Status error) {
  if (!IsDamage(error)) {
    EndChanges();
    return error;
  }
  halted_ = true;
  memtable_ = nullptr;
  flusher_.Halt(error);
  return error;
}

// --- the key table ---

// The result is large, so it is built in place.
template <typename Result, typename Add>
StatusOr<Result> AppliedState::ApplyAlone(const Add& add) {
  BeginEntry();
  StatusOr<Result> result = Result();
  if (Status added = add(&*result); added.ok()) {
    EndChanges();
  } else {
    result = Fail(std::move(added));
  }
  return result;
}

StatusOr<PutResult> AppliedState::Put(const PutRequest& request) {
  RETURN_IF_ERROR(CheckLease(request.lease));
  return ApplyAlone<PutResult>(
      [&](auto* result) { return AddPut(request, result); });
}

Status AppliedState::AddPut(const PutRequest& request, PutResult* result) {
  std::string_view value = request.value;
  LeaseId lease = request.lease;
  RangeResult& prev = result->prev;
  if (request.prev_kv || request.ignore_value) {
    ASSIGN_OR_RETURN(prev, ReadRange(keyspace_, {.range = {request.key, {}}},
                                     ReadRevision()));
  }
  if (request.ignore_value) {
    if (prev.kvs.empty()) return errors::KeyNotFound();
    ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(prev.kvs[0]));
    value = kv.value;
  }
  if (request.ignore_lease) {
    ASSIGN_OR_RETURN(lease, LeaseOf(request.key));
  }
  std::optional<DeadlineTime> deadline;
  if (request.ttl.has_value() || request.ignore_lease) {
    ASSIGN_OR_RETURN(deadline, DeadlineOf(request));
  }
  RETURN_IF_ERROR(
      Write({.key = request.key, .value = value, .lease = lease}).status());
  if (deadline.has_value()) {
    deadlines_.Add({{ReadRevision(), changes_ - 1}, *deadline}, memtable_);
  }
  result->revision = ReadRevision();
  if (!request.prev_kv && !prev.empty()) prev = {};
  return Status::Ok();
}

StatusOr<LeaseId> AppliedState::LeaseOf(std::string_view key) const {
  RecordBuffer buffer;
  KeyRecord record;
  ASSIGN_OR_RETURN(const bool found, keyspace_.damage->Run([&] {
    const ReaderLock lock(&keyspace_.lock);
    return keyspace_.index.Find(key, EndOf(ReadRevision()), &buffer, &record);
  }));
  if (!found || !record.live()) return errors::KeyNotFound();
  if (record.Serves(/*keys_only=*/true)) return record.lease;
  ASSIGN_OR_RETURN(const RangeResult read,
                   ReadRange(keyspace_, {.range = {key, {}}}, ReadRevision()));
  if (read.kvs.empty()) return errors::KeyNotFound();
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(read.kvs[0]));
  return kv.lease;
}

// An entry that etcd has proposed may have any TTL, and has no time.
StatusOr<std::optional<DeadlineTime>> AppliedState::DeadlineOf(
    const PutRequest& request) {
  using std::chrono::microseconds;
  if (!request.ttl.has_value()) {
    return damage_.Run(
        [&] { return deadlines_.Find(request.key, ReadRevision()); });
  }
  if (!stamp_.known()) return std::optional<DeadlineTime>();
  const microseconds now(stamp_.micros);
  const DeadlineTime time(std::chrono::ceil<std::chrono::milliseconds>(
      now + std::chrono::ceil<microseconds>(
                std::clamp(*request.ttl, Duration::zero(), kTtlMax))));
  return std::optional(std::min(time, kLastDeadline));
}

// The index and the memtable change under one hold of the lock, so that a
// rebuilt index can take over at any time.
StatusOr<AppliedState::Changed> AppliedState::Change(const PlainOp& op,
                                                     const KeyState* known) {
  using Kind = RowObserver::Kind;
  const ChangeId id = NextChange();
  KeyValue kv{.key = op.key};
  if (op.deletes) {
    ASSIGN_OR_RETURN(const bool existed,
                     keyspace_.index.Delete(op.key, id, known));
    if (!existed) return Changed();
    const size_t size = KeyValueSize(kv);
    EncodeKeyValue(kv, memtable_->Append(id, size, /*tombstone=*/true));
    AddToChecksum(Table::kKey, op.key, /*erased=*/true);
    ++changes_;
    return Changed(Kind::kDelete);
  }
  kv.mod_revision = id.main;
  kv.value = op.value;
  kv.lease = op.lease;
  const KeyIndex::Encode encode = [this, &kv](const KeyState& state) {
    kv.create_revision = state.create_revision;
    kv.version = state.version;
    const size_t size = KeyValueSize(kv);
    char* const bytes = memtable_->Append(state.id, size, /*tombstone=*/false);
    EncodeKeyValue(kv, bytes);
    const uint32_t crc = crc32c::Value({bytes, size});
    if (checksum_ != 0) checksum_ = ExtendChecksum(checksum_, crc);
    return crc;
  };
  RETURN_IF_ERROR(
      keyspace_.index.Put(op.key, id, op.value, op.lease, encode, known)
          .status());
  ++changes_;
  Bump(&puts_);
  Bump(&put_bytes_, op.key.size() + op.value.size());
  return Changed(kv.version == 1 ? Kind::kCreate : Kind::kOverwrite);
}

void AppliedState::AfterChange(const PlainOp& op, RowObserver::Kind kind) {
  leases_.Attach(op.key, op.lease);
  if (observer_ == nullptr) return;
  observer_->OnRow(op.key, op.value.size() + stamp_.by.size(), kind,
                   ReadRevision());
}

StatusOr<bool> AppliedState::Write(const PlainOp& op) {
  ASSIGN_OR_RETURN(const Changed kind, damage_.Run([&] {
    const WriterLock lock(&keyspace_.lock);
    return Change(op, nullptr);
  }));
  if (kind) AfterChange(op, *kind);
  return kind.has_value();
}

StatusOr<DeleteRangeResult> AppliedState::DeleteRange(
    const DeleteRangeRequest& request) {
  return ApplyAlone<DeleteRangeResult>(
      [&](auto* result) { return AddDeletes(request, result); });
}

Status AppliedState::AddDeletes(const DeleteRangeRequest& request,
                                DeleteRangeResult* result) {
  Bump(&deletes_);
  if (request.prev_kv) {
    ASSIGN_OR_RETURN(
        result->prev,
        ReadRange(keyspace_, {.range = request.range}, ReadRevision()));
  }
  if (request.range.single()) {
    ASSIGN_OR_RETURN(const bool existed, Write(PlainOp::Delete(request.range)));
    result->deleted = existed ? 1 : 0;
  } else {
    ASSIGN_OR_RETURN(const uint64_t deleted, DeleteKeys(request.range));
    result->deleted = static_cast<int64_t>(deleted);
  }
  result->revision = ReadRevision();
  return Status::Ok();
}

StatusOr<Revision> AppliedState::SetCompacted(Revision revision) {
  if (revision <= keyspace_.compact_revision()) return errors::Compacted();
  if (revision > keyspace_.revision()) return errors::FutureRevision();
  PutRecord(Table::kMeta, meta::kScheduledCompact,
            RevisionKey({revision, 0}, /*tombstone=*/false).view());
  Revision previous;
  {
    const WriterLock lock(&keyspace_.lock);
    previous = std::exchange(keyspace_.compacted, revision);
  }
  if (observer_ != nullptr) observer_->OnCompacted();
  return previous;
}

// --- small tables ---

void AppliedState::PutRecord(Table table, std::string_view key,
                             std::string_view value) {
  CHECK(table != Table::kKey);
  BeginEntry();
  memtable_->PutRecord(table, key, value);
  // Only some members rewrite a lease's record at a checkpoint.
  if (table != Table::kLease) AddToChecksum(table, key, /*erased=*/false);
}

void AppliedState::EraseRecord(Table table, std::string_view key) {
  CHECK(table != Table::kKey);
  BeginEntry();
  memtable_->EraseRecord(table, key);
  AddToChecksum(table, key, /*erased=*/true);
}

// --- leases, as the log has them: time is not part of the replicated state ---

Status AppliedState::CheckLease(LeaseId lease) const {
  if (lease == LeaseId(0) || revoked_keys_ != nullptr || leases_.Find(lease))
    return Status::Ok();
  return errors::LeaseNotFound();
}

Status AppliedState::GrantLease(const LeaseRecord& lease) {
  if (lease.id == LeaseId(0)) return errors::LeaseNotFound();
  if (lease.ttl_seconds > limits::kMaxLeaseTtlSeconds) {
    return errors::LeaseTtlTooLarge();
  }
  if (leases_.Find(lease.id)) return errors::LeaseExists();
  if (revoked_keys_ != nullptr) return Status::Ok();
  leases_.Grant(lease);
  AddToChecksum(Table::kLease, LeaseRecordKey(lease.id), /*erased=*/false);
  PutRecord(Table::kLease, LeaseRecordKey(lease.id), EncodeLeaseRecord(lease));
  return Status::Ok();
}

StatusOr<Revision> AppliedState::RevokeLease(LeaseId id) {
  RETURN_IF_ERROR(CheckLease(id));
  if (id == LeaseId(0)) return errors::LeaseNotFound();
  BeginEntry();
  if (Status deleted = DeleteLeasedKeys(id); !deleted.ok()) {
    return Fail(std::move(deleted));
  }
  if (revoked_keys_ != nullptr) return EndChanges();
  leases_.Remove(id);
  EraseRecord(Table::kLease, LeaseRecordKey(id));
  return EndChanges();
}

Status AppliedState::CheckpointLease(LeaseId id, int64_t remaining_seconds,
                                     bool stored) {
  std::optional<LeaseRecord> lease = leases_.Find(id);
  if (!lease) return errors::LeaseNotFound();
  leases_.SetRemaining(id, remaining_seconds);
  if (!stored) return Status::Ok();
  lease->remaining_seconds = remaining_seconds;
  PutRecord(Table::kLease, LeaseRecordKey(id), EncodeLeaseRecord(*lease));
  return Status::Ok();
}

}  // namespace strata::engine
