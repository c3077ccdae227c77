#include "extras/archive/format/expire.h"

#include <optional>
#include <string>
#include <string_view>

namespace strata::archive {
namespace {

// The last index that an object is about; nothing for the timeline's own
// records and for foreign names.
std::optional<LogIndex> LastIndexOf(std::string_view name) {
  if (const auto segment = SegmentName::Parse(name)) return segment->last.index;
  if (const auto base = BaseName::Parse(name)) return base->position.index;
  if (const auto base = BaseName::ParsePart(name)) return base->position.index;
  if (const auto gap = GapName::Parse(name)) return gap->last;
  if (const auto jump = JumpName::Parse(name)) return jump->index;
  if (const auto expiry = ExpiryName::Parse(name)) return expiry->before;
  return std::nullopt;
}

// Takes what it deletes off `*limit`. Returns whether the folder is done.
StatusOr<bool> ExpireFolder(const Archive& archive, const std::string& folder,
                            LogIndex before, uint64_t* limit) {
  Status status;
  bool done = true;
  RETURN_IF_ERROR(
      archive.ForEachObject(folder, "", [&](const ObjectInfo& object) {
        const std::optional<LogIndex> last = LastIndexOf(object.name);
        if (!last) return true;
        if (*last >= before) return false;
        done = *limit > 0;
        if (!done) return false;
        --*limit;
        status = archive.store()->Delete(object.name);
        return status.ok();
      }));
  RETURN_IF_ERROR(status);
  return done;
}

}  // namespace

StatusOr<bool> ExpireBefore(const Archive& archive, TimelineId timeline,
                            LogIndex base, uint64_t limit) {
  const std::string record = ExpiryName{timeline, base}.ToString();
  if (!archive.Put(record, "").ok()) {
    for (const std::string& folder :
         {BaseFolder(timeline), PartFolder(timeline),
          SegmentFolder(timeline)}) {
      RETURN_IF_ERROR(ExpireFolder(archive, folder, base, &limit).status());
    }
    RETURN_IF_ERROR(archive.Put(record, "").status());
  }
  for (const std::string& folder :
       {BaseFolder(timeline), PartFolder(timeline), SegmentFolder(timeline),
        GapFolder(timeline), JumpFolder(timeline), ExpiryFolder(timeline)}) {
    ASSIGN_OR_RETURN(const bool done,
                     ExpireFolder(archive, folder, base, &limit));
    if (!done) return false;
  }
  if (base != kWholeTimeline) return true;
  for (const std::string& name :
       {HeadName(timeline), TimelineName(timeline), record}) {
    RETURN_IF_ERROR(archive.store()->Delete(name));
  }
  return true;
}

}  // namespace strata::archive
