#include "extras/archive/format/holes.h"

#include <algorithm>
#include <string>

#include "base/format.h"

namespace strata::archive {
namespace {

std::string EntriesText(LogIndex first, LogIndex last) {
  if (first == last) return Format("entry {}", first);
  return Format("entries {} to {}", first, last);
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
    return OutOfRangeError(Format(
        "{} records a gap in the archive at {}{}",
        archive.UrlOf(gap->ToString()), EntriesText(gap->first, gap->last),
        says_why ? Format(" ({})", record->reason) : ""));
  }
  for (const GapName& gap : gaps) {
    if (gap.first > first) last = std::min(last, gap.first - 1);
  }
  // The name of a segment begins with its last index.
  std::string name = AfterSegments(timeline, last);
  name.back() = '-';
  return DataLossError(Format(
      "{}*.seg is missing: no segment has {}, and no gap is recorded there",
      archive.UrlOf(name), EntriesText(first, last)));
}

}  // namespace strata::archive
