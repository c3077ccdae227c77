#include "archive/restore/doubts.h"

#include <algorithm>

namespace strata::archive {
namespace {

// Nothing shows which of the two times was wrong, or for how long.
std::string ClockWentBack(const JumpName& jump) {
  return "at entry " + std::to_string(jump.index.value()) + " of timeline " +
         TimelineText(jump.timeline) + " the times go back from " +
         TimeText(jump.from) + " to " + TimeText(jump.to) +
         "; a clock was wrong, so the state may be that of another time";
}

std::string TimesAreUnknown(const JumpName& jump) {
  return "the changes between " + TimeText(jump.from) + " and " +
         TimeText(jump.to) +
         " were archived after a restart, and their times are unknown; this "
         "is the state before all of them";
}

// Only a restore or a promotion records its parent's time.
bool WasRestoredFrom(const TimelineInfo& timeline, const TimelineInfo& parent) {
  const Origin& origin = timeline.record.parent;
  return origin.timeline == parent.id() && origin.position.time != 0;
}

}  // namespace

std::vector<std::string> DoubtsAboutTime(const Catalog& catalog,
                                         const TimelineInfo& chosen,
                                         int64_t time) {
  std::vector<std::string> doubts;
  for (const JumpName& jump : chosen.jumps) {
    if (jump.from < time && time < jump.to) {
      doubts.push_back(TimesAreUnknown(jump));
    }
  }
  bool ended = time > chosen.End().time;
  for (const TimelineInfo& timeline : catalog.timelines) {
    if (&timeline < &chosen) continue;
    const auto back = std::ranges::find_if(timeline.jumps, &JumpName::backward);
    if (back != timeline.jumps.end()) doubts.push_back(ClockWentBack(*back));
    if (!ended || &timeline == &chosen || timeline.record.created <= time) {
      continue;
    }
    ended = false;
    if (WasRestoredFrom(timeline, chosen)) continue;
    doubts.push_back("nothing was archived between " +
                     TimeText(chosen.End().time) + " and " +
                     TimeText(timeline.record.created) + ", when timeline " +
                     TimelineText(timeline.id()) +
                     " began; changes in that interval are missing");
  }
  return doubts;
}

}  // namespace strata::archive
