// The parts of AppliedState that change many keys: batches, revocations and
// range deletes.

#include <algorithm>
#include <array>
#include <utility>

#include "engine/errors.h"
#include "engine/index/deleted_keys.h"
#include "engine/index/layer_merge.h"
#include "engine/read/range.h"
#include "engine/store/applied_state.h"
#include "engine/store/write_cost.h"

namespace strata::engine {
namespace {

// The changes that are made under one hold of the lock.
constexpr size_t kGroupKeys = 64;
// Fewer keys are searched one by one.
constexpr size_t kLeastWalkedKeys = 8;
// A batch's deltas grow to this fraction of those before, so its runs stay few.
constexpr uint64_t kPackedShare = 16;

std::span<const std::string_view> KeysToWarm(
    std::span<const std::string_view> keys, size_t from) {
  return keys.subspan(from, std::min(keys.size() - from, Layer::kWarmKeys));
}

}  // namespace

// Waiting for the disk here does not block reads; waiting in a write would.
void AppliedState::Prefetch(std::span<const std::string_view> keys,
                            bool from_disk) const {
  for (size_t i = 0; i < keys.size(); i += Layer::kWarmKeys) {
    const ReaderLock lock(&keyspace_.lock);
    if (from_disk && keyspace_.index.file_bytes() <= resident_bytes_) break;
    keyspace_.index.Warm(KeysToWarm(keys, i), from_disk);
  }
}

// --- batches ---

StatusOr<OpsResult> AppliedState::WriteOps(std::string_view ops,
                                           size_t* count) {
  BeginEntry();
  if (Status added = AddOps(ops, count); !added.ok()) {
    return Fail(std::move(added));
  }
  const bool changed = changes_ > 0;
  return OpsResult{.revision = EndChanges(), .changed = changed};
}

Status AppliedState::CheckOps(std::string_view ops, size_t* count) const {
  PlainOp op;
  for (*count = 0; ConsumeOp(&ops, &op); ++*count) {
    if (op.lease != LeaseId()) RETURN_IF_ERROR(CheckLease(op.lease));
    // If the only operation fails, nothing has changed.
    if (op.ignore_lease && (*count > 0 || !ops.empty())) {
      RETURN_IF_ERROR(LeaseOf(op.key).status());
    }
  }
  return Status::Ok();
}

Status AppliedState::AddOps(std::string_view ops, size_t* count) {
  RETURN_IF_ERROR(CheckOps(ops, count));
  uint64_t packed_bytes = 0;
  PlainOp op;
  for (size_t done = 1; ConsumeOp(&ops, &op); ++done) {
    const bool alone =
        op.ttl || op.ignore_lease || (op.deletes && !op.range().single());
    if (!alone) group_.push_back(op);
    if (alone || done % kGroupKeys == 0) RETURN_IF_ERROR(AddGroup());
    if (alone && op.deletes) {
      DeleteRangeResult erased;
      RETURN_IF_ERROR(AddDeletes({.range = op.range()}, &erased));
    } else if (alone) {
      PutResult put;
      RETURN_IF_ERROR(AddPut(op.put(), &put));
    }
    if (done % kGroupKeys == 0) RETURN_IF_ERROR(PackDelta(&packed_bytes));
  }
  return AddGroup();
}

Status AppliedState::AddGroup() {
  if (group_.empty()) return Status::Ok();
  const size_t size = group_.size();
  group_keys_.clear();
  for (const PlainOp& op : group_) group_keys_.push_back(op.key);
  const std::span<const std::string_view> keys = group_keys_;
  if (size > 2) Prefetch(keys, /*from_disk=*/true);
  std::array<std::optional<RowObserver::Kind>, kGroupKeys> kinds;
  size_t done = 0;
  const Status added = damage_.Run([&]() -> Status {
    const WriterLock lock(&keyspace_.lock);
    const size_t first = done;
    group_states_.clear();
    if (size - first >= kLeastWalkedKeys) {
      RETURN_IF_ERROR(
          keyspace_.index.FindAdjacent(keys.subspan(first), &group_states_));
    }
    const size_t known = first + group_states_.size();
    for (; done < size; ++done) {
      if (done >= known && size > 2 && (done - known) % Layer::kWarmKeys == 0) {
        keyspace_.index.Warm(KeysToWarm(keys, done), /*from_disk=*/false);
      }
      ASSIGN_OR_RETURN(
          kinds[done],
          Change(group_[done],
                 done < known ? &group_states_[done - first] : nullptr));
    }
    return Status::Ok();
  });
  for (size_t i = 0; i < done; ++i) {
    if (group_[i].deletes) Bump(&deletes_);
    if (kinds[i]) AfterChange(group_[i], *kinds[i]);
  }
  group_.clear();
  return added;
}

Status AppliedState::PackDelta(uint64_t* packed_bytes) {
  Layers delta;
  size_t value_bytes = 0;
  {
    const WriterLock lock(&keyspace_.lock);
    KeyIndex& index = keyspace_.index;
    const LayerSummary& summary = index.delta().summary();
    const uint64_t bytes = index.delta().bytes();
    // Before the batch has filled a delta, most of one may be others' changes.
    const uint64_t own = bytes / std::max<uint64_t>(1, summary.changes) *
                         std::min<uint64_t>(changes_, summary.changes);
    if (own <= std::max(batch_delta_bytes_, *packed_bytes / kPackedShare)) {
      return Status::Ok();
    }
    *packed_bytes += bytes;
    value_bytes = index.options().value_bytes;
    splits_ = true;
    delta = {index.SplitDelta()};
  }
  LayerMerge merge(delta, /*swept=*/Revision(), value_bytes, {});
  ASSIGN_OR_RETURN(SortedRun::Pointer run, merge.Finish());
  const WriterLock lock(&keyspace_.lock);
  // An index that has been rebuilt meanwhile is not split.
  if (keyspace_.index.is_split()) {
    keyspace_.index.Replace(delta, std::move(run), {});
  }
  return Status::Ok();
}

// Each delete frees more memory in the lease table than it takes here.
Status AppliedState::DeleteLeasedKeys(LeaseId id) {
  uint64_t packed_bytes = 0;
  const auto erase = [&](std::string_view key) -> Status {
    ASSIGN_OR_RETURN(const bool existed, Write(PlainOp::Delete({key, {}})));
    if (!existed) return DataLossError("a lease has a missing key");
    return changes_ % kGroupKeys == 0 ? PackDelta(&packed_bytes) : Status::Ok();
  };
  if (revoked_keys_ != nullptr) {
    for (const std::string& key : *revoked_keys_) RETURN_IF_ERROR(erase(key));
    return Status::Ok();
  }
  while (const auto first = leases_.KeyFrom(id, {}))
    RETURN_IF_ERROR(erase(*first));
  return Status::Ok();
}

// --- range deletes ---

StatusOr<uint64_t> AppliedState::DeleteKeys(const KeyRange& range) {
  const uint64_t most = std::max(
      std::min(kFewDeletes, eager_deletes_max_),
      eager_deletes_max_ - std::min(eager_deletes_max_, eager_deletes_));
  Arena copies;
  ASSIGN_OR_RETURN(const auto keys, damage_.Run([&] {
    return LiveKeys(keyspace_, range, most + 1, &copies);
  }));
  if (keys.size() > most) {
    return DeleteLazily(keys.front(), range.open_ended() ? "" : range.end);
  }
  eager_deletes_ += keys.size();
  const KeyState exists = {.version = 1};
  for (size_t begin = 0; begin < keys.size(); begin += kGroupKeys) {
    const auto group = std::span(keys).subspan(
        begin, std::min(kGroupKeys, keys.size() - begin));
    {
      const WriterLock lock(&keyspace_.lock);
      for (const std::string_view key : group) {
        RETURN_IF_ERROR(Change(PlainOp::Delete({key, {}}), &exists).status());
      }
    }
    for (const std::string_view key : group) {
      AfterChange(PlainOp::Delete({key, {}}), RowObserver::Kind::kDelete);
    }
  }
  return uint64_t{keys.size()};
}

StatusOr<uint64_t> AppliedState::DeleteLazily(std::string_view begin,
                                              std::string_view end) {
  splits_ = true;
  const ChangeId first = NextChange();
  ASSIGN_OR_RETURN(const auto parts, damage_.Run([&] {
    Layers layers;
    {
      const WriterLock lock(&keyspace_.lock);
      layers = keyspace_.index.Lend(begin, end);
    }
    return DeletedKeys::Select(layers, begin, end, first);
  }));
  const bool visits =
      checksum_ != 0 || observer_ != nullptr || leases_.has_keys();
  for (const DeletedKeys::Pointer& part : parts) {
    {
      const WriterLock lock(&keyspace_.lock);
      keyspace_.index.Delete(part);
      memtable_->Append(part);
    }
    changes_ += static_cast<uint32_t>(part->size());
    if (!visits) continue;
    RETURN_IF_ERROR(part->ForEach([this](std::string_view key) {
      AddToChecksum(Table::kKey, key, /*erased=*/true);
      AfterChange(PlainOp::Delete({key, {}}), RowObserver::Kind::kDelete);
    }));
  }
  return uint64_t{changes_ - first.sub};
}

}  // namespace strata::engine
