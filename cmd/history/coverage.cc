#include "cmd/history/coverage.h"

#include "base/cli/point_in_time.h"
#include "strata/db.h"

namespace strata::history {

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
