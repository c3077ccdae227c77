#include "engine/store/past_reader.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "engine/history_gap.h"
#include "engine/keyspace/read_changes.h"

namespace strata::engine {
namespace {

constexpr size_t kPastPageKeys = 64;
constexpr size_t kBlockWork = 128;
constexpr size_t kFindWork = 8;
constexpr size_t kEntriesPerWork = 4;
// Each slice decompresses its first block again, so it must read several.
constexpr size_t kPastSliceWork = 4096;
constexpr size_t kPastSliceBytes = 4 << 20;

std::optional<Timestamp> DeadlineFromMillis(int64_t millis) {
  if (millis <= 0 || millis > kMaxStampMicros / 1000) return std::nullopt;
  return Timestamp(std::chrono::milliseconds(millis));
}

PastChange PutOf(const keep::Version& version) {
  return {.kv = version.kv,
          .stamp = version.stamp,
          .deadline = DeadlineFromMillis(version.deadline_millis)};
}

PastChange DeleteOf(const keep::Version& version) {
  return {.is_delete = true,
          .kv = {.key = version.kv.key, .mod_revision = version.end.main},
          .stamp = version.delete_stamp,
          .deadline = DeadlineFromMillis(version.deadline_millis)};
}

// Collects the smallest keys of a span, from sources in the order of
// keep::HeadOf.
struct SmallestKeys {
  // Whether this key, or a later one of its source, may be among them.
  bool Wants(std::string_view key) const {
    const std::string_view head = keep::HeadOf(key);
    return span.EndsAfter(head) && (keys.size() < max || head < *keys.rbegin());
  }
  void Add(std::string_view key) {
    if (span.Contains(key)) keys.emplace(key);
    if (keys.size() > max) keys.erase(std::prev(keys.end()));
  }

  keep::KeySpan span;
  size_t max;
  std::set<std::string> keys = {};
};

}  // namespace

keep::VersionCursor& PastReader::versions() {
  return versions_ ? *versions_ : versions_.emplace(kept_.view());
}

size_t PastReader::work() const {
  return work_ + (versions_ ? versions_->blocks_read() * kBlockWork : 0);
}

bool PastReader::SliceIsOver() const {
  return work() > kPastSliceWork ||
         (versions_ && versions_->bytes_read() > kPastSliceBytes);
}

// --- coverage ---

Revision PastReader::FloorOf(std::string_view key) const {
  return std::max(kept_.policy().FloorOf(key, kept_.compacted()),
                  std::min(kept_.progress().gap.revision, kept_.compacted()));
}

Status PastReader::Refusal(const keep::KeySpan& keys) const {
  HistoryGap gap = kept_.GapOf(keys.begin);
  gap.begin = keys.begin;
  gap.end = keys.end;
  return errors::NotKept(gap);
}

Status PastReader::CheckFloors(const keep::KeySpan& keys, Revision at) const {
  if (at > kept_.revision()) return errors::FutureRevision();
  if (at >= kept_.compacted()) return Status::Ok();
  for (const keep::KeySpan& part : kept_.policy().Split(keys)) {
    if (at < FloorOf(part.begin)) return Refusal(part);
  }
  return at < kept_.oldest() ? errors::Compacted() : Status::Ok();
}

// Until the sweep of a purge has written its marks, the index stands in for
// them.
StatusOr<std::optional<HistoryGap>> PastReader::PurgeGap(std::string_view key,
                                                         Revision at) {
  keep::Floor floor;
  if (const Revision purged = kept_.PendingPurge(key); purged > Revision()) {
    ASSIGN_OR_RETURN(const auto record, rows_.RecordAt(key, purged));
    if (record && at < purged && at < record->id.main)
      floor = kept_.WithTime(record->id.main);
  } else if (at < kept_.intact()) {
    const std::string row = keep::RowKeyOf(keep::kMarkRow, key);
    ASSIGN_OR_RETURN(const auto value,
                     kept_.state()->Record(Table::kKept, row));
    if (value) {
      ASSIGN_OR_RETURN(const auto mark,
                       keep::DecodeRow<keep::Mark>(row, *value));
      floor = mark.floor;
    }
  }
  if (floor.revision <= at) return std::optional<HistoryGap>();
  return std::optional(
      HistoryGap{.begin = std::string(key),
                 .end = std::string(key) + '\0',
                 .cause = HistoryGap::Cause::kPurged,
                 .prefix = kept_.policy().RuleOf(key).rule.prefix,
                 .oldest_revision = floor.revision,
                 .oldest_time = Stamp{.micros = floor.micros}.time()});
}

Status PastReader::AddPurgeGaps(const keep::KeySpan& keys, Revision at,
                                size_t max, std::vector<HistoryGap>* gaps) {
  SmallestKeys purged = {keys, max};
  RETURN_IF_ERROR(keep::ForEachRow(
      kept_.view(), keep::RowKeyOf(keep::kMarkRow, keep::HeadOf(keys.begin)),
      [&](auto key, auto value) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const auto mark,
                         keep::DecodeRow<keep::Mark>(key, value));
        if (mark.floor.revision > at &&
            kept_.PendingPurge(mark.key) == Revision())
          purged.Add(mark.key);
        return purged.Wants(mark.key);
      }));
  for (const keep::Sweep& sweep : kept_.sweeps()) {
    if (sweep.kind != keep::Sweep::Kind::kPurge) continue;
    for (keep::KeySpan rest = keys.Within(sweep.keys);
         purged.Wants(rest.begin);) {
      ASSIGN_OR_RETURN(const auto page,
                       rows_.Keys(rest, at + 1, kPastPageKeys));
      if (page.empty()) break;
      for (const std::string& key : page) {
        ASSIGN_OR_RETURN(const auto gap, PurgeGap(key, at));
        if (gap) purged.Add(key);
      }
      rest.begin = page.back() + '\0';
    }
  }
  for (const std::string& key : purged.keys) {
    ASSIGN_OR_RETURN(auto gap, PurgeGap(key, at));
    if (gap) gaps->push_back(*std::move(gap));
  }
  return Status::Ok();
}

