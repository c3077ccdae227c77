#include "node/repair/log_places.h"

#include <algorithm>
#include <map>

#include "engine/index/time_table.h"
#include "engine/key_value.h"
#include "node/auth/auth_store.h"
#include "node/repair/requests.h"
#include "node/state/entry_stamp.h"

namespace strata::node::repair {
namespace {

// Whether the first row of `revision` is one of these writes.
StatusOr<bool> BeginsWith(const engine::View& view, Revision revision,
                          const KeyWrites& writes) {
  const auto row = view.NewIterator(engine::Table::kKey);
  const engine::RevisionKey first({revision, 0}, /*tombstone=*/false);
  row->Seek(first.view());
  RETURN_IF_ERROR(row->status());
  if (!row->Valid() || row->key() != first.view()) return false;
  ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(row->value()));
  return std::ranges::any_of(writes.puts, [&kv](const auto* put) {
    return put->key() == kv.key && put->value() == kv.value;
  });
}

}  // namespace

StatusOr<LogPlaces> LogPlaces::Read(const DamagedLog& log) {
  LogPlaces found;
  RETURN_IF_ERROR(
      ForEachRequest(log, {}, [&](LogIndex entry, const auto& request) {
        if (const auto place = LogPlace::In(request, entry)) found.Add(*place);
        if (!found.begins_unplaced_ && NeedsTime(request))
          found.begins_unplaced_ = found.places_.empty();
        if (IsLoadRequest(request)) found.loads_.push_back(entry);
        if (request.has_compaction())
          found.compactions_.emplace_back(request.compaction().revision());
        if (AuthStore::Takes(request) && !request.has_authenticate())
          found.last_auth_change_ = entry;
        return Status::Ok();
      }));
  return found;
}

// A store's revision can be bumped without a log entry, as by a recovery.
// So two revisions may be recorded for one entry. The higher
// one is kept, because later entries continue from it.
void LogPlaces::Add(const LogPlace& place) {
  auto at =
      std::ranges::lower_bound(places_, place.index, {}, &LogPlace::index);
  if (at == places_.end() || at->index != place.index)
    at = places_.insert(at, place);
  at->revision = std::max(at->revision, place.revision);
}

Status LogPlaces::AddByTime(const DamagedLog& log, const engine::View& view,
                            Revision revision) {
  struct Moment {
    LogPlace place;
    int revisions = 0;
    int entries = 0;
  };
  std::map<int64_t, Moment> moments;
  engine::TimeBlock block;
  for (const Revision within :
       {revision - engine::TimeBlock::kRevisions, revision}) {
    if (within < Revision()) continue;
    RETURN_IF_ERROR(ReadTimeBlock(view, within, &block));
    for (Revision at = block.base(); at < block.end(); ++at) {
      if (!block[at].known()) continue;
      Moment& moment = moments[block[at].micros];
      moment.place.revision = at;
      ++moment.revisions;
    }
  }
  if (moments.empty()) return Status::Ok();
  RETURN_IF_ERROR(ForEachRequest(
      log, {}, [&](LogIndex entry, const auto& request) -> Status {
        const auto found = moments.find(request.header().time_micros());
        if (found == moments.end()) return Status::Ok();
        Moment& moment = found->second;
        ++moment.entries;
        ASSIGN_OR_RETURN(
            const bool same,
            BeginsWith(view, moment.place.revision, KeyWrites(request)));
        if (same && !LogPlace::In(request, entry)) moment.place.index = entry;
        return Status::Ok();
      }));
  for (const auto& [micros, moment] : moments) {
    const LogPlace& place = moment.place;
    if (moment.revisions != 1 || moment.entries != 1 ||
        place.index == LogIndex())
      continue;
    Add({place.index - 1, place.revision - 1});
    Add(place);
  }
  return Status::Ok();
}

// An entry creates at most one revision. So between two known pairs of entry
// and revision, the revisions are known if every entry has created one, or none
// has. With the pairs (entry 10, revision 5) and (13, 8), entry 11 has made
// revision 6. With (10, 5) and (13, 7), that is unknown.
std::optional<Revision> LogPlaces::RevisionAfter(LogIndex entry) const {
  const auto next =
      std::ranges::lower_bound(places_, entry, {}, &LogPlace::index);
  if (next == places_.end()) return std::nullopt;
  if (next->index == entry) return next->revision;
  if (next == places_.begin()) return std::nullopt;
  const int64_t made = next->revision - next[-1].revision;
  if (made == 0) return next->revision;
  if (std::cmp_not_equal(made, next->index - next[-1].index))
    return std::nullopt;
  return next->revision - static_cast<int64_t>(next->index - entry);
}

std::optional<Revision> LogPlaces::RevisionMadeBy(LogIndex entry) const {
  const auto before = RevisionAfter(entry - 1), after = RevisionAfter(entry);
  if (!before || !after || *after - *before > 1) return std::nullopt;
  return before == after ? Revision() : after;
}

bool LogPlaces::HasLoad(LogIndex after, LogIndex last) const {
  return std::ranges::any_of(loads_, [&](LogIndex entry) {
    const auto before = RevisionAfter(entry - 1);
    return after < entry && entry <= last && before.has_value() &&
           RevisionAfter(entry) > before;
  });
}

LogIndex LogPlaces::LastEntryWithin(Revision revision) const {
  LogIndex last;
  for (const LogPlace& place : places_) {
    if (place.revision > revision) return std::min(last, place.index - 1);
    last = place.index + static_cast<uint64_t>(revision - place.revision);
  }
  return last;
}

Revision LogPlaces::LastCompaction(Revision limit) const {
  Revision last;
  for (const Revision revision : compactions_) {
    if (revision <= limit) last = std::max(last, revision);
  }
  return last;
}

}  // namespace strata::node::repair
