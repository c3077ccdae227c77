#include "engine/store/ingest.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/crc32c.h"
#include "base/host/fault_domain.h"
#include "engine/index/time_table.h"
#include "engine/key_value.h"
#include "engine/store/plain_ops.h"
#include "engine/store/store_impl.h"

namespace strata::engine {
namespace {

// A part stays in the CPU's cache until the backend has copied it.
constexpr size_t kIngestPartBytes = 128 << 10;
constexpr size_t kIngestRowOverhead = 64;
// A cursor that is further behind searches instead.
constexpr int kStepsBeforeSeek = 8;

std::string FirstKeyOf(const SortedPuts& puts) {
  std::string_view ops = puts.batches.front();
  PlainOp put;
  CHECK(ConsumeOp(&ops, &put));
  return std::string(puts.prefix).append(put.key);
}

// Adds the times, and records that the side tables cover the new revisions.
Status AddSeals(const Ingestion& rows, const AppliedState& state, Batch* part) {
  RETURN_IF_ERROR(
      FlushTimes(*state.keyspace()->CurrentState()->view, rows.times(), part));
  if (state.deadlines()->count() == 0) return Status::Ok();
  // Otherwise the revisions would seem to be another program's.
  ASSIGN_OR_RETURN(const auto stored,
                   state.keyspace()->CurrentState()->Record(
                       Table::kDeadlines, DeadlineSummary::kKey));
  if (!stored.has_value()) return UnavailableError("no summary of deadlines");
  ASSIGN_OR_RETURN(DeadlineSummary summary, DeadlineSummary::Decode(*stored));
  summary.revision = rows.last();
  part->Put(Table::kDeadlines, DeadlineSummary::kKey, summary.Encode());
  return Status::Ok();
}

}  // namespace

Ingestion::Ingestion(const SortedPuts& puts, const Stamp& stamp, Revision first,
                     IndexKeeper::NewRun run)
    : puts_(puts),
      stamp_(stamp),
      below_(std::move(run.below)),
      joined_(std::move(run.joined)),
      value_bytes_(run.value_bytes),
      previous_(below_, /*reverse=*/false),
      writer_(std::move(run.output),
              puts.puts + (joined_ != nullptr ? joined_->summary().keys : 0),
              joined_ != nullptr
                  ? std::min(run.value_bytes, joined_->copies().complete)
                  : run.value_bytes),
      times_(/*sequence=*/0, first),
      id_{first - 1, 0},
      key_(puts.prefix) {}

Status Ingestion::Begin(std::string_view first_key) {
  RETURN_IF_ERROR(previous_.Seek(first_key));
  if (joined_ == nullptr) return Status::Ok();
  MergeCursor cursor({&joined_, 1}, /*reverse=*/false);
  RETURN_IF_ERROR(cursor.Seek({}));
  while (cursor.Valid()) {
    KeyRecord record = cursor[0];
    record.LimitValue(value_bytes_);
    RETURN_IF_ERROR(writer_.Add(record));
    for (uint64_t i = 0; i < record.older; ++i) {
      ASSIGN_OR_RETURN(const KeyState change, record.Change(i));
      RETURN_IF_ERROR(writer_.AddOlder(change));
    }
    RETURN_IF_ERROR(cursor.Next());
  }
  return Status::Ok();
}

StatusOr<const KeyRecord*> Ingestion::FindPrevious(std::string_view key) {
  for (int steps = 0; previous_.Valid(); ++steps) {
    const int order = previous_.key().compare(key);
    if (order == 0 && previous_[0].live()) return &previous_[0];
    if (order >= 0) break;
    RETURN_IF_ERROR(steps < kStepsBeforeSeek ? previous_.Next()
                                             : previous_.Seek(key));
  }
  return static_cast<const KeyRecord*>(nullptr);
}

StatusOr<std::string_view> Ingestion::AddRow(std::string_view key,
                                             std::string_view value,
                                             Batch* part) {
  KeyRecord record = {
      .key = key,
      .newest = {.id = id_, .create_revision = id_.main, .version = 1},
      .value = value,
      .detail = RowDetail::kValue};
  if (previous_.Valid()) {
    ASSIGN_OR_RETURN(const KeyRecord* const previous, FindPrevious(key));
    if (previous != nullptr) {
      record.live_before = true;
      record.newest.create_revision = previous->newest.create_revision;
      record.newest.version = previous->newest.version + 1;
      if (previous->lease != LeaseId() || !previous->Serves(/*keys_only=*/true))
        leased_.emplace_back(key);
    }
  }
  const KeyValue kv = record.ToKeyValue(/*keys_only=*/false);
  const size_t size = KeyValueSize(kv);
  char* const bytes = rows_.Allocate(size);
  EncodeKeyValue(kv, bytes);
  const std::string_view row(bytes, size);
  part->PutBorrowed(Table::kKey, RevisionKey(id_, /*tombstone=*/false).view(),
                    row);
  record.newest.checksum = crc32c::Value(row);
  record.LimitValue(value_bytes_);
  RETURN_IF_ERROR(writer_.Add(record));
  put_bytes_ += key.size() + value.size();
  return row;
}

StatusOr<bool> Ingestion::AddRows(Batch* part) {
  if (next_batch_ == 0) RETURN_IF_ERROR(Begin(FirstKeyOf(puts_)));
  rows_.Clear();
  const size_t batches = puts_.batches.size();
  for (size_t bytes = 0; bytes < kIngestPartBytes; ++id_.sub) {
    if (rest_.empty()) {
      if (next_batch_ == batches) return false;
      rest_ = puts_.batches[next_batch_++];
      id_ = {id_.main + 1, 0};
    }
    PlainOp put;
    CHECK(ConsumeOp(&rest_, &put));
    if (!puts_.prefix.empty()) {
      key_.resize(puts_.prefix.size());
      put.key = key_.append(put.key);
    }
    ASSIGN_OR_RETURN(const std::string_view row,
                     AddRow(put.key, put.value, part));
    bytes += row.size() + kIngestRowOverhead;
    if (id_.sub > 0) continue;
    const size_t kept = next_batch_ == batches ? row.size() : 1;
    row.copy(times_.Append(id_, kept, /*tombstone=*/false), kept);
    if (stamp_.known()) times_.AddStamp(id_.main, stamp_);
  }
  return true;
}

// --- the store's part ---

// Most of the waiting for the disk comes before the apply thread's turn, so
// that writes continue meanwhile.
void StoreImpl::Ingest(const std::function<void(const IngestPuts&)>& turn) {
  const WorkScope work(&worker_);
  if (FaultDomain::CurrentIsBroken()) return;
  const bool ready = FaultDomain::Critical([this]() NO_THREAD_SAFETY_ANALYSIS {
    return state_.flusher()->FlushAll().ok() && index_keeper_.PrepareForRun();
  });
  if (!ready) return;
  turn([this](const SortedPuts& puts, const Stamp& stamp, LogIndex index,
              Term term) NO_THREAD_SAFETY_ANALYSIS {
    return IngestNow(puts, stamp, index, term);
  });
  FaultDomain::Critical(
      [this]() NO_THREAD_SAFETY_ANALYSIS { index_keeper_.EndRun(); });
}

StatusOr<Revision> StoreImpl::IngestNow(const SortedPuts& puts,
                                        const Stamp& stamp, LogIndex index,
                                        Term term) {
  const Revision before = revision();
  MemtableFlusher* const flusher = state_.flusher();
  if (!state_.MayIngest() || !flusher->FlushAll().ok()) return before;
  const MutexLock no_rebuild(state_.damage()->rebuild_mutex());
  std::optional<IndexKeeper::NewRun> begun =
      index_keeper_.BeginRun(FirstKeyOf(puts));
  if (!begun.has_value()) return before;
  const bool joins = begun->joined != nullptr;
  Ingestion rows(puts, stamp, before + 1, *std::move(begun));
  Memtable entry(/*sequence=*/0, before + 1);
  entry.EndEntry(index, term);
  SortedRun::Pointer run;
  const auto next = [&](Batch* part) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const bool more, rows.AddRows(part));
    if (more) return true;
    entry.AddRecordsTo(level_, part);
    RETURN_IF_ERROR(AddSeals(rows, state_, part));
    ASSIGN_OR_RETURN(run, rows.FinishRun());
    return false;
  };
  bool supplied = true;
  const Status written = backend_->WriteParts([&](Batch* part) {
    StatusOr<bool> more = next(part);
    supplied = more.ok();
    return more;
  });
  // Ordinary writes of the same puts meet these errors too, and report them.
  if (!supplied) return before;
  if (!written.ok()) {
    if (flusher->Survives(written) || IsDamage(written)) return before;
    return written;
  }
  const Status synced = backend_->Sync();
  auto view = synced.ok() ? backend_->NewView() : synced;
  if (!view.ok()) {
    // Unlike a flush, this write cannot be tried again.
    const Status fatal = view.status().code() == Code::kResourceExhausted
                             ? InternalError(view.status().message())
                             : view.status();
    flusher->Survives(fatal);
    return fatal;
  }
  state_.NoteIngested(puts.puts, rows.put_bytes(), rows.leased());
  index_keeper_.CountRun(puts.puts);
  flusher->ShowIngested(*std::move(view), rows.last(), index,
                        [&](KeyIndex* keys) { keys->AddRun(run, joins); });
  return rows.last();
}

}  // namespace strata::engine
