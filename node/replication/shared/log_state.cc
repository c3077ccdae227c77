#include "node/replication/shared/log_state.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/format.h"
#include "engine/meta.h"
#include "engine/store/lease_table.h"

namespace strata::node {
namespace {

using engine::Table;
using engine::meta::EncodeNumber;

constexpr std::string_view kSummaryKey = "strataLog";
constexpr std::string_view kWriterPrefix = "strataLog/writer/";
constexpr std::string_view kLeasePrefix = "strataLog/lease/";
constexpr size_t kNumberBytes = sizeof(uint64_t);

std::string WriterKey(uint64_t writer) {
  return std::string(kWriterPrefix) + EncodeNumber(writer);
}

std::string RenewalKey(LeaseId lease) {
  return std::string(kLeasePrefix) + engine::LeaseRecordKey(lease);
}

std::string EncodeNumbers(std::initializer_list<uint64_t> numbers) {
  std::string bytes;
  for (const uint64_t number : numbers) AppendBig64(&bytes, number);
  return bytes;
}

template <size_t kCount>
StatusOr<std::array<uint64_t, kCount>> DecodeNumbers(std::string_view key,
                                                     std::string_view bytes) {
  if (bytes.size() != kCount * kNumberBytes) {
    return DataLossError(
        Format("meta: {} has {} bytes", Printable(key), bytes.size()));
  }
  std::array<uint64_t, kCount> numbers = {};
  for (size_t i = 0; i < kCount; ++i) {
    numbers[i] = LoadBig64(bytes.data() + i * kNumberBytes);
  }
  return numbers;
}

// The index of the lease's grant or last renewal; 0 if the seed had the lease.
StatusOr<LogIndex> RenewedAt(const engine::Store& store, LeaseId lease) {
  const std::string key = RenewalKey(lease);
  ASSIGN_OR_RETURN(const auto value, store.Get(Table::kMeta, key));
  if (!value) return LogIndex();
  ASSIGN_OR_RETURN(const auto index, DecodeNumbers<1>(key, *value));
  return LogIndex(index[0]);
}

}  // namespace

Status WrongLogError(const std::string& why) {
  return FailedPreconditionError(
      Format("the directory is not a copy of this replication log: {}. Check "
             "the plug-in's settings; if the log was recreated or restored on "
             "purpose, open an empty directory",
             why));
}

Status RewindingError() {
  return UnavailableError(
      "the replication log has lost its last entries; checking whether they "
      "changed data");
}

LogState LogState::Begin(uint64_t writer) {
  LogState state;
  state.log_id_ = state.last_writer_ = writer;
  state.index_ = LogIndex(1);
  state.writers_[writer] = {.highest = 1, .last = 1, .index = state.index_};
  return state;
}

StatusOr<LogState> LogState::Load(const TableRows& meta) {
  LogState state;
  bool found = false;
  LogIndex applied;
  for (const auto& [key, value] : meta) {
    if (key == engine::meta::kConsistentIndex) {
      ASSIGN_OR_RETURN(const auto n, DecodeNumbers<1>(key, value));
      applied = LogIndex(n[0]);
    } else if (key == kSummaryKey) {
      ASSIGN_OR_RETURN(const auto n, DecodeNumbers<5>(key, value));
      found = true;
      state.log_id_ = n[0];
      state.restart_index_ = LogIndex(n[1]);
      state.forgotten_index_ = LogIndex(n[2]);
      state.snapshot_index_ = LogIndex(n[3]);
      state.snapshot_at_ = n[4];
    } else if (key.starts_with(kWriterPrefix)) {
      ASSIGN_OR_RETURN(const auto id,
                       DecodeNumbers<1>(key, key.substr(kWriterPrefix.size())));
      ASSIGN_OR_RETURN(const auto n, DecodeNumbers<4>(key, value));
      state.writers_[id[0]] = {n[0], n[1], LogIndex(n[2]), n[3]};
      if (LogIndex(n[2]) < state.index_) continue;
      state.index_ = LogIndex(n[2]);
      state.last_writer_ = id[0];
      state.log_bytes_ = n[3];
    }
  }
  if (!found || state.writers_.empty()) {
    return NotFoundError("the database is not a copy of a replication log");
  }
  if (applied == state.index_) return state;
  return WrongLogError(
      Format("it was changed without the log after entry {}", state.index_));
}

void LogState::Save(const TableRows& meta, engine::Batch* batch) const {
  for (const auto& [key, value] : meta) {
    if (key.starts_with(kSummaryKey)) batch->Erase(Table::kMeta, key);
  }
  batch->Put(Table::kMeta, kSummaryKey, EncodeSummary());
  for (const auto& [id, writer] : writers_) {
    batch->Put(Table::kMeta, WriterKey(id), EncodeWriter(writer));
  }
  batch->Put(Table::kMeta, engine::meta::kConsistentIndex,
             EncodeNumber(index_.value()));
}

std::string LogState::EncodeSummary() const {
  return EncodeNumbers({log_id_, restart_index_.value(),
                        forgotten_index_.value(), snapshot_index_.value(),
                        snapshot_at_});
}

std::string LogState::EncodeWriter(const Writer& writer) {
  return EncodeNumbers(
      {writer.highest, writer.last, writer.index.value(), writer.log_bytes});
}

StatusOr<LogState::Verdict> LogState::Judge(const Envelope& header,
                                            const engine::Store& store) const {
  const auto known = writers_.find(header.writer);
  const uint64_t highest = known == writers_.end() ? 0 : known->second.highest;
  if (header.sequence <= highest) return Verdict::kStale;
  const bool maybe_forgotten = highest == 0 && forgotten_index_ != LogIndex();
  if (header.continues && header.sequence != highest + 1 && !maybe_forgotten) {
    return DataLossError(
        Format("{} is out of order: the plug-in lost or moved the entry that "
               "was appended before it",
               SharedEntryName(index_ + 1)));
  }
  if (header.kind != Envelope::Kind::kExpire) return Verdict::kApply;
  if (!store.leases().Find(header.lease)) return Verdict::kVoid;
  ASSIGN_OR_RETURN(const LogIndex renewed, RenewedAt(store, header.lease));
  return std::max(renewed, restart_index_) > header.basis ? Verdict::kVoid
                                                          : Verdict::kApply;
}

StatusOr<LogState::Verdict> LogState::Admit(const Envelope& header,
                                            uint64_t bytes,
                                            engine::Store* store) {
  ASSIGN_OR_RETURN(const Verdict verdict, Judge(header, *store));
  const std::optional<uint64_t> forgotten = Advance(header, bytes, verdict);
  store->PutRecord(Table::kMeta, WriterKey(header.writer),
                   EncodeWriter(writers_.at(header.writer)));
  if (forgotten) {
    store->EraseRecord(Table::kMeta, WriterKey(*forgotten));
    store->PutRecord(Table::kMeta, kSummaryKey, EncodeSummary());
  }
  if (verdict == Verdict::kApply) Record(header, store);
  return verdict;
}

StatusOr<LogState::Verdict> LogState::Preview(const Envelope& header,
                                              uint64_t bytes,
                                              const engine::Store& store) {
  ASSIGN_OR_RETURN(const Verdict verdict, Judge(header, store));
  Advance(header, bytes, verdict);
  return verdict;
}

std::optional<uint64_t> LogState::Advance(const Envelope& header,
                                          uint64_t bytes, Verdict verdict) {
  ++index_;
  last_writer_ = header.writer;
  log_bytes_ += bytes;
  Writer& writer = writers_[header.writer];
  writer = {.highest = std::max(writer.highest, header.sequence),
            .last = header.sequence,
            .index = index_,
            .log_bytes = log_bytes_};
  if (verdict == Verdict::kApply) {
    if (header.kind == Envelope::Kind::kRestartLeases) restart_index_ = index_;
    if (header.kind == Envelope::Kind::kSnapshotStored) {
      snapshot_index_ = std::max(snapshot_index_, header.basis);
      snapshot_at_ = log_bytes_;
    }
  }
  if (writers_.size() <= kMaxWriters) return std::nullopt;
  const auto oldest = std::ranges::min_element(
      writers_, {}, [](const auto& one) { return one.second.index; });
  forgotten_index_ = oldest->second.index;
  return writers_.extract(oldest).key();
}

void LogState::Record(const Envelope& header, engine::Store* store) const {
  using Kind = Envelope::Kind;
  switch (header.kind) {
    case Kind::kGrant:
    case Kind::kRenew:
      // A grant of an existing lease fails, as does a renewal of a missing one.
      if (store->leases().Find(header.lease).has_value() ==
          (header.kind == Kind::kRenew)) {
        store->PutRecord(Table::kMeta, RenewalKey(header.lease),
                         EncodeNumber(index_.value()));
      }
      return;
    case Kind::kRevoke:
    case Kind::kExpire:
      return store->EraseRecord(Table::kMeta, RenewalKey(header.lease));
    case Kind::kRestartLeases:
    case Kind::kSnapshotStored:
      return store->PutRecord(Table::kMeta, kSummaryKey, EncodeSummary());
    default:
      return;
  }
}

// Each entry is appended once, so a log that was restored to an earlier point
// never regains the entries that it lost.
Status LogState::CheckFollows(const LogState& earlier) const {
  if (log_id_ != earlier.log_id_) {
    return WrongLogError("the log's snapshot is that of another store");
  }
  for (const auto& [id, then] : earlier.writers_) {
    const auto now = writers_.find(id);
    const bool has_it = now == writers_.end()
                            ? forgotten_index_ >= then.index
                            : now->second.highest >= then.highest &&
                                  now->second.index >= then.index;
    if (!has_it) {
      return WrongLogError(Format(
          "the log's snapshot lacks the directory's entry {}", then.index));
    }
  }
  return Status::Ok();
}

}  // namespace strata::node
