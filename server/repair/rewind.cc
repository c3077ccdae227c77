#include "server/repair/rewind.h"

#include <map>
#include <set>

#include "base/crc32c.h"
#include "engine/keep/policy.h"
#include "server/repair/requests.h"

namespace strata::server::repair {
namespace {

struct LoggedPut {
  Revision revision;
  std::string value;
  LeaseId lease;
};
using LoggedPuts = std::map<std::string, LoggedPut>;

void ForgetReplaced(const KeyWrites& writes, LoggedPuts* puts) {
  for (const auto* put : writes.puts) puts->erase(put->key());
  for (const auto* erase : writes.deletes) {
    const auto keys = KeyBounds::Of({erase->key(), erase->range_end()});
    auto at = puts->lower_bound(keys.begin);
    while (at != puts->end() && keys.EndsAfter(at->first)) at = puts->erase(at);
  }
}

// Those that the revision lacks follow the rows that it has.
Status AddToRevision(const engine::View& view, Revision revision,
                     LoggedPuts puts, Draft* draft) {
  ChangeId next = {revision, 0};
  const auto row = view.NewIterator(Table::kKey);
  for (row->Seek(RevisionKey(next, /*tombstone=*/false).view()); row->Valid();
       row->Next()) {
    const ChangeId id = ChangeAt(row->key(), kNoEnd);
    if (id.main != revision) break;
    ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row->value()));
    puts.erase(std::string(kv.key));
    next.sub = id.sub + 1;
  }
  for (const auto& [key, put] : puts) {
    RETURN_IF_ERROR(
        draft->Put(Table::kKey, RevisionKey(next, /*tombstone=*/false).view(),
                   EncodeKeyValue({key, revision, revision, /*version=*/1,
                                   put.value, put.lease})));
    ++next.sub;
  }
  return row->status();
}

}  // namespace

StatusOr<std::optional<LogPlace>> FindPlace(Revision wanted, Revision compacted,
                                            Attempt* attempt) {
  wanted = std::max(wanted, compacted);
  const auto find = [&] {
    std::optional<LogPlace> best;
    for (const LogPlace& place : attempt->places.all()) {
      if (best && place.revision > std::max(wanted, best->revision)) break;
      if (place.revision >= compacted && attempt->log.ResumesAfter(place.index))
        best = place;
    }
    return best;
  };
  if (const auto best = find(); best && best->revision <= wanted) return best;
  ASSIGN_OR_RETURN(const auto view, attempt->draft.Commit());
  RETURN_IF_ERROR(attempt->places.AddByTime(attempt->log, *view, wanted));
  return find();
}

Status RewoundRows::TakeAfter(Revision revision, Draft* draft) {
  return draft->Scan(
      Table::kKey, RevisionKey({revision + 1, 0}, /*tombstone=*/false).view(),
      [&](std::string_view key, std::string_view row) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(row));
        const bool is_lost = kv.value == kLostValue;
        rows_.push_back({ChangeAt(key, kNoEnd),
                         crc32c::Value(is_lost ? kv.key : row), is_lost});
        RETURN_IF_ERROR(draft->Erase(Table::kKey, key));
        return true;
      });
}

StatusOr<RewoundRows::Check> RewoundRows::Compare(
    const engine::Store& store) const {
  const Revision revision = store.revision();
  const auto first =
      std::ranges::lower_bound(rows_, ChangeId{revision, 0}, {}, &Sum::id);
  const auto end =
      std::ranges::upper_bound(rows_, engine::EndOf(revision), {}, &Sum::id);
  if (first == end) return Check::kUnproved;
  ASSIGN_OR_RETURN(
      const ChangeList made,
      store.ReadChanges(
          {.from = revision, .end = revision + 1, .unstamped = true}));
  bool whole = end - first == std::ssize(made.changes);
  for (auto at = first; at != end; ++at) {
    const Sum& row = *at;
    if (row.id.sub >= made.changes.size()) return Check::kDifferent;
    const std::string_view bytes = made.changes[row.id.sub].kv;
    ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(bytes));
    if (crc32c::Value(row.is_lost ? kv.key : bytes) != row.crc)
      return Check::kDifferent;
    whole &= !row.is_lost;
  }
  return whole ? Check::kSame : Check::kUnproved;
}

Status CopyLastPuts(const ChangeRanges& holes, LogIndex applied,
                    Attempt* attempt) {
  if (holes.empty()) return Status::Ok();
  LoggedPuts puts;
  std::set<LeaseId> revoked;
  RETURN_IF_ERROR(ForEachRequest(
      attempt->log, {}, [&](LogIndex entry, const auto& request) {
        const auto made = attempt->places.RevisionMadeBy(entry);
        if (entry > applied || made == Revision()) return Status::Ok();
        if (request.lease_revoke().id() != 0)
          revoked.emplace(request.lease_revoke().id());
        const KeyWrites writes(request);
        ForgetReplaced(writes, &puts);
        if (made && writes.has_one_outcome && Overlaps(holes, *made)) {
          for (const auto* put : writes.puts)
            puts[put->key()] = {*made, put->value(), LeaseId(put->lease())};
        }
        return Status::Ok();
      }));
  std::map<Revision, LoggedPuts> by_revision;
  for (auto& [key, put] : puts) {
    LoggedPuts& together = by_revision[put.revision];
    if (!revoked.contains(put.lease)) together[key] = std::move(put);
  }
  ASSIGN_OR_RETURN(const auto view, attempt->draft.Commit());
  for (auto& [revision, together] : by_revision)
    RETURN_IF_ERROR(
        AddToRevision(*view, revision, std::move(together), &attempt->draft));
  return Status::Ok();
}

}  // namespace strata::server::repair
