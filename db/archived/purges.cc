#include "db/archived/purges.h"

#include <algorithm>
#include <variant>

#include "archive/format/cursor.h"
#include "engine/keep/coding.h"
#include "engine/keep/read/past_reader.h"
#include "engine/key_bounds.h"
#include "server/state/command.h"
#include "server/tenants/stored_limits.h"

namespace strata::archived {
namespace {

constexpr size_t kSurvivorBytesMax = 32 << 20;
constexpr size_t kBytesPerSurvivor = 96;  // without its key
constexpr int64_t kSurvivorPageKeys = 256;

uint64_t CountPurges(const engine::Store& store) {
  return engine::KeptState(*store.Pin()->keyspace()).policy().purges;
}

// An entry that cannot be decoded has purged nothing.
std::optional<ArchivedPurge> PurgeIn(const archive::ArchivedEntry& archived) {
  server::Command command;
  if (!server::DecodeCommand(archived.entry, &command).ok())
    return std::nullopt;
  const auto* const request =
      std::get_if<etcdserverpb::InternalRaftRequest>(&command);
  if (request == nullptr || !request->has_compaction() ||
      !server::ChangesKept(*request)) {
    return std::nullopt;
  }
  const auto change = engine::keep::DecodeRow<engine::keep::KeepChange>(
      "", request->header().keep_change());
  if (!change.ok()) return std::nullopt;
  return ArchivedPurge{
      .position = {archived.entry.index,
                   Revision(request->compaction().revision()), archived.time},
      .keys = change->purged};
}

}  // namespace

StatusOr<LaterPurges> PurgeFinder::After(archive::TimelineId timeline,
                                         const archive::ScratchStore& point) {
  const archive::Catalog& catalog = replays_.catalog();
  LaterPurges found;
  std::map<archive::TimelineId, uint64_t> counts;  // at the timelines' ends
  counts[timeline] = counts_[{timeline, point.position().index}] =
      CountPurges(point.store());
  RETURN_IF_ERROR(Search(*catalog.Find(timeline), point.position(),
                         &counts[timeline], &found));
  for (const archive::TimelineInfo& child : catalog.timelines) {
    const archive::Origin& origin = child.record.parent;
    if (!counts.contains(origin.timeline)) continue;
    uint64_t& count = counts[child.id()] = counts[origin.timeline];
    found.branched |=
        origin.position.index < catalog.Find(origin.timeline)->End().index;
    if (child.bases.empty()) continue;
    RETURN_IF_ERROR(ResumeAt(child.bases.front(), &count));
    RETURN_IF_ERROR(
        Search(child, child.bases.front().position, &count, &found));
  }
  return found;
}

// Advances `count` from `from` to the timeline's end.
Status PurgeFinder::Search(const archive::TimelineInfo& timeline,
                           archive::Position from, uint64_t* count,
                           LaterPurges* found) {
  const auto scan = [&](LogIndex until) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const bool complete, Scan(timeline, from, until));
    const auto end = purges_.upper_bound({timeline.id(), until});
    for (auto at = purges_.upper_bound({timeline.id(), from.index}); at != end;
         ++at, ++*count) {
      found->list.push_back(&at->second);
    }
    return complete;
  };
  for (const archive::BaseName& base : timeline.bases) {
    if (base.position.index <= from.index) continue;
    ASSIGN_OR_RETURN(const auto newest, CountAt(timeline.bases.back()));
    // A refused purge has an entry too, so only a store's own count is exact.
    if (newest != *count || !found->list.empty()) {
      ASSIGN_OR_RETURN(const bool complete, scan(base.position.index));
      if (!complete) RETURN_IF_ERROR(ResumeAt(base, count));
    }
    from = base.position;
  }
  ASSIGN_OR_RETURN(const bool complete, scan(timeline.End().index));
  if (!complete) {
    replays_.Warn("the end of timeline " +
                  archive::TimelineText(timeline.id()) +
                  " cannot be read, so a purge there would be missed; "
                  "`stratautl archive verify` shows why");
  }
  return Status::Ok();
}

