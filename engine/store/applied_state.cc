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

namespace strata::engine {

AppliedState::AppliedState(Worker* worker, Backend* backend,
                           const StoreOptions& options,
                           MemtableFlusher::Callback after_run,
                           std::function<void()> rebuilt, Logger* logger)
    : revoked_keys_(options.revoked_keys),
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

inline ChangeId AppliedState::NextChange() {
  CHECK_LT(changes_, UINT32_MAX);
  return {keyspace_.written() + 1, changes_++};
}

Revision AppliedState::EndChanges() {
  const Revision now = ReadRevision();
  if (changes_ > 0 && stamp_.known()) memtable_->AddStamp(now, stamp_);
  changes_ = 0;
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
  if (request.prev_kv || request.ignore_value || request.ignore_lease) {
    ASSIGN_OR_RETURN(prev, ReadRange(keyspace_, {.range = {request.key, {}}},
                                     ReadRevision()));
  }
  if (request.ignore_value || request.ignore_lease) {
    if (prev.kvs.empty()) return errors::KeyNotFound();
    ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(prev.kvs[0]));
    if (request.ignore_value) value = kv.value;
    if (request.ignore_lease) lease = kv.lease;
  }
  std::optional<DeadlineTime> deadline;
  if (request.ttl.has_value() || request.ignore_lease) {
    ASSIGN_OR_RETURN(deadline, DeadlineOf(request));
  }
  RETURN_IF_ERROR(Write(request.key, value, lease));
  if (deadline.has_value()) {
    deadlines_.Add({{ReadRevision(), changes_ - 1}, *deadline}, memtable_);
  }
  Bump(&puts_);
  Bump(&put_bytes_, request.key.size() + value.size());
  result->revision = ReadRevision();
  if (!request.prev_kv && !prev.empty()) prev = {};
  return Status::Ok();
}

Status AppliedState::CheckPut(const PlainOp& put) const {
  if (!put.ignore_lease) return CheckLease(put.lease);
  ASSIGN_OR_RETURN(
      const RangeResult found,
      ReadRange(keyspace_, {.range = put.range(), .count_only = true},
                ReadRevision()));
  return found.count == 0 ? errors::KeyNotFound() : Status::Ok();
}

StatusOr<OpsResult> AppliedState::WriteOps(std::string_view ops) {
  return ApplyAlone<OpsResult>([&](OpsResult* result) -> Status {
    PlainOp op;
    for (std::string_view rest = ops; ConsumeOp(&rest, &op);) {
      if (!op.deletes) RETURN_IF_ERROR(CheckPut(op));
    }
    PutResult put;
    DeleteRangeResult erased;
    for (std::string_view rest = ops; ConsumeOp(&rest, &op);) {
      RETURN_IF_ERROR(op.deletes ? AddDeletes({.range = op.range()}, &erased)
                                 : AddPut(op.put(), &put));
    }
    *result = {.revision = ReadRevision(), .changed = changes_ > 0};
    return Status::Ok();
  });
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
Status AppliedState::Write(std::string_view key, std::string_view value,
                           LeaseId lease) {
  const ChangeId id = NextChange();
  KeyValue kv{
      .key = key, .mod_revision = id.main, .value = value, .lease = lease};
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
  RETURN_IF_ERROR(damage_.Run([&] {
    const WriterLock lock(&keyspace_.lock);
    return keyspace_.index.Put(key, id, value, lease, encode).status();
  }));
  leases_.Attach(key, lease);
  if (observer_ != nullptr) {
    using Kind = RowObserver::Kind;
    observer_->OnRow(key, value.size() + stamp_.by.size(),
                     kv.version == 1 ? Kind::kCreate : Kind::kOverwrite,
                     id.main);
  }
  return Status::Ok();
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
    ASSIGN_OR_RETURN(const bool existed, WriteTombstone(request.range.key));
    result->deleted = existed ? 1 : 0;
  } else {
    Arena copies;
    ASSIGN_OR_RETURN(const auto keys, damage_.Run([&] {
      return LiveKeys(keyspace_, request.range, &copies);
    }));
    for (const std::string_view key : keys) {
      ASSIGN_OR_RETURN(const bool existed, WriteTombstone(key));
      if (!existed) return DataLossError("the key index lists a missing key");
    }
    result->deleted = std::ssize(keys);
  }
  result->revision = ReadRevision();
  return Status::Ok();
}

StatusOr<bool> AppliedState::WriteTombstone(std::string_view key) {
  const ChangeId id = NextChange();
  const KeyValue kv{.key = key};
  StatusOr<bool> existed = damage_.Run([&]() -> StatusOr<bool> {
    const WriterLock lock(&keyspace_.lock);
    ASSIGN_OR_RETURN(const bool deleted, keyspace_.index.Delete(key, id));
    if (!deleted) return false;
    const size_t size = KeyValueSize(kv);
    EncodeKeyValue(kv, memtable_->Append(id, size, /*tombstone=*/true));
    return true;
  });
  if (!existed.ok() || !*existed) {
    --changes_;
    return existed;
  }
  AddToChecksum(Table::kKey, key, /*erased=*/true);
  leases_.Attach(key, LeaseId(0));
  if (observer_ != nullptr) {
    observer_->OnRow(key, stamp_.by.size(), RowObserver::Kind::kDelete,
                     id.main);
  }
  return true;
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
  for (const std::string& key :
       revoked_keys_ != nullptr ? *revoked_keys_ : leases_.Keys(id)) {
    const StatusOr<bool> existed = WriteTombstone(key);
    if (!existed.ok()) return Fail(existed.status());
    if (!*existed) return Fail(DataLossError("a lease has a missing key"));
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
