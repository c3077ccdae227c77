#include "engine/index/time_table.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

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
// The block at which the next thinning of compacted blocks begins.
constexpr std::string_view kThinningRow = "d";
constexpr int kMaxRetiredBlocks = 2048;
// Once a block serves this many revisions, the rest of it stays, unless that
// has another user or author. Each costs a search of the key table.
constexpr size_t kDenseBlockRevisions = 16;

constexpr std::string_view kOutlineRow = "e";
constexpr int kOutlineStepsMax = 16;
// Limits the forward jumps, or gaps, in the clock's outline (see
// ReadClockOutline). A clock that steps back usually jumps ahead before or
// after that. A search for a time needs that jump too, so the outline has space
// for more gaps than steps back.
constexpr int kOutlineGapsMax = 2 * kOutlineStepsMax;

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

std::string SealOf(ChangeId id, bool tombstone, std::string_view row) {
  std::string seal;
  AppendVarint64(&seal, SealChecksum(row));
  seal += RevisionKey(id, tombstone).view();
  return seal;
}

StatusOr<std::string> EncodeSeal(const Memtable& memtable) {
  Memtable::Cursor first(&memtable, {memtable.end() - 1, 0}, memtable.end());
  RETURN_IF_ERROR(first.Next().status());
  return SealOf(first.id(), first.tombstone(), first.row());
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

// Leaves out the compacted revisions, and clears them in `block`.
void WriteSummary(Revision compacted, TimeBlock* block, Batch* batch) {
  for (Revision at = block->base(); at < std::min(compacted, block->end());
       ++at)
    (*block)[at] = {};
  if (const std::optional<TimeSpan> summary = block->Summary()) {
    batch->Put(Table::kTimes, TimeRowKey(kSummaryRow, block->base()),
               summary->Encode());
  }
}

Status EraseTimeTable(const View& view, Batch* batch) {
  const auto row = view.NewIterator(Table::kTimes);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    batch->Erase(Table::kTimes, row->key());
  }
  return row->status();
}

// Drops the stamps before `end` that no row of the key table needs, and returns
// whether there were any. Damage there is left to the rows' readers.
bool ThinStamps(const View& view, Revision end, TimeBlock* block) {
  end = std::min(end, block->end());
  std::set<std::pair<std::string_view, std::string_view>> unneeded_names;
  for (Revision at = block->base(); at < end; ++at) {
    const Stamp& stamp = (*block)[at];
    if (!stamp.user.empty() || !stamp.by.empty())
      unneeded_names.emplace(stamp.user, stamp.by);
  }
  const auto row = view.NewIterator(Table::kKey);
  bool changed = false;
  size_t needed = 0;
  ChangeId next;
  for (Revision at = block->base(); at < end; ++at) {
    Stamp& stamp = (*block)[at];
    if (!stamp.known()) continue;
    if (next.main < at) {
      row->Seek(RevisionKey({at, 0}, /*tombstone=*/false).view());
      if (!row->status().ok()) break;
      if (bool tombstone = false;
          !row->Valid() || !ParseRevisionKey(row->key(), &next, &tombstone))
        next.main = end;
    }
    if (next.main > at) {
      stamp = {};
      changed = true;
      continue;
    }
    unneeded_names.erase({stamp.user, stamp.by});
    if (++needed >= kDenseBlockRevisions && unneeded_names.empty()) break;
  }
  return changed;
}

// Returns whether the block remains. Leaves its summary to the caller.
StatusOr<bool> ThinTimeBlock(const View& view, Revision base, Revision end,
                             TimeBlock* block, Batch* batch) {
  RETURN_IF_ERROR(ReadTimeBlock(view, base, block));
  const bool changed = ThinStamps(view, end, block);
  if (!block->Summary()) {
    batch->Erase(Table::kTimes, TimeRowKey(kBlockRow, base));
    return false;
  }
  if (changed)
    batch->Put(Table::kTimes, TimeRowKey(kBlockRow, base), block->Encode());
  return true;
}

// The block of a row of this kind; nothing for any other position.
std::optional<Revision> BaseAt(const View::Iterator& row, char kind) {
  if (!row.Valid() || row.key().size() != 1 + sizeof(uint64_t) ||
      !row.key().starts_with(kind))
    return std::nullopt;
  const uint64_t base = LoadBig64(row.key().data() + 1);
  if (base > INT64_MAX - 2 * TimeBlock::kRevisions) return std::nullopt;
  return TimeBlock::BaseOf(Revision(static_cast<int64_t>(base)));
}

// Takes turns among the blocks before `end`, whose rows may have gone since.
Status ThinAgain(const View& view, Revision end, int count, Batch* batch) {
  const std::string first(1, kBlockRow);
  ASSIGN_OR_RETURN(const std::string from,
                   CopyOfRow(view, Table::kTimes, kThinningRow));
  const auto row = view.NewIterator(Table::kTimes);
  TimeBlock block;
  for (row->Seek(std::max(from, first));; row->Next()) {
    const std::optional<Revision> base = BaseAt(*row, kBlockRow);
    if (!base || *base >= end) break;
    if (count-- == 0) {
      batch->Put(Table::kTimes, kThinningRow, row->key());
      return Status::Ok();
    }
    RETURN_IF_ERROR(ThinTimeBlock(view, *base, end, &block, batch).status());
  }
  if (!from.empty()) batch->Erase(Table::kTimes, kThinningRow);
  return row->status();
}

