#include "extras/archive/format/catalog.h"

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "base/format.h"
#include "extras/archive/format/holes.h"

namespace strata::archive {
namespace {

// The part of `path` before a timeline's folder.
std::optional<std::string> ArchiveRootOf(const std::string& path) {
  const size_t at = path.rfind("/timeline-");
  if (at == std::string::npos || !TimelineOf(path.substr(at + 1) + "/")) {
    return std::nullopt;
  }
  return path.substr(0, at);
}

// The head record says where to look, unless its segment is gone.
StatusOr<std::optional<SegmentName>> FindLastSegment(
    const Archive& archive, const TimelineInfo& timeline) {
  if (timeline.head.ok() && timeline.head->segment) {
    ASSIGN_OR_RETURN(
        const std::optional<SegmentName> last,
        archive.LastSegment(timeline.id(),
                            timeline.head->segment->last.index - 1));
    if (last) return last;
  }
  return archive.LastSegment(timeline.id());
}

Status ReadRecords(const Archive& archive, TimelineInfo* info) {
  const StatusOr<Timeline> record = archive.GetTimeline(info->id());
  info->record_status = record.status();
  if (record.ok()) info->record = *record;
  if (!record.ok() && !IsBadObject(record.status())) return record.status();
  info->head = archive.GetHead(info->id());
  return IsBadObject(info->head.status()) ? Status::Ok() : info->head.status();
}

// Lists after the head record was read, so the record is not ahead of them.
Status ListObjects(const Archive& archive, TimelineInfo* info) {
  ASSIGN_OR_RETURN(info->bases, archive.ListBases(info->id()));
  ASSIGN_OR_RETURN(info->last_segment, FindLastSegment(archive, *info));
  ASSIGN_OR_RETURN(info->gaps, archive.ListGaps(info->id()));
  ASSIGN_OR_RETURN(info->jumps, archive.ListJumps(info->id()));
  ASSIGN_OR_RETURN(info->expired_before, archive.ExpiredBefore(info->id()));
  std::erase_if(info->bases, [info](const BaseName& base) {
    return base.position.index < info->expired_before;
  });
  return Status::Ok();
}

// Whether the timeline expired before it had any data. Such a record remains
// on a store that forbids deleting, and must not count as the newest.
bool WasWithdrawn(const TimelineInfo& timeline) {
  return timeline.expired_before == kWholeTimeline && !timeline.last_segment &&
         !(timeline.head.ok() && timeline.head->base);
}

}  // namespace

Position TimelineInfo::End() const {
  const Position base = bases.empty() ? Position() : bases.back().position;
  const bool later = last_segment && last_segment->last.index >= base.index;
  return later ? last_segment->last : base;
}

Revision TimelineInfo::HighestRevision() const {
  Revision highest = record.parent.new_revision;
  const auto note = [&highest](const Position& position) {
    highest = std::max(highest, position.revision);
  };
  for (const BaseName& base : bases) note(base.position);
  if (last_segment) note(last_segment->last);
  if (head.ok() && head->segment) note(head->segment->last);
  if (head.ok() && head->base) note(head->base->position);
  return highest;
}

Status TimelineInfo::CheckEnd(const Archive& archive) const {
  if (expired_before == kWholeTimeline) return Status::Ok();
  const LogIndex end = End().index;
  if (!head.ok()) return CheckNoGapAfter(archive, end);
  if (head->segment && head->segment->last.index > end) {
    return DataLossError(
        Format("{} is missing", archive.UrlOf(head->segment->ToString())));
  }
  if (head->base && (bases.empty() || head->base->position.index > end)) {
    return DataLossError(
        Format("{} is missing", archive.UrlOf(head->base->ToString())));
  }
  return CheckNoGapAfter(archive, end);
}

Status TimelineInfo::CheckNoGapAfter(const Archive& archive,
                                     LogIndex index) const {
  for (const GapName& gap : gaps) {
    if (gap.last <= index) continue;
    return ExplainHole(archive, id(), gaps, gap.last, gap.last);
  }
  return Status::Ok();
}

StatusOr<TimelineInfo> ReadTimeline(const Archive& archive, TimelineId id) {
  TimelineInfo info{.record = {.id = id}};
  // The records of a timeline that has just begun may be missing at first.
  for (int attempt = 0; attempt < 2; ++attempt) {
    RETURN_IF_ERROR(ReadRecords(archive, &info));
    RETURN_IF_ERROR(ListObjects(archive, &info));
    if (info.head.status().code() != Code::kNotFound) break;
  }
  return info;
}

const TimelineInfo* Catalog::Find(TimelineId id) const {
  const auto found = std::ranges::find(timelines, id, &TimelineInfo::id);
  return found == timelines.end() ? nullptr : &*found;
}

Revision Catalog::HighestArchivedRevision() const {
  Revision highest;
  for (const TimelineInfo& timeline : timelines) {
    highest = std::max(highest, timeline.HighestRevision());
  }
  return highest;
}

Revision Catalog::HighestRevision() const {
  return std::max(
      HighestArchivedRevision(),
      reservations.empty() ? Revision() : reservations.back().revision);
}

// The bound ends a cycle.
std::vector<TimelineId> Catalog::Lineage(TimelineId id) const {
  std::vector<TimelineId> lineage;
  while (id != TimelineId() && lineage.size() <= timelines.size()) {
    lineage.push_back(id);
    const TimelineInfo* const timeline = Find(id);
    id = timeline == nullptr ? TimelineId() : timeline->record.parent.timeline;
  }
  return lineage;
}

StatusOr<Catalog> ReadCatalog(const Archive& archive) {
  ASSIGN_OR_RETURN(const std::vector<TimelineId> ids, archive.ListTimelines());
  Catalog catalog;
  ASSIGN_OR_RETURN(catalog.reservations, archive.ListReservations());
  ASSIGN_OR_RETURN(catalog.promotions, archive.ListPromotions());
  for (const TimelineId id : ids) {
    ASSIGN_OR_RETURN(TimelineInfo timeline, ReadTimeline(archive, id));
    catalog.timelines.push_back(std::move(timeline));
  }
  std::ranges::sort(catalog.timelines, {}, [](const TimelineInfo& timeline) {
    return std::tuple(!WasWithdrawn(timeline), timeline.record.number,
                      timeline.record.created, timeline.id());
  });
  return catalog;
}

Status NoArchiveError(const Archive& archive) {
  constexpr int kMaxFolders = 32;
  constexpr size_t kPage = 100;
  const std::string url = archive.UrlOf("");
  if (const auto root = ArchiveRootOf(url)) {
    return InvalidArgumentError(
        Format("{} is a folder inside an archive; try {}", url, *root));
  }
  std::string after;
  for (int i = 0; i < kMaxFolders; ++i) {
    const auto page = archive.store()->List("", after, kPage);
    if (!page.ok()) break;
    for (const ObjectInfo& object : *page) {
      if (const auto root = ArchiveRootOf(object.name)) {
        return InvalidArgumentError(
            Format("{} has no timeline, but a folder below it has; try {}", url,
                   archive.UrlOf(*root)));
      }
    }
    if (page->size() < kPage) break;
    // Skips the rest of a folder that has filled the page.
    after = page->back().name;
    const std::string folder = after.substr(0, after.find('/')) + "/";
    if (page->front().name.starts_with(folder)) {
      after = std::max(after, folder + "zzzz");
    }
  }
  return NotFoundError(
      Format("{} has no timeline: nothing was archived there; check the "
             "spelling of the URL against the server's --archive-url",
             url));
}

}  // namespace strata::archive
