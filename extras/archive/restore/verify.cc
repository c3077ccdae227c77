#include "extras/archive/restore/verify.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <utility>

#include "base/format.h"
#include "extras/archive/format/cursor.h"
#include "extras/archive/format/survey.h"
#include "extras/archive/restore/compare.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/replayer.h"
#include "node/directory/scratch_dir.h"

namespace strata::archive {
namespace {

constexpr size_t kMaxReported = 100;

class Verifier {
 public:
  Verifier(const Archive* archive, const TimelineInfo* timeline,
           const node::ScratchDir* dir, const ReplayOptions* options)
      : archive_(*archive),
        timeline_(*timeline),
        dir_(*dir),
        options_(*options),
        result_{.timeline = timeline->id(), .bases = timeline->bases.size()} {}

  StatusOr<Verification> Run() {
    if (timeline_.expired_before == kWholeTimeline) return result_;
    // A missing key comes first, as it explains the other problems.
    if (timeline_.record_status.code() == Code::kFailedPrecondition) {
      Report(timeline_.record_status);
    }
    while (next_base_ < timeline_.bases.size()) {
      RETURN_IF_ERROR(ReplayFromNextBase());
    }
    ASSIGN_OR_RETURN(const Survey survey, SurveyTimeline(archive_, timeline_));
    for (const Status& problem : survey.problems) Report(problem);
    Status status;
    RETURN_IF_ERROR(archive_.ForEachObject(
        TimelineFolder(timeline_.id()), "", [&](const ObjectInfo& object) {
          status = ReportIfBad(CheckObject(object.name));
          return status.ok();
        }));
    RETURN_IF_ERROR(status);
    return result_;
  }

 private:
  // Skips a problem that is the beginning of one already reported.
  void Report(const Status& problem) {
    std::vector<Status>& problems = result_.problems;
    const auto covers = [&problem](std::string_view known) {
      return known.starts_with(problem.message());
    };
    if (problems.size() < kMaxReported &&
        std::ranges::none_of(problems, covers, &Status::message)) {
      problems.push_back(problem);
    }
  }

  // Returns the errors that say nothing about the archive's content.
  Status ReportIfBad(const Status& status) {
    if (!IsBadObject(status)) return status;
    Report(status);
    return Status::Ok();
  }

  Status ReplayFromNextBase() {
    const BaseName& base = timeline_.bases[next_base_++];
    const auto opened =
        Replayer::Open(archive_, base, dir_.Path("replayed"), options_);
    if (!opened.ok()) return ReportIfBad(opened.status());
    Replayer* const replayer = opened->get();
    Cursor cursor(&archive_,
                  {.timeline = timeline_.id(),
                   .after = replayer->position(),
                   .until = timeline_.End().index,
                   .on_skipped = [this](const Status& bad) { Report(bad); }});
    Status status = Replay(&cursor, replayer);
    if (!status.ok() && !EndsTimeline(status)) return status;
    const Position& last = cursor.position().index < replayer->position().index
                               ? cursor.position()
                               : replayer->position();
    if (IsBadObject(status)) Report(WithLastPoint(status, last));
    read_.emplace_back(base.position.index, last.index);
    result_.restored = last;
    if (next_base_ < timeline_.bases.size()) return Status::Ok();
    ASSIGN_OR_RETURN(const auto hash, replayer->store().HashKv(Revision()));
    result_.hash = hash.hash;
    return Status::Ok();
  }

  Status Replay(Cursor* cursor, Replayer* replayer) {
    const LogIndex start = timeline_.bases.front().position.index;
    RETURN_IF_ERROR(CompareWithBases(replayer));
    for (;;) {
      RETURN_IF_ERROR(
          options_.Report({"replaying", replayer->position().index - start,
                           timeline_.End().index - start}));
      ASSIGN_OR_RETURN(const Segment segment, cursor->Next());
      if (segment.entries.empty()) break;
      RETURN_IF_ERROR(ApplyAndCompare(segment.entries, replayer));
      for (const HashCheckpoint& hash : segment.hashes) {
        ASSIGN_OR_RETURN(const bool compared, replayer->CheckHash(hash));
        result_.comparisons += compared ? 1 : 0;
      }
    }
    return cursor->CheckOverlaps(replayer->position().index);
  }

