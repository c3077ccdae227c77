#include "extras/archive/restore/purges.h"

#include <algorithm>
#include <variant>

#include "base/format.h"
#include "engine/history/coding.h"
#include "engine/history/read/past_reader.h"
#include "engine/key_bounds.h"
#include "extras/archive/format/cursor.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/state/command.h"

namespace strata::archive {
namespace {

constexpr size_t kSurvivorBytesMax = 32 << 20;
constexpr size_t kBytesPerSurvivor = 96;  // without its key
constexpr int64_t kSurvivorPageKeys = 256;

uint64_t CountPurges(const engine::Store& store) {
  return engine::KeptState(*store.Pin()->keyspace()).policy().purges;
}

std::optional<ArchivedPurge> PurgeIn(
    const ArchivedEntry& archived,
    const etcdserverpb::InternalRaftRequest& request) {
  if (!request.has_compaction() || !node::ChangesKept(request))
    return std::nullopt;
  const auto change = engine::keep::DecodeRow<engine::keep::KeepChange>(
      "", request.header().keep_change());
  if (!change.ok()) return std::nullopt;
  return ArchivedPurge{
      .position = {archived.entry.index,
                   Revision(request.compaction().revision()), archived.time},
      .keys = change->purged};
}

}  // namespace

StatusOr<bool> HasAuthEnabled(const engine::Store& store) {
  ASSIGN_OR_RETURN(const auto enabled,
                   store.Get(engine::Table::kAuth, "authEnabled"));
  return enabled == "\1";
}

StatusOr<LaterPurges> PurgeFinder::After(TimelineId timeline,
                                         const Position& point,
                                         const engine::Store& store) {
  const Catalog& catalog = *source_.catalog;
  LaterPurges found = {.timelines = {catalog.Find(timeline)}};
  const uint64_t before = CountPurges(store);
  std::map<TimelineId, uint64_t> counts;  // at the timelines' ends
  counts[timeline] = counts_[{timeline, point.index}] = before;
  RETURN_IF_ERROR(
      Search(*catalog.Find(timeline), point, &counts[timeline], &found));
  for (const TimelineInfo& child : catalog.timelines) {
    const Origin& origin = child.record.parent;
    if (!counts.contains(origin.timeline)) continue;
    uint64_t& count = counts[child.id()] = counts[origin.timeline];
    found.branched |=
        origin.position.index < catalog.Find(origin.timeline)->End().index;
    if (child.bases.empty()) continue;
    found.timelines.push_back(&child);
    // A restore repeats the purges of the other branches too.
    if (child.record.restored())
      count = std::max<uint64_t>(count, before + found.list.size());
    RETURN_IF_ERROR(ResumeAt(child.bases.front(), &count, &found));
    RETURN_IF_ERROR(
        Search(child, child.bases.front().position, &count, &found));
  }
  return found;
}

// Advances `count` from `from` to the timeline's end.
Status PurgeFinder::Search(const TimelineInfo& timeline, Position from,
                           uint64_t* count, LaterPurges* found) {
  const auto scan = [&](LogIndex until) -> StatusOr<bool> {
    ASSIGN_OR_RETURN(const bool complete, Scan(timeline, from, until));
    const auto end = purges_.upper_bound({timeline.id(), until});
    for (auto at = purges_.upper_bound({timeline.id(), from.index}); at != end;
         ++at, ++*count) {
      found->list.push_back(&at->second);
    }
    return complete;
  };
  for (const BaseName& base : timeline.bases) {
    if (base.position.index <= from.index) continue;
    ASSIGN_OR_RETURN(const auto newest, CountAt(timeline.bases.back()));
    // A refused purge has an entry too, so only a store's own count is exact.
    if (newest != *count || !found->list.empty()) {
      ASSIGN_OR_RETURN(const bool complete, scan(base.position.index));
      if (!complete) RETURN_IF_ERROR(ResumeAt(base, count, found));
    }
    from = base.position;
  }
  ASSIGN_OR_RETURN(const bool complete, scan(timeline.End().index));
  if (!complete) {
    source_.options->Warn(DataLossError(
        Format("the end of timeline {} cannot be read, so a purge there would "
               "be missed; `stratautl archive verify` shows why",
               TimelineText(timeline.id()))));
  }
  return Status::Ok();
}

// Returns whether all entries could be read.
StatusOr<bool> PurgeFinder::Scan(const TimelineInfo& timeline,
                                 const Position& from, LogIndex until) {
  LogIndex& scanned =
      scanned_.try_emplace({timeline.id(), until}, until).first->second;
  if (scanned <= from.index) return true;
  Cursor cursor(source_.archive,
                {.timeline = timeline.id(), .after = from, .until = scanned});
  node::Outline outline;
  while (cursor.position().index < scanned) {
    RETURN_IF_ERROR(source_.options->Report(
        {"searching for purges", cursor.position().index - from.index,
         scanned - from.index}));
    const StatusOr<Segment> segment = cursor.Next();
    if (EndsTimeline(segment.status())) return false;
    RETURN_IF_ERROR(segment.status());
    if (segment->entries.empty()) return false;
    for (const ArchivedEntry& archived : segment->entries) {
      // An entry that cannot be decoded has changed nothing.
      if (!node::DecodeOutline(archived.entry, &outline).ok()) continue;
      const auto* const request = outline.request();
      if (request == nullptr) continue;
      has_seen_auth_ |= request->has_auth_enable();
      std::optional<ArchivedPurge> purge = PurgeIn(archived, *request);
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
StatusOr<std::optional<uint64_t>> PurgeFinder::CountAt(const BaseName& base) {
  const Place place = {base.timeline, base.position.index};
  if (!counts_.contains(place)) {
    const auto scratch = ScratchStore::Open(
        *source_.archive,
        {.timeline = base.timeline, .bases = {base}, .end = base.position},
        source_.scratch_parent, *source_.options);
    if (IsBadObject(scratch.status())) return std::optional<uint64_t>();
    RETURN_IF_ERROR(scratch.status());
    counts_[place] = CountPurges((*scratch)->store());
    ASSIGN_OR_RETURN(const bool has_auth, HasAuthEnabled((*scratch)->store()));
    has_seen_auth_ |= has_auth;
  }
  return std::optional(counts_[place]);
}

// Continues the count after entries that the archive lacks.
Status PurgeFinder::ResumeAt(const BaseName& base, uint64_t* count,
                             LaterPurges* found) {
  ASSIGN_OR_RETURN(const auto actual, CountAt(base));
  if (!actual) {
    source_.options->Warn(DataLossError(
        Format("{} cannot be read, so a purge before it would be missed",
               source_.archive->UrlOf(base.ToString()))));
  } else if (*actual > std::exchange(*count, *actual)) {
    found->lost = FailedPreconditionError(
        Format("the archive lacks the entry of a purge, so any value before {} "
               "may be a purged one. Choose a point from there on, or pass "
               "--keep-purged to `stratautl archive restore` and purge again",
               PositionText(base.position)));
  }
  return Status::Ok();
}

StatusOr<const engine::Store*> PurgeFinder::ReplayTo(
    const TimelineInfo& timeline, const Position& end) {
  const RestorePlan plan = PlanBetween(timeline, end.index, end);
  if (plan.bases.empty()) return OutOfRangeError("its base has expired");
  // After an error, no store is left.
  std::unique_ptr<ScratchStore> scratch = std::move(scratch_);
  if (scratch != nullptr && scratch_base_ == plan.bases.front() &&
      scratch->position().index <= end.index) {
    RETURN_IF_ERROR(scratch->Advance(*source_.archive, plan, *source_.options));
  } else {
    scratch.reset();
    ASSIGN_OR_RETURN(
        scratch, ScratchStore::Open(*source_.archive, plan,
                                    source_.scratch_parent, *source_.options));
  }
  scratch_base_ = plan.bases.front();
  scratch_ = std::move(scratch);
  return &scratch_->store();
}

Status PurgeFinder::Load(const LaterPurges& purges, const KeyBounds& keys) {
  for (ArchivedPurge* const purge : purges.list) {
    if (purges.branched || purge->loaded || purge->keys.Within(keys).empty())
      continue;
    ASSIGN_OR_RETURN(const engine::Store* const store,
                     ReplayTo(*purge->timeline, purge->position));
    RETURN_IF_ERROR(ReadSurvivors(*store, purge));
    purge->loaded = true;
  }
  scratch_.reset();
  return Status::Ok();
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

}  // namespace strata::archive
