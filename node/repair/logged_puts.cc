#include "node/repair/logged_puts.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "engine/store/deadline_rows.h"
#include "engine/store/ttl.h"
#include "node/repair/requests.h"
#include "node/state/entry_stamp.h"

namespace strata::node::repair {
namespace {

struct LoggedPut {
  engine::ChangeId id;
  std::string value;
  LeaseId lease;
  std::optional<engine::DeadlineTime> deadline;  // from the request's TTL
  bool inherits_deadline;  // from the key's previous version, which is gone
};
using LoggedPuts = std::map<std::string, LoggedPut>;

// Computes the same deadline as the store did when it applied the put.
std::optional<engine::DeadlineTime> LoggedDeadline(
    const etcdserverpb::PutRequest& put, const engine::Stamp& stamp) {
  using std::chrono::microseconds;
  if (put.strata_ttl() == 0 || !stamp.known()) return std::nullopt;
  const auto ttl = std::chrono::ceil<microseconds>(
      std::clamp(Duration(put.strata_ttl()), Duration::zero(), kTtlMax));
  const engine::DeadlineTime time(std::chrono::ceil<std::chrono::milliseconds>(
      microseconds(stamp.micros) + ttl));
  return std::min(time, engine::kLastDeadline);
}

void RememberPuts(const KeyWrites& writes, Revision revision,
                  const engine::Stamp& stamp, LoggedPuts* puts) {
  for (uint32_t i = 0; i < writes.puts.size(); ++i) {
    const etcdserverpb::PutRequest& put = *writes.puts[i];
    (*puts)[put.key()] = {
        .id = {revision, i < writes.leading_puts ? i : kFirstUnknownSub + i},
        .value = put.value(),
        .lease = LeaseId(put.lease()),
        .deadline = LoggedDeadline(put, stamp),
        .inherits_deadline = put.ignore_lease() && put.strata_ttl() == 0};
  }
}

void ForgetReplaced(const KeyWrites& writes, LoggedPuts* puts) {
  for (const auto* put : writes.puts) puts->erase(put->key());
  for (const auto* erase : writes.deletes) {
    const auto keys = KeyBounds::Of({erase->key(), erase->range_end()});
    auto at = puts->lower_bound(keys.begin);
    while (at != puts->end() && keys.EndsAfter(at->first)) at = puts->erase(at);
  }
}

// Stores the deadlines of restored puts, which are adjacent in the order of
// puts. They join the block of the deadline table whose puts surround them, or
// else form a block of their own. ReconcileTables later rebuilds that table's
// expiry queue and summary from the blocks.
Status AddDeadlines(std::vector<engine::PutDeadline> added, Draft* draft) {
  std::ranges::sort(added, {}, &engine::PutDeadline::put);
  const engine::ChangeId last = added.back().put;
  std::string row_key = engine::DeadlineBlockKey(last);
  ASSIGN_OR_RETURN(const auto view, draft->Commit());
  const auto row = view->NewIterator(engine::Table::kDeadlines);
  row->Seek(row_key);
  RETURN_IF_ERROR(row->status());
  if (engine::ChangeId name;
      row->Valid() && engine::ParseDeadlineBlockKey(row->key(), &name)) {
    const auto block = engine::DecodeDeadlineBlock(row->value());
    if (block.ok() && !block->empty() && block->front().put < last) {
      row_key = row->key();
      added.insert(added.end(), block->begin(), block->end());
      std::ranges::sort(added, {}, &engine::PutDeadline::put);
    }
  }
  return draft->Put(engine::Table::kDeadlines, row_key,
                    engine::EncodeDeadlineBlock(added));
}

// Writes those of one revision's `puts` whose rows are missing from `view`.
Status AddToRevision(const engine::View& view, Revision revision,
                     LoggedPuts puts, CopiedKeys* keys, Draft* draft) {
  const auto row = view.NewIterator(engine::Table::kKey);
  for (row->Seek(
           engine::RevisionKey({revision, 0}, /*tombstone=*/false).view());
       row->Valid() && ChangeAt(row->key(), kNoEnd).main == revision;
       row->Next()) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(row->value()));
    puts.erase(std::string(kv.key));
  }
  RETURN_IF_ERROR(row->status());
  std::vector<engine::PutDeadline> deadlines;
  for (const auto& [key, put] : puts) {
    RETURN_IF_ERROR(draft->Put(
        engine::Table::kKey,
        engine::RevisionKey(put.id, /*tombstone=*/false).view(),
        engine::EncodeKeyValue(
            {key, revision, revision, /*version=*/1, put.value, put.lease})));
    // A put that has its true sub-revision needs no new deadline, because the
    // deadline table still has the original under that ID.
    if (put.id.sub < kFirstUnknownSub) continue;
    if (put.deadline) deadlines.push_back({put.id, *put.deadline});
    if (put.inherits_deadline) keys->unknown_deadlines.insert(revision);
  }
  return deadlines.empty() ? Status::Ok()
                           : AddDeadlines(std::move(deadlines), draft);
}

}  // namespace

Status CopyLastPuts(CopiedKeys* keys, Attempt* attempt) {
  if (keys->holes.empty()) return Status::Ok();
  LoggedPuts puts;
  std::set<LeaseId> revoked;
  RETURN_IF_ERROR(ForEachRequest(
      attempt->log, {}, [&](LogIndex entry, const auto& request) {
        const auto made = attempt->places.RevisionMadeBy(entry);
        if (entry > keys->place.index || made == Revision())
          return Status::Ok();
        if (request.lease_revoke().id() != 0)
          revoked.emplace(request.lease_revoke().id());
        const KeyWrites writes(request);
        ForgetReplaced(writes, &puts);
        if (made && writes.has_one_outcome && Overlaps(keys->holes, *made))
          RememberPuts(writes, *made, StampOf(request), &puts);
        return Status::Ok();
      }));
  std::map<Revision, LoggedPuts> by_revision;
  for (auto& [key, put] : puts) {
    LoggedPuts& together = by_revision[put.id.main];
    if (!revoked.contains(put.lease)) together[key] = std::move(put);
  }
  ASSIGN_OR_RETURN(const auto view, attempt->draft.Commit());
  for (auto& [revision, together] : by_revision) {
    RETURN_IF_ERROR(AddToRevision(*view, revision, std::move(together), keys,
                                  &attempt->draft));
  }
  return Status::Ok();
}

}  // namespace strata::node::repair