StatusOr<std::vector<HistoryGap>> PastReader::Gaps(const keep::KeySpan& keys,
                                                   Revision at, size_t max) {
  if (at > kept_.revision()) return errors::FutureRevision();
  at = std::max(at, Revision(1));
  return Recover([&]() -> StatusOr<std::vector<HistoryGap>> {
    std::vector<HistoryGap> gaps;
    for (keep::KeySpan& part : kept_.policy().Split(keys)) {
      if (at >= kept_.compacted() || gaps.size() >= max) break;
      HistoryGap gap = kept_.GapOf(part.begin);
      if (at >= gap.oldest_revision) {
        RETURN_IF_ERROR(AddPurgeGaps(part, at, max - gaps.size(), &gaps));
        continue;
      }
      gap.begin = std::move(part.begin);
      gap.end = std::move(part.end);
      gaps.push_back(std::move(gap));
    }
    return gaps;
  });
}

// --- one key ---

StatusOr<PastChange> PastReader::ReadRecent(std::string_view key,
                                            const KeyState& state,
                                            bool with_stamp) {
  const Revision revision = state.id.main;
  PastChange change = {.is_delete = state.tombstone(),
                       .kv = {.key = key, .mod_revision = revision}};
  if (!change.is_delete) {
    ASSIGN_OR_RETURN(change.kv, rows_.Value(state));
  }
  if (with_stamp) {
    ASSIGN_OR_RETURN(change.stamp, rows_.StampOf(revision));
  }
  ASSIGN_OR_RETURN(
      const int64_t deadline,
      rows_.DeadlineAt(key, change.is_delete ? revision - 1 : revision));
  change.deadline = DeadlineFromMillis(deadline);
  work_ += kFindWork + change.kv.value.size() / RangeScan::kBytesPerWork;
  return change;
}

