#include "engine/history/read/past_reader.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "engine/history/history_gap.h"
#include "engine/read/read_changes.h"

namespace strata::engine {
namespace {

constexpr size_t kPastPageKeys = 64;
constexpr size_t kWalkPatience = 1024;
constexpr size_t kFindWork = 8;
// A slice is the part of a long read that one PastReader does. Each slice
// decompresses its first block again, so a slice must be long enough to read
// several.
constexpr size_t kPastSliceWork = 4096;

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

// Appends `gap`, or joins it with the previous one if their key ranges are
// adjacent and their history ends at the same revision for the same cause.
// Users should not see how the policy divides keys internally.
void AppendGap(HistoryGap gap, std::vector<HistoryGap>* gaps) {
  const auto reason = [](const HistoryGap& each) {
    return std::tie(each.cause, each.prefix, each.oldest_revision);
  };
  if (!gaps->empty() && gaps->back().end == gap.begin &&
      reason(gaps->back()) == reason(gap)) {
    gaps->back().end = std::move(gap.end);
  } else {
    gaps->push_back(std::move(gap));
  }
}

}  // namespace

keep::VersionReader& PastReader::versions() {
  if (versions_) return *versions_;
  return versions_.emplace(kept_.NewCursor(), kept_.progress().readable_runs());
}

size_t PastReader::work() const {
  return work_ + journal_.work() + (versions_ ? versions_->work() : 0);
}

bool PastReader::SliceIsOver() const { return work() > kPastSliceWork; }

// --- coverage ---

Revision PastReader::FloorOf(std::string_view key) const {
  return std::max(
      kept_.policy().FloorOf(key, kept_.compacted()),
      std::min(kept_.progress().ReadersGap().revision, kept_.compacted()));
}

Status PastReader::Refusal(const KeyBounds& keys) const {
  HistoryGap gap = kept_.GapOf(keys.begin);
  gap.begin = keys.begin;
  gap.end = keys.end;
  return errors::NotKept(gap);
}

const keep::Loss* PastReader::FindLoss(const KeyBounds& keys, Revision at,
                                       Revision until) const {
  const keep::Loss* last = nullptr;
  for (const keep::Loss& loss : kept_.progress().losses) {
    if (loss.Hides(at, std::max(at, until)) &&
        !loss.keys.Within(keys).empty() &&
        (last == nullptr || loss.until.revision > last->until.revision))
      last = &loss;
  }
  return last;
}

HistoryGap PastReader::LostGap(const keep::Loss& loss,
                               const KeyBounds& keys) const {
  const KeyBounds lost = loss.keys.Within(keys);
  return {.begin = lost.begin,
          .end = lost.end,
          .cause = HistoryGap::Cause::kLost,
          .prefix = kept_.policy().RuleOf(lost.begin).rule.prefix,
          .oldest_revision = loss.until.revision,
          .oldest_time = Stamp{.micros = loss.until.micros}.time()};
}

Status PastReader::CheckFloors(const KeyBounds& keys, Revision at,
                               Revision until) const {
  if (at > kept_.revision()) return errors::FutureRevision();
  if (at >= kept_.compacted()) return Status::Ok();
  for (const KeyBounds& part : kept_.policy().Split(keys)) {
    if (at < FloorOf(part.begin)) return Refusal(part);
  }
  if (const keep::Loss* const loss = FindLoss(keys, at, until))
    return errors::NotKept(LostGap(*loss, keys));
  return at < kept_.oldest() ? errors::Compacted() : Status::Ok();
}

// If a purge has made `key` unknown at `at`, returns a description of that gap
// in its history. A keep::Mark records a purge. Until the background work has
// written the mark, the index shows what the mark will be.
StatusOr<std::optional<HistoryGap>> PastReader::PurgeGap(std::string_view key,
                                                         Revision at) {
  keep::Floor floor;
  if (const Revision purged = kept_.PendingPurge(key); purged > Revision()) {
    ASSIGN_OR_RETURN(const auto record, rows_.RecordAt(key, purged));
    if (record && at < purged && at < record->id.main)
      floor = kept_.WithTime(record->id.main);
  } else if (at < kept_.intact()) {
    ASSIGN_OR_RETURN(floor, keep::ReadMark(&marks_, key));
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

Status PastReader::ListMarks(Revision at, keep::KeyPage* page) {
  RETURN_IF_ERROR(marks_.Seek(
      keep::RowKeyOf(keep::kMarkRow, keep::HeadOf(page->span.begin))));
  while (marks_.key().starts_with(keep::kMarkRow)) {
    ASSIGN_OR_RETURN(const std::string_view value, marks_.Value());
    ASSIGN_OR_RETURN(const auto mark,
                     keep::DecodeRow<keep::Mark>(marks_.key(), value));
    if (mark.floor.revision > at && kept_.PendingPurge(mark.key) == Revision())
      page->Add(mark.key);
    if (!page->Wants(mark.key)) break;
    RETURN_IF_ERROR(marks_.Next());
  }
  return Status::Ok();
}

Status PastReader::AddPurgeGaps(const KeyBounds& keys, Revision at, size_t max,
                                std::vector<HistoryGap>* gaps) {
  keep::KeyPage purged = {keys, max};
  RETURN_IF_ERROR(ListMarks(at, &purged));
  for (const keep::Sweep& sweep : kept_.sweeps()) {
    if (sweep.kind != keep::Sweep::Kind::kPurge) continue;
    for (KeyBounds rest = keys.Within(sweep.keys); purged.Wants(rest.begin);) {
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
  for (const auto& [key, version] : purged.keys) {
    ASSIGN_OR_RETURN(auto gap, PurgeGap(key, at));
    if (gap) gaps->push_back(*std::move(gap));
  }
  return Status::Ok();
}

StatusOr<std::vector<HistoryGap>> PastReader::Gaps(const KeyBounds& keys,
                                                   Revision at, size_t max,
                                                   Revision until) {
  if (at > kept_.revision()) return errors::FutureRevision();
  if (at <= Revision()) until = keep::kNever;
  at = std::max(at, Revision(1));
  std::vector<KeyBounds> lost;
  for (const keep::Loss& loss : kept_.progress().losses) {
    if (loss.Hides(at, std::max(at, until))) lost.push_back(loss.keys);
  }
  return Recover([&]() -> StatusOr<std::vector<HistoryGap>> {
    std::vector<HistoryGap> gaps;
    for (KeyBounds& part : kept_.policy().Split(keys, lost)) {
      if (at >= kept_.compacted() || gaps.size() >= max) break;
      HistoryGap gap = kept_.GapOf(part.begin);
      if (const keep::Loss* const loss = FindLoss(part, at, until);
          loss != nullptr && loss->until.revision > gap.oldest_revision)
        gap = LostGap(*loss, part);
      if (at >= gap.oldest_revision) {
        RETURN_IF_ERROR(AddPurgeGaps(part, at, max - gaps.size(), &gaps));
        continue;
      }
      gap.begin = std::move(part.begin);
      gap.end = std::move(part.end);
      AppendGap(std::move(gap), &gaps);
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

// Looks in the index first, and then in the kept versions. If neither has a
// record, the key counts as absent only if its version at `at` cannot have been
// lost or purged. Otherwise the read fails.
StatusOr<std::optional<PastChange>> PastReader::FindStored(std::string_view key,
                                                           Revision at,
                                                           bool may_be_kept) {
  const Revision purged = kept_.PendingPurge(key);
  ASSIGN_OR_RETURN(const auto record,
                   rows_.RecordAt(key, std::max(at, purged)));
  if (record && record->id.main <= at) {
    ASSIGN_OR_RETURN(const PastChange put,
                     ReadRecent(key, *record, /*with_stamp=*/false));
    return std::optional(put);
  }
  if (may_be_kept && at >= purged && at < kept_.intact()) {
    ASSIGN_OR_RETURN(const auto* const version,
                     versions().Find(key, EndOf(at)));
    // The version was current at `at`, or a delete in that revision ended it.
    // In the second case the key is known to be absent, even if its history is
    // lost from that revision on.
    if (version != nullptr)
      return version->end.main > at ? std::optional(PutOf(*version))
                                    : std::nullopt;
  }
  const KeyBounds keys = KeyBounds::OfKey(key);
  if (at < kept_.progress().ReadersGap().revision) return Refusal(keys);
  if (const keep::Loss* const loss = FindLoss(keys, at, at))
    return errors::NotKept(LostGap(*loss, keys));
  ASSIGN_OR_RETURN(const auto gap, PurgeGap(key, at));
  if (gap) return errors::NotKept(*gap);
  return std::optional<PastChange>();
}

StatusOr<std::optional<PastChange>> PastReader::Find(std::string_view key,
                                                     Revision at) {
  work_ += kFindWork;
  if (at > kept_.revision()) return errors::FutureRevision();
  // `floor` is the key's oldest readable revision. A read before it succeeds
  // only if the record that the key has at `floor` was already current at `at`.
  const Revision floor = kept_.policy().FloorOf(key, kept_.compacted());
  auto found = Recover([&] {
    return FindStored(key, std::max(at, floor), /*may_be_kept=*/true);
  });
  if (at >= floor || !found.ok() || (*found && (*found)->kv.mod_revision <= at))
    return found;
  return Refusal(KeyBounds::OfKey(key));
}

StatusOr<std::optional<PastChange>> PastReader::FindListed(
    std::string_view key, Revision at, const keep::Version* listed) {
  work_ += kFindWork;
  if (listed != nullptr && at >= kept_.PendingPurge(key))
    return std::optional(PutOf(*listed));
  return Recover([&] { return FindStored(key, at, /*may_be_kept=*/false); });
}

StatusOr<std::optional<PastChange>> PastReader::FindChange(std::string_view key,
                                                           ChangeId id) {
  work_ += kFindWork;
  const Revision purged = kept_.PendingPurge(key);
  const Revision boundary = std::max(purged, kept_.intact());
  return Recover([&]() -> StatusOr<std::optional<PastChange>> {
    std::optional<PastChange> change;
    ASSIGN_OR_RETURN(const auto state,
                     rows_.Last(key, std::max(id, EndOf(boundary))));
    if (state && state->id == id &&
        (id.main > boundary || !state->tombstone())) {
      ASSIGN_OR_RETURN(change, ReadRecent(key, *state, /*with_stamp=*/true));
    } else if (id.main <= kept_.intact()) {
      ASSIGN_OR_RETURN(const auto* const version, versions().Find(key, id));
      if (version == nullptr || version->end.main <= purged) return change;
      if (version->begin == id) change = PutOf(*version);
      if (version->end == id) change = DeleteOf(*version);
    }
    return change;
  });
}

Status PastReader::ForEachChange(std::string_view key, ChangeId from,
                                 const Visit& visit) {
  const Revision floor = std::max(
      kept_.policy().FloorOf(key, kept_.compacted()), kept_.PendingPurge(key));
  // The index has the changes after `boundary`, and the record at that
  // revision. The kept versions have all earlier changes.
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
  return versions().ForEach(key, from, [&](const keep::Version& version) {
    if (version.end.main <= floor) return false;
    // An unfinished save may have copied a version that the index has too.
    if (version.end.main > kept_.intact()) return true;
    return (!version.deleted || version.end > from ||
            visit(version.end, DeleteOf(version))) &&
           (version.begin == version.end ||
            visit(version.begin, PutOf(version)));
  });
}

// --- listing ---

Status PastReader::ListRecent(Revision since, keep::KeyPage* page) {
  ASSIGN_OR_RETURN(const auto keys, rows_.Keys(page->span, since, page->max));
  for (const std::string& key : keys) page->Add(key);
  work_ += kFindWork + keys.size();
  return Status::Ok();
}

StatusOr<std::set<std::string>> PastReader::NextKeys(KeyBounds* rest,
                                                     Revision low,
                                                     Revision high) {
  keep::KeyPage page = {*rest, kPastPageKeys, kWalkPatience};
  RETURN_IF_ERROR(Recover([&]() -> Status {
    RETURN_IF_ERROR(ListRecent(low + 1, &page));
    RETURN_IF_ERROR(versions().List(low, high, &page));
    return ListMarks(low, &page);
  }));
  rest->RemoveFront(page.span);
  std::set<std::string> keys;
  for (const auto& [key, version] : page.keys) keys.insert(keys.end(), key);
  return keys;
}

Status PastReader::ListAt(Revision at, bool walks, keep::KeyPage* page) {
  return Recover([&]() -> Status {
    ASSIGN_OR_RETURN(const size_t seen,
                     rows_.ListAt(at, walks ? page->max : SIZE_MAX, page));
    work_ += kFindWork + seen;
    // Until the background work has recorded which keys a purge removed, any
    // key that changed after `at` may be unknown at `at`. Such keys are listed,
    // so that Find can refuse the read.
    if (std::ranges::count(kept_.sweeps(), keep::Sweep::Kind::kPurge,
                           &keep::Sweep::kind) > 0)
      RETURN_IF_ERROR(ListRecent(at + 1, page));
    if (walks && at < kept_.intact())
      RETURN_IF_ERROR(versions().List(at, at, page));
    return ListMarks(at, page);
  });
}

StatusOr<std::string> PastReader::KeyFromEnd(Revision at, KeyBounds keys,
                                             size_t count, bool walks) {
  return Recover([&]() -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(keys.begin, rows_.KeyFromEnd(at, keys, count));
    return walks ? versions().LastBlockHead(keys) : keys.begin;
  });
}

StatusOr<Revision> PastReader::ScanChanges(
    Revision after, Revision until, const keep::JournalReader::Filter& filter,
    const keep::JournalReader::VisitKey& visit) {
  if (after >= kept_.intact()) {
    const auto selects = [&](const Change& change) {
      work_ += 1 + change.kv.size() / RangeScan::kBytesPerWork;
      std::string_view key;
      return DecodeKey(change.kv, &key) && filter.keys.Contains(key);
    };
    ASSIGN_OR_RETURN(const ChangeList list, Recover([&] {
                       return ReadChanges(keyspace_, {.from = after + 1,
                                                      .end = until + 1,
                                                      .held = true,
                                                      .unstamped = true,
                                                      .wanted = selects});
                     }));
    for (const Change& change : list.changes) {
      if (std::string_view key; DecodeKey(change.kv, &key))
        visit(change.id, key);
    }
    return list.next - 1;
  }
  StatusOr<Revision> reached =
      journal_.Scan(after, std::min(until, kept_.intact()), filter, visit);
  keyspace_.damage->ReportBackend(reached.status());
  return reached;
}

StatusOr<bool> PastReader::EndsRevision(ChangeId id) {
  if (id.main > kept_.compacted()) return false;
  // This revision is compacted but not in the journal yet, so its last change
  // is found in the key table.
  if (id.main > kept_.intact()) {
    if (unsaved_end_.main != id.main) {
      const auto note = [this](ChangeId each, auto) { unsaved_end_ = each; };
      RETURN_IF_ERROR(ScanChanges(id.main - 1, id.main, {}, note).status());
    }
    return unsaved_end_ == id;
  }
  const auto entry = journal_.Find(id);
  keyspace_.damage->ReportBackend(entry.status());
  RETURN_IF_ERROR(entry.status());
  return *entry != nullptr && (*entry)->ends_revision;
}

}  // namespace strata::engine
