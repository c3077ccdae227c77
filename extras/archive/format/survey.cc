#include "extras/archive/format/survey.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>

#include "base/format.h"
#include "extras/archive/format/holes.h"

namespace strata::archive {
namespace {

constexpr size_t kMaxProblems = 100;

// Segments with no hole between them.
struct SegmentRun {
  LogIndex first = {};
  Position last = {};
  uint64_t segments = 0;
  uint64_t bytes = 0;
};

class Surveyor {
 public:
  Surveyor(const Archive* archive, const TimelineInfo* timeline)
      : archive_(*archive), timeline_(*timeline) {}

  StatusOr<Survey> Run() {
    if (timeline_.expired_before == kWholeTimeline) return survey_;
    RETURN_IF_ERROR(ListRuns());
    RETURN_IF_ERROR(ListParts());
    CheckRecords();
    CheckHoles();
    for (const BaseName& base : timeline_.bases) {
      const StatusOr<Manifest> manifest = archive_.GetManifest(base);
      if (!manifest.ok() && !IsBadObject(manifest.status())) {
        return manifest.status();
      }
      Report(manifest.status());
      if (!manifest.ok()) continue;
      CheckExists(manifest->previous);
      if (HasAllParts(*manifest)) AddBase(*manifest);
    }
    return survey_;
  }

 private:
  void Report(const Status& problem) {
    std::vector<Status>& problems = survey_.problems;
    if (!problem.ok() && problems.size() < kMaxProblems &&
        std::ranges::count(problems, problem) == 0) {
      problems.push_back(problem);
    }
  }
  void ReportMissing(const std::string& name) {
    Report(DataLossError(Format("{} is missing", archive_.UrlOf(name))));
  }

  // Stops at the catalog's last segment: a listing that races with uploads may
  // show a newer one and miss the one before it.
  Status ListRuns() {
    if (!timeline_.last_segment) return Status::Ok();
    return archive_.ForEachSegment(
        timeline_.id(), LogIndex(), [this](const SegmentName& name) {
          if (name.last.index > timeline_.last_segment->last.index) {
            return false;
          }
          if (name.last.index < timeline_.expired_before) return true;
          SegmentRun run{name.first, name.last, 1, name.bytes};
          while (!runs_.empty() && runs_.back().last.index + 1 >= run.first) {
            run.first = std::min(run.first, runs_.back().first);
            run.segments += runs_.back().segments;
            run.bytes += runs_.back().bytes;
            runs_.pop_back();
          }
          runs_.push_back(run);
          return true;
        });
  }

  Status ListParts() {
    return archive_.ForEachObject(PartFolder(timeline_.id()), "",
                                  [this](const ObjectInfo& object) {
                                    parts_.insert(object.name);
                                    return true;
                                  });
  }

  void CheckExists(const std::optional<BaseName>& base) {
    if (base && base->position.index >= timeline_.expired_before &&
        std::ranges::count(timeline_.bases, *base) == 0) {
      ReportMissing(base->ToString());
    }
  }

  void CheckRecords() {
    // A crash can leave a timeline with only its first record.
    const bool has_data = !timeline_.bases.empty() || !runs_.empty();
    for (const Status& status :
         {timeline_.record_status, timeline_.head.status()}) {
      if (has_data || status.code() != Code::kNotFound) Report(status);
    }
    if (!timeline_.head.ok()) return;
    CheckExists(timeline_.head->base);
    const std::optional<SegmentName>& newest = timeline_.head->segment;
    if (newest && newest->last.index >= timeline_.expired_before &&
        (runs_.empty() || runs_.back().last.index < newest->last.index)) {
      ReportMissing(newest->ToString());
    }
  }

  // Nothing needs the entries before the first base.
  void CheckHoles() {
    if (timeline_.bases.empty()) return;
    LogIndex next = timeline_.bases.front().position.index + 1;
    for (const SegmentRun& run : runs_) {
      while (const GapName* const gap = FindGap(timeline_.gaps, next)) {
        next = gap->last + 1;
      }
      if (next < run.first) {
        Report(ExplainHole(archive_, timeline_.id(), timeline_.gaps, next,
                           run.first - 1));
      }
      next = std::max(next, run.last.index + 1);
    }
  }

  bool HasAllParts(const Manifest& manifest) {
    for (uint64_t number = 0; number < manifest.parts; ++number) {
      const std::string name = manifest.name.PartName(number);
      if (parts_.contains(name)) continue;
      ReportMissing(name);
      return false;
    }
    return true;
  }

  void AddBase(const Manifest& manifest) {
    const Position& base = manifest.name.position;
    std::vector<RestorableRange>& ranges = survey_.ranges;
    if (ranges.empty() || ranges.back().last.index < base.index) {
      ranges.push_back({.first = base, .last = base});
      for (const SegmentRun& run : runs_) {
        if (run.first > base.index + 1 || run.last.index <= base.index)
          continue;
        ranges.back() = {base, run.last, 0, run.segments, run.bytes};
      }
    }
    ++ranges.back().bases;
    ranges.back().bytes += manifest.stored_bytes;
  }

  const Archive& archive_;
  const TimelineInfo& timeline_;
  std::vector<SegmentRun> runs_;
  std::set<std::string> parts_;
  Survey survey_;
};

}  // namespace

StatusOr<Survey> SurveyTimeline(const Archive& archive,
                                const TimelineInfo& timeline) {
  ASSIGN_OR_RETURN(Survey survey, Surveyor(&archive, &timeline).Run());
  if (survey.problems.empty()) return survey;
  // Objects may have expired during the survey.
  ASSIGN_OR_RETURN(const TimelineInfo now,
                   ReadTimeline(archive, timeline.id()));
  if (now.expired_before == timeline.expired_before) return survey;
  return Surveyor(&archive, &now).Run();
}

}  // namespace strata::archive
