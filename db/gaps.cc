#include "db/gaps.h"

#include "strata/db.h"

namespace strata::api {

GapSource GapsAt(const Db& db, Revision revision) {
  return [&db, revision](const KeyBounds& keys) {
    return db.Gaps(
        {.begin = keys.begin, .end = keys.end, .revision = revision});
  };
}

Status ForEachPart(const GapSource& source, KeyBounds keys,
                   const std::function<Status(const KeyBounds&)>& known,
                   const std::function<Status(const HistoryGap&)>& unknown) {
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(const std::vector<HistoryGap> gaps, source(keys));
    for (const HistoryGap& gap : gaps) {
      if (known && keys.begin < gap.begin)
        RETURN_IF_ERROR(known({keys.begin, gap.begin}));
      if (unknown) RETURN_IF_ERROR(unknown(gap));
      keys.begin = gap.end;
      if (gap.end.empty() || keys.empty()) return Status::Ok();
    }
    more = gaps.size() >= kGapsMax;
  }
  return known ? known(keys) : Status::Ok();
}

}  // namespace strata::api
