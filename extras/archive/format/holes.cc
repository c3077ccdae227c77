#include "extras/archive/format/holes.h"

#include <algorithm>
#include <string>

namespace strata::archive {
namespace {

std::string EntriesText(LogIndex first, LogIndex last) {
  if (first == last) return "entry " + std::to_string(first.value());
  return "entries " + std::to_string(first.value()) + " to " +
         std::to_string(last.value());
}

}  // namespace

const GapName* FindGap(const std::vector<GapName>& gaps, LogIndex index) {
  const auto found = std::ranges::find_if(gaps, [index](const GapName& gap) {
    return gap.first <= index && index <= gap.last;
  });
  return found == gaps.end() ? nullptr : &*found;
}

Status ExplainHole(const Archive& archive, TimelineId timeline,
                   const std::vector<GapName>& gaps, LogIndex first,
                   LogIndex last) {
  if (const GapName* const gap = FindGap(gaps, first)) {
    const StatusOr<Gap> record = archive.GetGap(*gap);
    const bool says_why = record.ok() && !record->reason.empty();
    return OutOfRangeError(archive.UrlOf(gap->ToString()) +
                           " records a gap in the archive at " +
                           EntriesText(gap->first, gap->last) +
                           (says_why ? " (" + record->reason + ")" : ""));
  }
  for (const GapName& gap : gaps) {
    if (gap.first > first) last = std::min(last, gap.first - 1);
  }
  // The name of a segment begins with its last index.
  std::string name = AfterSegments(timeline, last);
  name.back() = '-';
  return DataLossError(
      archive.UrlOf(name) + "*.seg is missing: no segment has " +
      EntriesText(first, last) + ", and no gap is recorded there");
}

}  // namespace strata::archive
