#include "engine/index/time_table.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "engine/key_value.h"
#include "engine/meta.h"

namespace strata::engine {
namespace {

// Summaries are stored together, so that a search reads few pages. The seal is
// next to the last block, which the same flush writes.
constexpr char kSummaryRow = 'a';
constexpr char kBlockRow = 'b';
constexpr std::string_view kSealRow = "c";

// Every reader checks the sealed row, so a larger one is not checked.
constexpr size_t kMaxSealedRowBytes = 4 << 10;
constexpr int kMaxDroppedBlocks = 1 << 16;

std::string TimeRowKey(char kind, Revision revision) {
  return kind + meta::EncodeNumber(TimeBlock::BaseOf(revision).value());
}

// Empty if there is no such row. View::Get might keep a copy in the view.
StatusOr<std::string> CopyOfRow(const View& view, Table table,
                                std::string_view key) {
  const auto row = view.NewIterator(table);
  row->Seek(key);
  RETURN_IF_ERROR(row->status());
  return std::string(row->Valid() && row->key() == key ? row->value() : "");
}

// 0 if there was none.
StatusOr<Revision> CompactionIn(const View& view, std::string_view record) {
  ASSIGN_OR_RETURN(const std::string bytes,
                   CopyOfRow(view, Table::kMeta, record));
  ChangeId id;
  bool tombstone = false;
  return ParseRevisionKey(bytes, &id, &tombstone) ? id.main : Revision();
}

// 0 stands for a row that is not checked.
uint64_t SealChecksum(std::string_view row) {
  return row.size() > kMaxSealedRowBytes ? 0 : uint64_t{1} + crc32c::Value(row);
}

std::string EncodeSeal(const Memtable& memtable) {
  std::string seal;
  memtable.ForEachAt(memtable.end() - 1, [&](const Memtable::Entry& entry) {
    if (!seal.empty()) return;
    AppendVarint64(&seal, SealChecksum(entry.value));
    seal += RevisionKey(entry.id, entry.tombstone).view();
  });
  return seal;
}

// As SealedRevision.
StatusOr<Revision> CheckSeal(const View& view, std::string_view seal) {
  uint64_t checksum = 0;
  ChangeId id;
  bool tombstone = false;
  if (!ConsumeVarint64(&seal, &checksum) ||
      !ParseRevisionKey(seal, &id, &tombstone)) {
    return Revision();
  }
  if (checksum == 0) return id.main;
  const std::shared_ptr<const View> fork = view.Fork();
  const View& rows = fork != nullptr ? *fork : view;
  ASSIGN_OR_RETURN(auto row, rows.GetUnverified(Table::kKey, seal));
  if (row && SealChecksum(*row) == checksum) return id.main;
  ASSIGN_OR_RETURN(row, rows.Get(Table::kKey, seal));  // reports damage
  ASSIGN_OR_RETURN(const Revision compacted,
                   CompactionIn(view, meta::kScheduledCompact));
  return !row && id.main <= compacted ? id.main : Revision();
}

void WriteTimeBlock(const TimeBlock& block, Batch* batch) {
  const std::optional<TimeSpan> summary = block.Summary();
  if (!summary.has_value()) return;
  batch->Put(Table::kTimes, TimeRowKey(kSummaryRow, block.base()),
             summary->Encode());
  batch->Put(Table::kTimes, TimeRowKey(kBlockRow, block.base()),
             block.Encode());
}

Status EraseTimeTable(const View& view, Batch* batch) {
  const auto row = view.NewIterator(Table::kTimes);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    batch->Erase(Table::kTimes, row->key());
  }
  return row->status();
}

}  // namespace

StatusOr<Revision> SealedRevision(const View& view) {
  ASSIGN_OR_RETURN(const std::string seal,
                   CopyOfRow(view, Table::kTimes, kSealRow));
  return CheckSeal(view, seal);
}

Status ReadTimeBlock(const View& view, Revision revision, TimeBlock* block) {
  ASSIGN_OR_RETURN(
      const std::string bytes,
      CopyOfRow(view, Table::kTimes, TimeRowKey(kBlockRow, revision)));
  block->Load(TimeBlock::BaseOf(revision), bytes);
  return Status::Ok();
}

