#include "archive/writer/timeline_writer.h"

#include <algorithm>

namespace strata::archive {
namespace {

LogIndex EndOf(const std::optional<SegmentName>& segment) {
  return segment ? segment->last.index : LogIndex();
}

}  // namespace

TimelineWriter::TimelineWriter(const Archive* archive, History* history,
                               Timeline record, const TimelineEnd& end,
                               LogIndex proven)
    : archive_(archive),
      history_(history),
      record_(std::move(record)),
      floor_(end.segment || end.base ? LogIndex() : history->CompleteAfter()),
      end_(end),
      proven_(std::max(proven, floor_)) {}

LogIndex TimelineWriter::EndIndex() const {
  return std::max(end_.position().index, floor_);
}

LogIndex TimelineWriter::archived() const {
  return std::min(EndIndex(), proven_);
}

LogIndex TimelineWriter::accounted() const {
  return std::max(EndIndex(), end_.gap);
}

LogIndex TimelineWriter::NextAvailable() const {
  LogIndex first = history_->last() + 1;
  history_->Read(EndIndex() + 1, [&first](const LocalEntry& entry) {
    first = entry.position.index;
    return false;
  });
  return first;
}

StatusOr<Verdict> TimelineWriter::Refresh(bool thorough) {
  const LogIndex known = EndOf(end_.segment);
  if (!thorough) {
    ASSIGN_OR_RETURN(
        const std::optional<SegmentName> last,
        archive_->LastSegment(record_.id, end_.segment ? known - 1 : known));
    thorough = EndOf(last) != known ||
               (last && last->checksum != end_.segment->checksum);
  }
  TimelineEnd end = end_;
  if (thorough) {
    ASSIGN_OR_RETURN(end, ReadEnd(*archive_, record_.id, end_.segment));
    // The archive has lost objects, perhaps all.
    if (EndOf(end.segment) < known) return Verdict::kUnknown;
  }
  // A segment of another history may end at the same entry.
  const bool replaced = end_.segment && EndOf(end.segment) == known &&
                        end.segment->checksum != end_.segment->checksum;
  if (replaced) return Verdict::kForeign;
  const LogIndex top = std::min(end.position().index, history_->last());
  ASSIGN_OR_RETURN(const Verdict verdict,
                   Prove(*archive_, end, top, proven_, history_));
  if (verdict != Verdict::kOwn) return verdict;
  other_writer_ = other_writer_ || EndOf(end.segment) > known;
  end_ = end;
  proven_ = std::max(proven_, top);
  return verdict;
}

Status TimelineWriter::Append(const std::vector<HashCheckpoint>& hashes,
                              LogIndex hashes_at, int64_t wall_now,
                              Appended* appended) {
  const LogIndex next = EndIndex() + 1;
  LogIndex first = history_->last() + 1;
  std::optional<SegmentBuilder> segment;
  history_->Read(next, [&](const LocalEntry& entry) {
    const Position& at = entry.position;
    if (!segment) {
      first = at.index;
      const bool follows = end_.segment && EndOf(end_.segment) + 1 == first;
      segment.emplace(follows ? end_.segment->checksum : 0,
                      end_.position().time);
    }
    segment->Add(at.index, entry.term, entry.type, entry.data, at.revision,
                 at.time);
    return !segment->full();
  });
  if (first > accounted() + 1) {
    const GapName gap = {record_.id, next, first - 1};
    RETURN_IF_ERROR(archive_->PutGap(
        gap, {.time = wall_now,
              .reason = "the member no longer had these entries"}));
    end_.gap = gap.last;
    appended->gap = gap;
  }
  if (!segment) return Status::Ok();
  if (segment->Name(record_.id).last.index >= hashes_at) {
    for (const HashCheckpoint& hash : hashes) segment->AddHash(hash);
  }
  ASSIGN_OR_RETURN(end_.segment, archive_->PutSegment(record_.id, *segment));
  proven_ = std::max(proven_, EndOf(end_.segment));
  head_is_behind_ = true;
  appended->entry_bytes = segment->bytes();
  appended->stored_bytes = end_.segment->bytes;
  return Status::Ok();
}

void TimelineWriter::BeginBase(LogIndex index) {
  proven_ = std::max(proven_, index);
}

void TimelineWriter::AddBase(const BaseName& base) {
  if (!end_.base || end_.base->position.index <= base.position.index) {
    end_.base = base;
  }
}

Status TimelineWriter::AdvanceHead() {
  if (!head_is_behind_) return Status::Ok();
  RETURN_IF_ERROR(archive_->AdvanceHead(record_.id, {.segment = end_.segment}));
  head_is_behind_ = false;
  return Status::Ok();
}

}  // namespace strata::archive
