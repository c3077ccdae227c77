#include "cmd/history/coverage.h"

#include "cmd/text/point_in_time.h"
#include "strata/db.h"

namespace strata::history {

GapSource GapsAt(const Db& db, Revision revision) {
  return [&db, revision](const api::KeyBounds& keys) {
    return db.Gaps(
        {.begin = keys.begin, .end = keys.end, .revision = revision});
  };
}

Status ForEachPart(const GapSource& source, api::KeyBounds keys,
                   const std::function<Status(const api::KeyBounds&)>& known,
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

Status ShowingHint(const Status& status) {
  if (status.hint().empty()) return status;
  return status.WithMessage(status.message() + "; " + status.hint())
      .WithHint("");
}

std::string OldestPointText(const HistoryGap& gap) {
  std::string point = "revision " + std::to_string(gap.oldest_revision.value());
  if (!gap.oldest_time) return point;
  return point + " (" + text::LocalTimeText(*gap.oldest_time) + ")";
}

std::string HowToKeepMore(const Db& db) {
  return std::string(
             "to keep more, set a rule with `stratactl keep set`, or ") +
         (db.GetArchiveStatus().ok()
              ? "raise stratad's --archive-retention"
              : "write an archive, which stratactl reads with --archive URL");
}

}  // namespace strata::history