// Returns whether all entries could be read.
StatusOr<bool> PurgeFinder::Scan(const archive::TimelineInfo& timeline,
                                 const archive::Position& from,
                                 LogIndex until) {
  LogIndex& scanned =
      scanned_.try_emplace({timeline.id(), until}, until).first->second;
  if (scanned <= from.index) return true;
  archive::Cursor cursor(
      &replays_.archive(),
      {.timeline = timeline.id(), .after = from, .until = scanned});
  while (cursor.position().index < scanned) {
    RETURN_IF_ERROR(replays_.options().Report(
        {"searching for purges", cursor.position().index - from.index,
         scanned - from.index}));
    const StatusOr<archive::Segment> segment = cursor.Next();
    if (archive::EndsTimeline(segment.status())) return false;
    RETURN_IF_ERROR(segment.status());
    if (segment->entries.empty()) return false;
    for (const archive::ArchivedEntry& archived : segment->entries) {
      std::optional<ArchivedPurge> purge = PurgeIn(archived);
      if (!purge) continue;
      purge->timeline = &timeline;
      purges_.try_emplace({timeline.id(), archived.entry.index},
                          *std::move(purge));
    }
  }
  scanned = from.index;
  return true;
}

// Nothing if the base is damaged.
StatusOr<std::optional<uint64_t>> PurgeFinder::CountAt(
    const archive::BaseName& base) {
  const Place place = {base.timeline, base.position.index};
  if (!counts_.contains(place)) {
    const auto scratch = replays_.Run(
        {.timeline = base.timeline, .bases = {base}, .end = base.position});
    if (archive::IsBadObject(scratch.status()))
      return std::optional<uint64_t>();
    RETURN_IF_ERROR(scratch.status());
    counts_[place] = CountPurges((*scratch)->store());
  }
  return std::optional(counts_[place]);
}

// Continues the count after entries that the archive lacks.
Status PurgeFinder::ResumeAt(const archive::BaseName& base, uint64_t* count) {
  ASSIGN_OR_RETURN(const auto actual, CountAt(base));
  if (!actual) {
    replays_.Warn(replays_.archive().UrlOf(base.ToString()) +
                  " cannot be read, so a purge before it would be missed");
  } else if (*actual > std::exchange(*count, *actual)) {
    return FailedPreconditionError(
        "the archive lacks the entry of a purge, so any value before " +
        archive::PositionText(base.position) +
        " may be a purged one; read from there on, or use `stratautl archive "
        "restore` and purge again");
  }
  return Status::Ok();
}

Status PurgeFinder::Load(const LaterPurges& purges, const KeyBounds& keys) {
  std::unique_ptr<archive::ScratchStore> scratch;
  std::optional<archive::BaseName> base;  // of `scratch`
  for (ArchivedPurge* const purge : purges.list) {
    if (purges.branched || purge->loaded || purge->keys.Within(keys).empty())
      continue;
    const archive::RestorePlan plan =
        PlanBetween(*purge->timeline, purge->position.index, purge->position);
    if (std::exchange(base, plan.bases.front()) == plan.bases.front()) {
      RETURN_IF_ERROR(
          scratch->Advance(replays_.archive(), plan, replays_.options()));
    } else {
      scratch.reset();
      ASSIGN_OR_RETURN(scratch, replays_.Run(plan));
    }
    RETURN_IF_ERROR(ReadSurvivors(scratch->store(), purge));
    purge->loaded = true;
  }
  return replays_.Poll();
}

Status PurgeFinder::ReadSurvivors(const engine::Store& store,
                                  ArchivedPurge* purge) {
  const auto pinned = store.Pin();
  const engine::KeptState kept(*pinned->keyspace());
  auto& survivors = purge->survivors.emplace();
  size_t bytes = survivor_bytes_;
  KeyBounds rest = purge->keys;
  for (bool more = true; more && bytes <= kSurvivorBytesMax;) {
    ASSIGN_OR_RETURN(
        const RangeResult page,
        store.Range({.range = rest.range(),
                     .limit = kSurvivorPageKeys,
                     .revision = std::max(purge->position.revision,
                                          store.compact_revision()),
                     .keys_only = true,
                     .uncounted = true}));
    for (const KeyValue& kv : page) {
      survivors.emplace(kv.key, kept.WithTime(kv.mod_revision));
      bytes += kBytesPerSurvivor + kv.key.size();
      rest.begin = KeyAfter(kv.key);
    }
    more = page.more;
  }
  if (bytes > kSurvivorBytesMax) {
    purge->survivors.reset();
  } else {
    survivor_bytes_ = bytes;
  }
  return Status::Ok();
}

}  // namespace strata::archived