StatusOr<std::optional<PastChange>> PastReader::FindStored(std::string_view key,
                                                           Revision at) {
  const Revision purged = kept_.PendingPurge(key);
  ASSIGN_OR_RETURN(const auto record,
                   rows_.RecordAt(key, std::max(at, purged)));
  if (record && record->id.main <= at) {
    ASSIGN_OR_RETURN(const PastChange put,
                     ReadRecent(key, *record, /*with_stamp=*/false));
    return std::optional(put);
  }
  if (at >= purged && at < kept_.intact()) {
    RETURN_IF_ERROR(versions().Seek(key, EndOf(at)));
    const keep::Version* const version = versions().get();
    if (version != nullptr && version->kv.key == key) {
      if (version->end.main > at) return std::optional(PutOf(*version));
      // History lists this delete, even if a loss follows it.
      if (version->deleted && version->end.main == at)
        return std::optional<PastChange>();
    }
  }
  if (at < kept_.progress().gap.revision)
    return Refusal(keep::KeySpan::OfKey(key));
  ASSIGN_OR_RETURN(const auto gap, PurgeGap(key, at));
  if (gap) return errors::NotKept(*gap);
  return std::optional<PastChange>();
}

StatusOr<std::optional<PastChange>> PastReader::Find(std::string_view key,
                                                     Revision at) {
  work_ += kFindWork;
  if (at > kept_.revision()) return errors::FutureRevision();
  const Revision floor = kept_.policy().FloorOf(key, kept_.compacted());
  auto found = Recover([&] { return FindStored(key, std::max(at, floor)); });
  if (at >= floor || !found.ok() || (*found && (*found)->kv.mod_revision <= at))
    return found;
  return Refusal(keep::KeySpan::OfKey(key));
}

Status PastReader::ForEachChange(std::string_view key, ChangeId from,
                                 const Visit& visit) {
  const Revision floor = std::max(
      kept_.policy().FloorOf(key, kept_.compacted()), kept_.PendingPurge(key));
  const Revision boundary = std::max(floor, kept_.intact());
  for (ChangeId at = std::max(from, EndOf(boundary));;) {
    ASSIGN_OR_RETURN(const auto state,
                     Recover([&] { return rows_.Last(key, at); }));
    if (!state || state->id > from) break;
    const bool is_last = state->id.main <= boundary;
    if (is_last && state->tombstone()) break;
    ASSIGN_OR_RETURN(const PastChange change, Recover([&] {
                       return ReadRecent(key, *state, /*with_stamp=*/true);
                     }));
    if (!visit(state->id, change)) return Status::Ok();
    at = ChangeBefore(state->id);
    if (is_last) break;
  }
  if (floor >= kept_.intact()) return Status::Ok();
  Status read = ForEachKeptChange(key, std::min(from, EndOf(kept_.intact())),
                                  floor, visit);
  keyspace_.damage->ReportBackend(read);
  return read;
}

Status PastReader::ForEachKeptChange(std::string_view key, ChangeId from,
                                     Revision floor, const Visit& visit) {
  RETURN_IF_ERROR(versions().Seek(key, from));
  while (const keep::Version* const version = versions().get()) {
    if (version->kv.key != key || version->end.main <= floor) break;
    ++work_;
    // An unfinished save may have copied a version that the index has too.
    if (version->end.main <= kept_.intact()) {
      if (version->deleted && version->end <= from &&
          !visit(version->end, DeleteOf(*version)))
        break;
      if (!visit(version->begin, PutOf(*version))) break;
    }
    RETURN_IF_ERROR(versions().Next());
  }
  return Status::Ok();
}

// --- listing ---

