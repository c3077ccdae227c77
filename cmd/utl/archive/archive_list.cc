#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "cmd/utl/archive/archive_session.h"
#include "cmd/utl/archive/commands.h"
#include "cmd/utl/common/output.h"
#include "extras/archive/format/names.h"
#include "extras/archive/format/survey.h"

namespace strata::utl {
namespace {

constexpr int64_t kWholeSecond = 1'000'000'000;

// People get the whole seconds inside the range, if it has any.
std::pair<int64_t, int64_t> ShownTimes(const Context& context,
                                       const archive::RestorableRange& range) {
  const int64_t first = range.first.time;
  const int64_t last = std::max(first, range.last.time);
  const int64_t to = last - last % kWholeSecond;
  if (context.format == OutputFormat::kJson || to < first) return {first, last};
  return {to - (to - first) / kWholeSecond * kWholeSecond, to};
}

Json ParentCell(const archive::Timeline& timeline) {
  const archive::Origin& parent = timeline.parent;
  if (parent.timeline == archive::TimelineId()) return Json();
  const int64_t revision = parent.position.revision.value();
  return archive::TimelineText(parent.timeline) +
         (revision == 0 ? "" : "@" + std::to_string(revision));
}

// `range` is null for a timeline of which nothing can be restored.
std::vector<Json> RangeRow(const Context& context,
                           const archive::Timeline& timeline,
                           const archive::RestorableRange* range,
                           const StatusOr<archive::Verified>& verified) {
  std::vector<Json> row = {archive::TimelineText(timeline.id)};
  if (range != nullptr) {
    const bool was_verified = verified.ok() &&
                              verified->timeline == timeline.id &&
                              verified->position.index >= range->first.index;
    const auto [from, to] = ShownTimes(context, *range);
    const bool for_people = context.format != OutputFormat::kJson;
    row.insert(
        row.end(),
        {range->first.revision.value(), range->last.revision.value(),
         archive::TimeText(from), archive::TimeText(to), range->bases,
         range->segments,
         for_people ? Json(HumanBytes(range->bytes)) : Json(range->bytes)});
    if (was_verified) {
      row.emplace_back(
          archive::TimeText(verified->time - verified->time % kWholeSecond));
    }
  }
  row.resize(9);
  row.push_back(ParentCell(timeline));
  return row;
}

line::Outcome ListArchive(const Context& context, ArchiveSession* session) {
  const archive::Archive& archive = session->archive();
  std::vector<Status> problems;
  const StatusOr<archive::Verified> verified = archive.GetVerified();
  if (!verified.ok() && verified.status().code() != Code::kNotFound) {
    problems.push_back(verified.status());
  }
  std::vector<std::vector<Json>> rows;
  for (const archive::TimelineInfo& timeline : session->catalog().timelines) {
    if (timeline.expired_before == archive::kWholeTimeline) continue;
    ASSIGN_OR_RETURN(const archive::Survey survey,
                     archive::SurveyTimeline(archive, timeline));
    problems.insert(problems.end(), survey.problems.begin(),
                    survey.problems.end());
    const Status open_gap = timeline.CheckNoGapAfter(
        archive,
        survey.ranges.empty() ? LogIndex() : survey.ranges.back().last.index);
    if (!open_gap.ok()) {
      session->Warn(Format("{}, which no base has closed", open_gap.message()));
    }
    for (const archive::RestorableRange& range : survey.ranges) {
      rows.push_back(RangeRow(context, timeline.record, &range, verified));
    }
    if (survey.ranges.empty()) {
      rows.push_back(RangeRow(context, timeline.record, nullptr, verified));
    }
  }
  if (rows.empty()) return archive::NoArchiveError(archive);
  PrintList(context,
            {"timeline", "first_revision", "last_revision", "from", "to",
             "bases", "segments", "size", "verified", "parent"},
            std::move(rows));
  // A lifecycle rule is the operator's choice.
  const auto is_cold = [](const Status& problem) {
    return problem.reason() == Reason::kColdObject;
  };
  if (const auto cold = std::ranges::find_if(problems, is_cold);
      cold != problems.end()) {
    session->Warn(Format("points that need cold objects are not listed: {}",
                         cold->message()));
  }
  std::erase_if(problems, is_cold);
  return session->ReportProblems(problems);
}

}  // namespace

void AddArchiveList(Command* archive) {
  auto options = std::make_shared<ArchiveOptions>();
  Command* command = archive->Add(
      "list", "Show the timelines, and what can be restored of each");
  ArchiveSession::AddFlags(options.get(), command);
  command->notes =
      "Prints one row for each range without a gap, the oldest first. Every\n"
      "revision and time in a range can be restored. Reports missing objects,\n"
      "but reads no changes: `archive verify` does. Example:\n\n"
      "  stratautl archive list file:///var/backups/strata";
  command->run = [options](const Context& context) {
    return ArchiveSession::Run(context, *options, [&](ArchiveSession* session) {
      return ListArchive(context, session);
    });
  };
}

}  // namespace strata::utl
