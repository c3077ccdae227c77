#include "extras/archive/writer/timeline_finder.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "extras/archive/format/expire.h"

namespace strata::archive {
namespace {

// The order of the catalog.
bool Precedes(const Timeline& a, const Timeline& b) {
  return std::tie(a.number, a.created, a.id) <
         std::tie(b.number, b.created, b.id);
}

bool IsOtherLineage(const HistoryIdentity& own, const Timeline& timeline) {
  return own.id != 0 && timeline.history != 0 && own.id != timeline.history;
}

// Each member of a restored cluster may begin a timeline. They may have seen
// different ends of the parent.
bool IsSameRestore(const Timeline& a, const Timeline& b) {
  return a.cluster == b.cluster && a.parent.timeline == b.parent.timeline &&
         a.parent.position.index == b.parent.position.index &&
         a.parent.new_revision == b.parent.new_revision;
}

}  // namespace

StatusOr<bool> TimelineFinder::List() {
  RemoveWithdrawn();
  ASSIGN_OR_RETURN(const std::vector<TimelineId> ids,
                   archive_->ListTimelines());
  std::map<TimelineId, Timeline> records;
  unreadable_.clear();
  for (const TimelineId id : ids) {
    const auto known = records_.find(id);
    StatusOr<Timeline> record =
        known != records_.end() ? known->second : archive_->GetTimeline(id);
    if (IsLockedObject(record.status())) {
      unreadable_[id] = record.status();
    } else if (!IsBadObject(record.status())) {
      RETURN_IF_ERROR(record.status());
      highest_number_ = std::max(highest_number_, record->number);
      records[id] = *std::move(record);
    }
  }
  const auto before = std::exchange(records_, std::move(records));
  bool found_new = false;
  for (const auto& [id, record] : records_) {
    if (before.contains(id) || id == beginning_ || record.cluster != cluster_) {
      continue;
    }
    found_new = true;
    // If two members see each other's records, only one of them gives way.
    if (Has(beginning_) && Precedes(record, Get(beginning_))) Withdraw();
  }
  return found_new;
}

void TimelineFinder::Withdraw() {
  if (beginning_ == TimelineId()) return;
  withdrawn_.insert(std::exchange(beginning_, {}));
  RemoveWithdrawn();
}

// A store that forbids deleting keeps the record, marked as expired.
void TimelineFinder::RemoveWithdrawn() {
  std::erase_if(withdrawn_, [this](TimelineId id) {
    if (ExpireBefore(*archive_, id, kWholeTimeline).ok()) return true;
    const StatusOr<LogIndex> expired = archive_->ExpiredBefore(id);
    return expired.ok() && *expired == kWholeTimeline;
  });
}

std::vector<const Timeline*> TimelineFinder::NewestFirst() const {
  std::vector<const Timeline*> timelines;
  for (const auto& [id, record] : records_) {
    if (record.cluster == cluster_) timelines.push_back(&record);
  }
  std::ranges::sort(timelines, [](const Timeline* a, const Timeline* b) {
    return std::tie(a->number, a->id) > std::tie(b->number, b->id);
  });
  return timelines;
}

// The other members can prove a timeline only by an entry with a request id,
// and an idle cluster writes none. So the first segment reaches back to one.
LogIndex TimelineFinder::Floor() const {
  const std::optional<LogIndex> unique =
      source_->IsOnlyMember() ? std::nullopt : history_->NewestUnique();
  const LogIndex complete = history_->CompleteAfter();
  return unique && complete == history_->opened()
             ? std::min(complete, *unique - 1)
             : complete;
}

StatusOr<TimelineFinder::Found> TimelineFinder::Find(const Last& last) {
  Found found;
  bool newest = true;
  for (const Timeline* record : NewestFirst()) {
    const bool is_last = record->id == last.id;
    if (record->id == beginning_) continue;
    const bool foreign =
        foreign_.contains(record->id) || HasBranchedFrom(*record);
    if (foreign) newest = false;
    ASSIGN_OR_RETURN(
        const LogIndex expired,
        foreign ? kWholeTimeline : archive_->ExpiredBefore(record->id));
    if (expired != kWholeTimeline) {
      if (is_last && last.in_use) return Found{.unchanged = true};
      ASSIGN_OR_RETURN(const TimelineEnd end,
                       ReadEnd(*archive_, record->id, std::nullopt));
      const LogIndex top = std::min(end.position().index, history_->last());
      StatusOr<Verdict> proof =
          ProveToJoin(*archive_, record->id, end, top,
                      is_last ? last.proven : std::nullopt, history_);
      // Another lineage may have skipped revisions at an entry that both have.
      if (proof.status().code() == Code::kDataLoss && !is_last &&
          IsOtherLineage(source_->identity(), *record))
        proof = Verdict::kForeign;
      ASSIGN_OR_RETURN(const Verdict verdict, proof);
      if (verdict == Verdict::kOwn) {
        return Found{.timeline = std::make_unique<TimelineWriter>(
                         archive_, history_, *record, end, top, Floor())};
      }
      if (verdict == Verdict::kForeign) MarkForeign(record->id);
      if (std::exchange(newest, false)) {
        found.undecided = verdict == Verdict::kUnknown;
      }
    }
    if (is_last) break;
  }
  return found;
}

bool TimelineFinder::HasBranchedFrom(const Timeline& timeline) const {
  const HistoryIdentity identity = source_->identity();
  return (identity.forced || identity.copied) &&
         IsOtherLineage(identity, timeline);
}

StatusOr<Origin> TimelineFinder::ForkFrom(const Last& last) const {
  ASSIGN_OR_RETURN(const TimelineEnd end,
                   ReadEnd(*archive_, last.id, std::nullopt));
  LogIndex index = last.proven.value_or(LogIndex());
  // A checksum may have refuted the bookmark.
  if (foreign_.contains(last.id) && index >= end.position().index) index = {};
  // The bookmark may be a few seconds old, so bisect the entries after it.
  LogIndex top = std::min(end.position().index, history_->opened());
  for (LogIndex probe = top; index < top; probe = top - (top - index) / 2) {
    const auto verdict = Prove(*archive_, end, probe, index, history_);
    if (IsBadObject(verdict.status())) break;
    RETURN_IF_ERROR(verdict.status());
    if (*verdict == Verdict::kOwn) {
      index = probe;
    } else {
      top = probe - 1;
    }
  }
  ASSIGN_OR_RETURN(const Revision revision,
                   ArchivedRevision(*archive_, end, index));
  return Origin{.timeline = last.id, .position = {index, revision}};
}

std::set<TimelineId> TimelineFinder::SameCluster(const Timeline& own) const {
  std::set<TimelineId> ids = {own.id};
  for (const Timeline* at = &own; !at->restored() && !at->forced;) {
    const TimelineId parent = at->parent.timeline;
    if (parent == TimelineId() || !ids.insert(parent).second || !Has(parent)) {
      break;
    }
    at = &records_.at(parent);
  }
  return ids;
}

std::set<TimelineId> TimelineFinder::Ancestry(const Timeline& timeline) const {
  std::set<TimelineId> ids = {timeline.id};
  TimelineId parent = timeline.parent.timeline;
  while (parent != TimelineId() && ids.insert(parent).second && Has(parent)) {
    parent = Get(parent).parent.timeline;
  }
  return ids;
}

bool TimelineFinder::Supersedes(const Timeline& restored,
                                const Timeline& own) const {
  const Timeline* first = &own;  // of its cluster
  for (const TimelineId id : SameCluster(own)) {
    if (Has(id) && Precedes(Get(id), *first)) first = &Get(id);
  }
  if (!Precedes(*first, restored) || IsSameRestore(*first, restored)) {
    return false;
  }
  const std::set<TimelineId> ancestry = Ancestry(own);
  return std::ranges::any_of(
      Ancestry(restored), [&](TimelineId id) { return ancestry.contains(id); });
}

std::string TimelineFinder::Describe(const Timeline& timeline) const {
  return Format("{} ({}, {})", archive_->UrlOf(TimelineFolder(timeline.id)),
                timeline.reason, TimeText(timeline.created));
}

std::string TimelineFinder::ForcingOf(const Timeline& own) const {
  const std::set<TimelineId> same = SameCluster(own);
  for (const auto& [id, other] : records_) {
    if (other.forced && same.contains(other.parent.timeline))
      return Describe(other);
  }
  return "";
}

StatusOr<std::string> TimelineFinder::ReplacementOf(const Timeline& own) const {
  const std::set<TimelineId> same = SameCluster(own);
  for (const auto& [id, other] : records_) {
    if (!other.restored() || same.contains(id)) continue;
    if (same.contains(other.parent.timeline) || Supersedes(other, own)) {
      return Describe(other);
    }
  }
  ASSIGN_OR_RETURN(const auto promoted, archive_->ListPromotions());
  for (const TimelineId id : promoted) {
    if (!same.contains(id)) continue;
    return Format("{} (promotion of a standby)",
                  archive_->UrlOf(PromotionName(id)));
  }
  return std::string();
}

TimelineId TimelineFinder::NewestAfter(TimelineId id) const {
  for (const Timeline* record : NewestFirst()) {
    if (record->id == beginning_ || withdrawn_.contains(record->id)) continue;
    if (id == TimelineId() || SameCluster(*record).contains(id)) {
      return record->id;
    }
  }
  return id;
}

bool TimelineFinder::WasGivenUp(TimelineId id) const {
  return std::ranges::any_of(records_, [id](const auto& each) {
    return each.second.recovered() && each.second.parent.timeline == id;
  });
}

bool TimelineFinder::HasAnyOfCluster() const {
  return std::ranges::any_of(records_, [&](const auto& each) {
    return each.first != beginning_ && each.second.cluster == cluster_;
  });
}

bool TimelineFinder::HasChildOf(const Origin& origin) const {
  return std::ranges::any_of(records_, [&](const auto& each) {
    return each.first != beginning_ && each.second.parent == origin;
  });
}

Status TimelineFinder::CheckKeys() const {
  for (const auto& [id, error] : unreadable_) {
    ASSIGN_OR_RETURN(const TimelineEnd end,
                     ReadEnd(*archive_, id, std::nullopt));
    const auto began_later = [&end](const auto& each) {
      return each.second.created > end.position().time;
    };
    if (std::ranges::none_of(records_, began_later)) return error;
  }
  return Status::Ok();
}

StatusOr<std::unique_ptr<TimelineWriter>> TimelineFinder::Begin(
    const Origin& parent, const std::string& reason, bool forced,
    int64_t wall_now) {
  if (beginning_ == TimelineId()) beginning_ = TimelineId(archive_->RandomId());
  const Timeline record = {.id = beginning_,
                           .number = highest_number_ + 1,
                           .created = wall_now,
                           .cluster = cluster_,
                           .parent = parent,
                           .reason = reason,
                           .history = source_->identity().id,
                           .forced = forced};
  RETURN_IF_ERROR(archive_->PutTimeline(record));
  highest_number_ = record.number;
  records_[record.id] = record;
  // Each member writes its record before it lists, so of two that begin
  // concurrently, at least one sees the other.
  ASSIGN_OR_RETURN(const bool contended, List());
  if (contended) return std::unique_ptr<TimelineWriter>();
  beginning_ = {};
  return std::make_unique<TimelineWriter>(archive_, history_, record,
                                          TimelineEnd(), LogIndex(), Floor());
}

}  // namespace strata::archive