StatusOr<std::set<std::string>> PastReader::NextKeys(keep::KeySpan* rest,
                                                     size_t max) {
  SmallestKeys page = {*rest, std::min(max, kPastPageKeys)};
  RETURN_IF_ERROR(Recover([&]() -> Status {
    ASSIGN_OR_RETURN(const auto recent,
                     rows_.Keys(*rest, Revision(), page.max));
    page.keys.insert(recent.begin(), recent.end());
    const size_t bytes_max = versions().bytes_read() + kPastSliceBytes;
    RETURN_IF_ERROR(
        versions().Seek(keep::HeadOf(rest->begin), EndOf(keep::kNever)));
    while (versions().get() != nullptr &&
           page.Wants(versions().get()->kv.key)) {
      const std::string key(versions().get()->kv.key);
      page.Add(key);
      // Large values end the page early. Long keys are not stored in order.
      if (versions().bytes_read() > bytes_max && key == keep::HeadOf(key) &&
          page.keys.contains(key)) {
        page.keys.erase(page.keys.upper_bound(key), page.keys.end());
        page.max = page.keys.size();
        break;
      }
      RETURN_IF_ERROR(versions().Seek(key, ChangeId()));
    }
    return Status::Ok();
  }));
  work_ += kFindWork + page.keys.size();
  if (page.keys.size() < page.max) {
    rest->end = rest->begin;
  } else {
    rest->begin = *page.keys.rbegin() + '\0';
  }
  return std::move(page.keys);
}

// Blocks are read only forwards. So this finds a key from which on both sources
// have few, and lists those.
StatusOr<std::set<std::string>> PastReader::LastKeys(keep::KeySpan* rest,
                                                     size_t max) {
  keep::KeySpan tail = *rest;
  const auto find_begin = [&]() -> Status {
    ASSIGN_OR_RETURN(tail.begin,
                     rows_.KeyFromEnd(*rest, std::min(max, kPastPageKeys)));
    ASSIGN_OR_RETURN(tail.begin, keep::LastBlockHead(kept_.view(), tail));
    return Status::Ok();
  };
  RETURN_IF_ERROR(Recover(find_begin));
  rest->end = tail.begin;
  std::set<std::string> keys;
  while (!tail.empty()) {
    ASSIGN_OR_RETURN(std::set<std::string> more, NextKeys(&tail));
    keys.merge(more);
  }
  return keys;
}

StatusOr<Revision> PastReader::ScanChanges(Revision after, Revision until,
                                           const VisitKey& visit,
                                           keep::WriterHash writer) {
  if (after >= kept_.intact()) {
    ASSIGN_OR_RETURN(const ChangeList list, Recover([&] {
                       return ReadChanges(
                           keyspace_,
                           {.from = after + 1, .end = until + 1, .held = true});
                     }));
    for (const Change& change : list.changes) {
      work_ += 1 + change.kv.size() / RangeScan::kBytesPerWork;
      if (std::string_view key; DecodeKey(change.kv, &key))
        visit(change.id, key);
    }
    return list.next - 1;
  }
  size_t entries = 0;
  StatusOr<Revision> reached = keep::ScanJournal(
      kept_.view(), after, std::min(until, kept_.intact()), writer,
      [&](const keep::JournalEntry& entry) { visit(entry.id, entry.key); },
      &entries);
  work_ += kBlockWork + entries / kEntriesPerWork;
  keyspace_.damage->ReportBackend(reached.status());
  return reached;
}

StatusOr<bool> PastReader::EndsRevision(ChangeId id) {
  if (id.main > kept_.compacted()) return false;
  if (id.main > kept_.intact()) {  // it is not in the journal yet
    if (unsaved_end_.main != id.main) {
      const auto note = [this](ChangeId each, auto) { unsaved_end_ = each; };
      RETURN_IF_ERROR(ScanChanges(id.main - 1, id.main, note).status());
    }
    return unsaved_end_ == id;
  }
  const std::vector<keep::JournalEntry>& entries = journal_.items();
  if (entries.empty() || id < entries.front().id || entries.back().id < id) {
    work_ += kBlockWork;
    const Status read = keep::ForEachRow(
        kept_.view(), keep::JournalRowKey(keep::kJournalRow, id),
        [this](auto key, auto value) -> StatusOr<bool> {
          RETURN_IF_ERROR(journal_.Load(key, value));
          return false;
        });
    keyspace_.damage->ReportBackend(read);
    RETURN_IF_ERROR(read);
  }
  const auto at =
      std::ranges::lower_bound(entries, id, {}, &keep::JournalEntry::id);
  return at != entries.end() && at->id == id && at->ends_revision;
}

}  // namespace strata::engine