Status ForEachTimeSpan(const View& view, Revision from,
                       const std::function<Status(const TimeSpan&)>& visit) {
  const auto row = view.NewIterator(Table::kTimes);
  for (row->Seek(TimeRowKey(kSummaryRow, from));
       row->Valid() && row->key().starts_with(kSummaryRow); row->Next()) {
    if (const auto span = TimeSpan::Decode(row->value())) {
      RETURN_IF_ERROR(visit(*span));
    }
  }
  return row->status();
}

Status FlushTimes(const View& view, const Memtable& memtable, Batch* batch) {
  ASSIGN_OR_RETURN(const std::string seal,
                   CopyOfRow(view, Table::kTimes, kSealRow));
  if (seal.empty() && !memtable.has_stamps()) return Status::Ok();
  ASSIGN_OR_RETURN(const Revision sealed, CheckSeal(view, seal));
  ASSIGN_OR_RETURN(const Revision compacted,
                   CompactionIn(view, meta::kFinishedCompact));
  const bool is_valid = sealed != Revision();
  RETURN_IF_ERROR(is_valid ? DropTimesBefore(view, compacted, batch)
                           : EraseTimeTable(view, batch));
  const Revision end = memtable.end();
  if (end == memtable.first()) return Status::Ok();
  TimeBlock block;
  for (Revision at = memtable.first(); at < end;) {
    if (is_valid && at == memtable.first()) {
      RETURN_IF_ERROR(ReadTimeBlock(view, at, &block));
      block.ClearBefore(compacted);
    } else {
      block.Load(TimeBlock::BaseOf(at), "");
    }
    for (const Revision stop = std::min(end, block.end()); at < stop; ++at) {
      block[at] = memtable.StampAt(at);
    }
    WriteTimeBlock(block, batch);
  }
  batch->Put(Table::kTimes, kSealRow, EncodeSeal(memtable));
  return Status::Ok();
}

Status DropTimesBefore(const View& view, Revision revision, Batch* batch) {
  const auto row = view.NewIterator(Table::kTimes);
  row->SeekToFirst();
  for (int i = 0; i < kMaxDroppedBlocks && row->Valid() &&
                  row->key().starts_with(kSummaryRow);
       ++i, row->Next()) {
    const std::optional<TimeSpan> span = TimeSpan::Decode(row->value());
    if (span && span->first >= revision) break;
    batch->Erase(Table::kTimes, row->key());
    batch->Erase(Table::kTimes, kBlockRow + std::string(row->key().substr(1)));
    if (!span || span->last < revision) continue;
    TimeBlock block;
    RETURN_IF_ERROR(ReadTimeBlock(view, revision, &block));
    block.ClearBefore(revision);
    WriteTimeBlock(block, batch);
  }
  return row->status();
}

StatusOr<Revision> UncheckedSeal(const View& view) {
  ASSIGN_OR_RETURN(const std::string row,
                   CopyOfRow(view, Table::kTimes, kSealRow));
  std::string_view seal = row;
  uint64_t checksum = 0;
  ChangeId id;
  bool tombstone = false;
  const bool valid = ConsumeVarint64(&seal, &checksum) &&
                     ParseRevisionKey(seal, &id, &tombstone);
  return valid ? id.main : Revision();
}

bool IsTimeBlockKey(std::string_view key) {
  return key.size() == 1 + sizeof(uint64_t) && key[0] == kBlockRow &&
         LoadBig64(&key[1]) % TimeBlock::kRevisions == 0 &&
         LoadBig64(&key[1]) < INT64_MAX - TimeBlock::kRevisions;
}

Status ResealTimes(const View& view, Revision last, Batch* batch) {
  const auto row = view.NewIterator(Table::kTimes);
  TimeBlock block;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    if (!IsTimeBlockKey(row->key())) {
      batch->Erase(Table::kTimes, row->key());
      continue;
    }
    const Revision base(static_cast<int64_t>(LoadBig64(&row->key()[1])));
    block.Load(base, row->value());
    if (block.end() > last + 1) {
      for (Revision at = std::max(base, last + 1); at < block.end(); ++at) {
        block[at] = {};
      }
      batch->Erase(Table::kTimes, row->key());
      WriteTimeBlock(block, batch);
    } else if (const std::optional<TimeSpan> summary = block.Summary()) {
      batch->Put(Table::kTimes, TimeRowKey(kSummaryRow, base),
                 summary->Encode());
    }
  }
  if (block.base() >= Revision()) {
    batch->Put(
        Table::kTimes, kSealRow,
        '\0' + std::string(RevisionKey({last, 0}, /*tombstone=*/false).view()));
  }
  return row->status();
}

}  // namespace strata::engine
