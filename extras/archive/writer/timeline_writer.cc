#include "extras/archive/writer/timeline_writer.h"

#include <algorithm>

namespace strata::archive {
namespace {

// A time that goes back by no more than this is raised instead. That happens
// between the clocks of two members, or two runs.
constexpr int64_t kMaxRaisedNanos = int64_t{10} * 1'000'000'000;

LogIndex EndOf(const std::optional<SegmentName>& segment) {
  return segment ? segment->last.index : LogIndex();
}

}  // namespace

TimelineWriter::TimelineWriter(const Archive* archive, History* history,
                               Timeline record, const TimelineEnd& end,
                               LogIndex proven, LogIndex floor)
    : archive_(archive),
      history_(history),
      record_(std::move(record)),
      floor_(end.segment || end.base ? LogIndex() : floor),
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
  if (replaced) {
    const std::optional<EntryDigest> local = history_->Digest(known);
    if (!local || !local->checksums.Has(end.segment->checksum) ||
        !local->checksums.Has(end_.segment->checksum)) {
      return Verdict::kForeign;
    }
  }
  const LogIndex top = std::min(end.position().index, history_->last());
  ASSIGN_OR_RETURN(const Verdict verdict,
                   Prove(*archive_, end, top, proven_, history_));
  if (verdict != Verdict::kOwn) return verdict;
  other_writer_ = other_writer_ || EndOf(end.segment) > known;
  end_ = end;
  proven_ = std::max(proven_, top);
  return verdict;
}

std::optional<JumpName> TimelineWriter::JumpTo(const LocalEntry& next) const {
  const Position& at = next.position;
  JumpName jump = {record_.id, at.index, end_.position().time,
                   std::max<int64_t>(at.time, 0)};
  if (next.commit.clock_step != 0) {
    jump.from = std::max<int64_t>(at.time - next.commit.clock_step, 0);
    jump.step = !jump.backward();
    return jump;
  }
  if (jump.from - jump.to > kMaxRaisedNanos) return jump;
  return std::nullopt;
}

Status TimelineWriter::Append(const std::vector<HashCheckpoint>& hashes,
                              LogIndex hashes_at, int64_t wall_now,
                              Appended* appended) {
  const LogIndex next = EndIndex() + 1;
  LogIndex first = history_->last() + 1;
  std::optional<SegmentBuilder> segment;
  std::optional<JumpName> jump;
  int64_t latest = 0;  // of the segment's entries
  history_->Read(next, [&](const LocalEntry& entry) {
    const Position& at = entry.position;
    if (!segment) {
      first = at.index;
      const bool follows = end_.segment && EndOf(end_.segment) + 1 == first;
      jump = JumpTo(entry);
      latest = jump ? jump->to : end_.position().time;
      segment.emplace(follows ? end_.segment->checksum : 0, latest);
    } else if (entry.commit.clock_step != 0 ||
               latest - std::max<int64_t>(at.time, 0) > kMaxRaisedNanos) {
      return false;  // the next segment begins with a jump
    }
    latest = std::max(latest, at.time);
    segment->Add(at.index, entry.term, entry.type, entry.data, at.revision,
                 at.time, entry.commit.uncertainty);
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
  if (jump) RETURN_IF_ERROR(archive_->PutJump(*jump));
  const LogIndex last = segment->Name(record_.id).last.index;
  segment->set_fingerprint(history_->FingerprintAt(last));
  if (last >= hashes_at) {
    for (const HashCheckpoint& hash : hashes) segment->AddHash(hash);
  }
  ASSIGN_OR_RETURN(end_.segment, archive_->PutSegment(record_.id, *segment));
  proven_ = std::max(proven_, EndOf(end_.segment));
  head_is_behind_ = true;
  appended->entry_bytes = segment->bytes();
  appended->stored_bytes = end_.segment->bytes;
  return Status::Ok();
}

// Of two bases at one index, the later one must sort last.
int64_t TimelineWriter::BaseTime(const Position& point) const {
  int64_t time = point.time;
  if (end_.position().index <= point.index) {
    time = std::max(time, end_.position().time);
  }
  if (end_.base && end_.base->position.index == point.index) {
    time = std::max(time, end_.base->position.time + 1);
  }
  return time;
}

void TimelineWriter::BeginBase(LogIndex index) {
  proven_ = std::max(proven_, index);
}

void TimelineWriter::AddBase(const BaseName& base) {
  if (!end_.base || end_.base->position.index <= base.position.index) {
    end_.base = base;
  }
}

StatusOr<bool> TimelineWriter::AdvanceHead() {
  if (!head_is_behind_) return true;
  ASSIGN_OR_RETURN(
      const bool replaced,
      archive_->AdvanceHead(record_.id, {.segment = end_.segment}));
  head_is_behind_ = false;
  return replaced;
}

}  // namespace strata::archive
