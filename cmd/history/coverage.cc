#include "cmd/history/coverage.h"

#include "base/cli/point_in_time.h"
#include "base/format.h"
#include "strata/db.h"

namespace strata::history {

Status ShowingHint(const Status& status) {
  if (status.hint().empty()) return status;
  return status.WithMessage(Format("{}; {}", status.message(), status.hint()))
      .WithHint("");
}

std::string OldestPointText(const HistoryGap& gap) {
  std::string point = Format("revision {}", gap.oldest_revision);
  if (!gap.oldest_time) return point;
  return Format("{} ({})", point, text::LocalTimeText(*gap.oldest_time));
}

std::string HowToKeepMore(const Db& db) {
  return Format(
      "to keep more, set a rule with `stratactl keep set`, or {}",
      db.GetArchiveStatus().ok()
          ? "raise stratad's --archive-retention"
          : "write an archive, which stratactl reads with --archive URL");
}

}  // namespace strata::history