std::string EncodeOutline(const std::vector<TimeSpan>& outline) {
  std::string row;
  for (const TimeSpan& span : outline) {
    for (const int64_t number : {span.first.value(), span.last.value(),
                                 span.first_time, span.last_time})
      AppendVarint64(&row, static_cast<uint64_t>(number));
  }
  return row;
}

// Decodes the row that summarizes the clock's jumps (see ReadClockOutline). A
// malformed row counts as empty, as a malformed block of times does.
std::vector<TimeSpan> DecodeOutline(std::string_view row) {
  std::vector<TimeSpan> outline;
  const auto consume = [&row](int64_t min, int64_t max, int64_t* number) {
    uint64_t read = 0;
    if (!ConsumeVarint64(&row, &read)) return false;
    *number = static_cast<int64_t>(read);
    return min <= *number && *number <= max;
  };
  constexpr int64_t kRevisionMax = INT64_MAX - 2 * TimeBlock::kRevisions;
  for (int64_t first = 0, last = 0, begin = 0, end = 0; !row.empty();) {
    if (!consume(last + 1, kRevisionMax, &first) ||
        !consume(first, kRevisionMax, &last) ||
        !consume(1, kMaxStampMicros, &begin) ||
        !consume(1, kMaxStampMicros, &end))
      return {};
    outline.push_back(TimeSpan::Of(Revision(first), begin));
    outline.back().Extend(TimeSpan::Of(Revision(last), end));
  }
  return outline;
}

// Adds one revision's time to the outline, the summary of the clock's jumps.
// The result depends only on the sequence of times, and not on where
// compactions have ended, so all members store the same outline.
void AddToOutline(const TimeSpan& next, std::vector<TimeSpan>* outline) {
  if (!outline->empty() && !outline->back().StepsBackTo(next) &&
      next.first_time - outline->back().last_time <= kDisorderMicros)
    return outline->back().Extend(next);
  outline->push_back(next);
  const auto gap_after = [](auto span) {
    return span[1].first_time - span[0].last_time;
  };
  int steps = 0, gaps = 0;
  auto oldest_step = outline->end(), shortest_gap = outline->end();
  for (auto span = outline->begin(); span + 1 != outline->end(); ++span) {
    if (gap_after(span) < 0) {
      if (steps++ == 0) oldest_step = span;
    } else if (gaps++ == 0 || gap_after(span) < gap_after(shortest_gap)) {
      shortest_gap = span;
    }
  }
  if (steps > kOutlineStepsMax) {
    outline->erase(outline->begin(), oldest_step + 1);
  } else if (gaps > kOutlineGapsMax) {
    shortest_gap->Extend(shortest_gap[1]);
    outline->erase(shortest_gap + 1);
  }
}

// Adds the times of the revisions in [from, end) to the stored outline, the
// summary of the clock's jumps. It skips those that the outline has already.
Status ExtendOutline(const View& view, Revision from, Revision end,
                     Batch* batch) {
  ASSIGN_OR_RETURN(std::vector<TimeSpan> outline, ReadClockOutline(view));
  if (!outline.empty()) from = std::max(from, outline.back().last + 1);
  if (from >= end) return Status::Ok();
  const auto row = view.NewIterator(Table::kTimes);
  for (row->Seek(TimeRowKey(kBlockRow, from));; row->Next()) {
    const std::optional<Revision> base = BaseAt(*row, kBlockRow);
    if (!base || *base >= end) break;
    const auto times = TimeBlock::Times(row->value());
    const Revision stop = std::min(end, *base + TimeBlock::kRevisions);
    for (Revision at = std::max(from, *base); at < stop; ++at) {
      if (const Stamp stamp = {times[at - *base]}; stamp.known())
        AddToOutline(TimeSpan::Of(at, stamp.micros), &outline);
    }
  }
  if (!outline.empty())
    batch->Put(Table::kTimes, kOutlineRow, EncodeOutline(outline));
  return row->status();
}

}  // namespace

StatusOr<Revision> SealedRevision(const View& view) {
  ASSIGN_OR_RETURN(const std::string seal,
                   CopyOfRow(view, Table::kTimes, kSealRow));
  return CheckSeal(view, seal);
}

StatusOr<std::string_view> SeekTimeBlock(Revision revision,
                                         View::Iterator* row) {
  const std::string key = TimeRowKey(kBlockRow, revision);
  if (!row->Valid() || row->key() != key) row->Seek(key);
  RETURN_IF_ERROR(row->status());
  return row->Valid() && row->key() == key ? row->value() : std::string_view();
}

Status ReadTimeBlock(const View& view, Revision revision, TimeBlock* block) {
  const auto row = view.NewIterator(Table::kTimes);
  ASSIGN_OR_RETURN(const std::string_view bytes,
                   SeekTimeBlock(revision, row.get()));
  block->Load(TimeBlock::BaseOf(revision), bytes);
  return Status::Ok();
}