  Status ApplyAndCompare(std::span<const ArchivedEntry> entries,
                         Replayer* replayer) {
    while (!entries.empty()) {
      size_t count = entries.size();
      if (next_base_ < timeline_.bases.size()) {
        count =
            std::min<size_t>(count, timeline_.bases[next_base_].position.index -
                                        replayer->position().index);
      }
      RETURN_IF_ERROR(replayer->Apply(entries.first(count)));
      result_.entries += count;
      entries = entries.subspan(count);
      RETURN_IF_ERROR(CompareWithBases(replayer));
    }
    return Status::Ok();
  }

  // Compares with the bases at the replay's position.
  Status CompareWithBases(Replayer* replayer) {
    while (next_base_ < timeline_.bases.size() &&
           timeline_.bases[next_base_].position.index ==
               replayer->position().index) {
      const BaseName& base = timeline_.bases[next_base_++];
      const auto other =
          Replayer::Open(archive_, base, dir_.Path("compared"), options_);
      RETURN_IF_ERROR(ReportIfBad(other.status()));
      if (!other.ok()) continue;
      // The store may have been compacted offline, which the log does not show.
      const Revision compacted = (*other)->store().compact_revision();
      if (compacted > replayer->store().compact_revision() &&
          compacted <= replayer->position().revision) {
        RETURN_IF_ERROR(replayer->Compact(compacted));
      }
      ASSIGN_OR_RETURN(const std::string difference,
                       DifferenceOf(**other, *replayer));
      ++result_.comparisons;
      if (difference.empty()) continue;
      Report(DataLossError(Format(
          "{} does not match the replay from {}: {}",
          archive_.UrlOf(base.ToString()),
          archive_.UrlOf(replayer->manifest().name.ToString()), difference)));
    }
    return Status::Ok();
  }

  bool WasRead(const SegmentName& name) const {
    return std::ranges::any_of(read_, [&name](const auto& range) {
      return range.first < name.last.index && name.last.index <= range.second;
    });
  }

  // Reads the objects that the replay did not need.
  Status CheckObject(const std::string& name) {
    RETURN_IF_ERROR(options_.Report({}));
    if (const auto segment = SegmentName::Parse(name)) {
      if (segment->last.index < timeline_.expired_before) return Status::Ok();
      ++result_.segments;
      if (WasRead(*segment)) return Status::Ok();
      return UnlessDeleted(archive_.GetSegment(*segment).status());
    }
    if (GapName::Parse(name) || JumpName::Parse(name) ||
        ExpiryName::Parse(name)) {
      return UnlessDeleted(archive_.Get(name).status());
    }
    if (BaseName::Parse(name) || BaseName::ParsePart(name) ||
        name == HeadName(timeline_.id()) ||
        name == TimelineName(timeline_.id())) {
      return Status::Ok();
    }
    return DataLossError(
        Format("{} is foreign: no object of an archive has such a name",
               archive_.UrlOf(name)));
  }

  // It was listed a moment ago, so it has just expired.
  static Status UnlessDeleted(const Status& status) {
    return status.code() == Code::kNotFound ? Status::Ok() : status;
  }

  const Archive& archive_;
  const TimelineInfo& timeline_;
  const node::ScratchDir& dir_;
  const ReplayOptions& options_;
  Verification result_;
  size_t next_base_ = 0;
  // Cursors have read the segments that end in (first, second].
  std::vector<std::pair<LogIndex, LogIndex>> read_;
};

}  // namespace

StatusOr<Verification> VerifyTimeline(const Archive& archive,
                                      const TimelineInfo& timeline,
                                      const std::string& scratch_parent,
                                      const ReplayOptions& options) {
  ASSIGN_OR_RETURN(
      const std::unique_ptr<node::ScratchDir> dir,
      node::ScratchDir::Below(options.env, scratch_parent, archive.RandomId()));
  for (TimelineInfo current = timeline;;) {
    ASSIGN_OR_RETURN(Verification result,
                     Verifier(&archive, &current, dir.get(), &options).Run());
    if (result.problems.empty()) return result;
    // Objects may have expired during the replay.
    const LogIndex expired_before = current.expired_before;
    ASSIGN_OR_RETURN(current, ReadTimeline(archive, timeline.id()));
    if (current.expired_before == expired_before) return result;
  }
}

}  // namespace strata::archive
