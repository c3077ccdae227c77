#include "archive/writer/timeline_finder.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace strata::archive {

Status TimelineFinder::List() {
  ASSIGN_OR_RETURN(const std::vector<TimelineId> ids,
                   archive_->ListTimelines());
  std::map<TimelineId, Timeline> records;
  unreadable_.clear();
  for (const TimelineId id : ids) {
    const auto known = records_.find(id);
    StatusOr<Timeline> record =
        known != records_.end() ? known->second : archive_->GetTimeline(id);
    const Code code = record.status().code();
    if (code == Code::kFailedPrecondition) {
      unreadable_[id] = record.status();
    } else if (code != Code::kNotFound && code != Code::kDataLoss) {
      RETURN_IF_ERROR(record.status());
      highest_number_ = std::max(highest_number_, record->number);
      records[id] = *std::move(record);
    }
  }
  records_ = std::move(records);
  return Status::Ok();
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
  const std::vector<const Timeline*> timelines = NewestFirst();
  for (const Timeline* record : timelines) {
    const bool is_last = record->id == last.id;
    ASSIGN_OR_RETURN(const LogIndex expired,
                     foreign_.contains(record->id)
                         ? kWholeTimeline
                         : archive_->ExpiredBefore(record->id));
    if (expired != kWholeTimeline) {
      if (is_last && last.in_use) return Found{.unchanged = true};
      ASSIGN_OR_RETURN(const TimelineEnd end,
                       ReadEnd(*archive_, record->id, std::nullopt));
      const LogIndex top = std::min(end.position().index, history_->last());
      ASSIGN_OR_RETURN(const Verdict verdict,
                       Prove(*archive_, end, top,
                             is_last ? last.proven : std::nullopt, history_));
      if (verdict == Verdict::kOwn) {
        return Found{.timeline = std::make_unique<TimelineWriter>(
                         archive_, history_, *record, end, top, Floor())};
      }
      if (verdict == Verdict::kForeign) MarkForeign(record->id);
      if (record == timelines.front()) {
        found.undecided = verdict == Verdict::kUnknown;
      }
    }
    if (is_last) break;
  }
  return found;
}

bool TimelineFinder::HasChildOf(const Origin& origin) const {
  return std::ranges::any_of(
      records_, [&](const auto& each) { return each.second.parent == origin; });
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
    const Origin& parent, const std::string& reason, int64_t wall_now) {
  const Timeline record = {.id = TimelineId(archive_->RandomId()),
                           .number = highest_number_ + 1,
                           .created = wall_now,
                           .cluster = cluster_,
                           .parent = parent,
                           .reason = reason};
  RETURN_IF_ERROR(archive_->PutTimeline(record));
  highest_number_ = record.number;
  records_[record.id] = record;
  return std::make_unique<TimelineWriter>(archive_, history_, record,
                                          TimelineEnd(), LogIndex(), Floor());
}

}  // namespace strata::archive