Status ForEachTimeSpan(
    const View& view, Revision from,
    const std::function<StatusOr<bool>(const TimeSpan&)>& visit) {
  const auto row = view.NewIterator(Table::kTimes);
  for (row->Seek(TimeRowKey(kSummaryRow, from));
       row->Valid() && row->key().starts_with(kSummaryRow); row->Next()) {
    if (const auto span = TimeSpan::Decode(row->value())) {
      ASSIGN_OR_RETURN(const bool more, visit(*span));
      if (!more) break;
    }
  }
  return row->status();
}

StatusOr<std::vector<TimeSpan>> ReadClockOutline(const View& view) {
  ASSIGN_OR_RETURN(const std::string row,
                   CopyOfRow(view, Table::kTimes, kOutlineRow));
  return DecodeOutline(row);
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
      if (block.base() < compacted) ThinStamps(view, compacted, &block);
    } else {
      block.Load(TimeBlock::BaseOf(at), "");
    }
    for (const Revision stop = std::min(end, block.end()); at < stop; ++at) {
      block[at] = memtable.StampAt(at);
    }
    if (!block.Summary()) continue;
    batch->Put(Table::kTimes, TimeRowKey(kBlockRow, block.base()),
               block.Encode());
    WriteSummary(compacted, &block, batch);
  }
  ASSIGN_OR_RETURN(const std::string next_seal, EncodeSeal(memtable));
  batch->Put(Table::kTimes, kSealRow, next_seal);
  return Status::Ok();
}

// A block without a summary is retired. Two are thinned again for each one that
// remains, so the unneeded ones stay a bounded share.
Status DropTimesBefore(const View& view, Revision revision, Batch* batch) {
  const auto row = view.NewIterator(Table::kTimes);
  row->SeekToFirst();
  std::optional<Revision> first;
  int remaining = 0;
  for (int i = 0; i < kMaxRetiredBlocks; ++i, row->Next()) {
    const std::optional<Revision> base = BaseAt(*row, kSummaryRow);
    if (!base) break;
    const std::optional<TimeSpan> span = TimeSpan::Decode(row->value());
    if (span && span->first >= revision) break;
    if (!first) {
      first = *base;
      RETURN_IF_ERROR(
          ExtendOutline(view, span ? span->first : *base, revision, batch));
    }
    batch->Erase(Table::kTimes, row->key());
    TimeBlock block;
    ASSIGN_OR_RETURN(const bool remains,
                     ThinTimeBlock(view, *base, revision, &block, batch));
    WriteSummary(revision, &block, batch);
    remaining += remains ? 1 : 0;
  }
  RETURN_IF_ERROR(row->status());
  return first ? ThinAgain(view, *first, 2 * remaining + 8, batch)
               : Status::Ok();
}

Status StampSkippedTo(const View& view, Revision revision, Batch* batch) {
  ASSIGN_OR_RETURN(const Revision sealed, SealedRevision(view));
  ASSIGN_OR_RETURN(const Revision compacted,
                   CompactionIn(view, meta::kScheduledCompact));
  const auto later = view.NewIterator(Table::kKey);
  later->Seek(RevisionKey({sealed + 1, 0}, /*tombstone=*/false).view());
  if (sealed == Revision() || compacted > sealed || later->Valid() ||
      !later->status().ok() ||
      revision > Revision(INT64_MAX - 2 * TimeBlock::kRevisions))
    return later->status();
  TimeBlock block;
  RETURN_IF_ERROR(ReadTimeBlock(view, sealed, &block));
  if (!block[sealed].known()) return Status::Ok();
  const Stamp stamp = {.micros = block[sealed].micros + 1};
  RETURN_IF_ERROR(ReadTimeBlock(view, revision, &block));
  block[revision] = stamp;
  batch->Put(Table::kTimes, TimeRowKey(kBlockRow, revision), block.Encode());
  ASSIGN_OR_RETURN(const Revision finished,
                   CompactionIn(view, meta::kFinishedCompact));
  WriteSummary(finished, &block, batch);
  batch->Put(Table::kTimes, kSealRow,
             SealOf({revision, 0}, /*tombstone=*/false, ""));
  return Status::Ok();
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
  ASSIGN_OR_RETURN(const Revision compacted,
                   CompactionIn(view, meta::kFinishedCompact));
  const auto row = view.NewIterator(Table::kTimes);
  TimeBlock block;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    if (row->key() == kOutlineRow) {
      const std::vector<TimeSpan> outline = DecodeOutline(row->value());
      if (!outline.empty() && outline.back().last <= last) continue;
    }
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
      if (block.Summary())
        batch->Put(Table::kTimes, row->key(), block.Encode());
    }
    WriteSummary(compacted, &block, batch);
  }
  if (block.base() >= Revision()) {
    std::string seal(1, '\0');  // no checksum
    seal += RevisionKey({last, 0}, /*tombstone=*/false).view();
    batch->Put(Table::kTimes, kSealRow, seal);
  }
  return row->status();
}

}  // namespace strata::engine
