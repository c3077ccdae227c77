#include "library/db/undo/purge_check.h"

#include "base/format.h"
#include "base/text.h"
#include "engine/key_bounds.h"
#include "library/db/gaps.h"
#include "library/db/reads.h"

namespace strata::undo {

Status PurgeCheck::Check(const std::string& key, Revision past) {
  if (!compacted_)
    compacted_ = !api::CheckReadable(db_, key, planned_ - 1).ok();
  if (!*compacted_) return Status::Ok();
  const auto value = db_.Get(key, past);
  bool purged = value.ok() && !value->has_value();
  if (value.status().reason() == Reason::kCompacted) {
    ASSIGN_OR_RETURN(const auto gaps,
                     api::GapsAt(db_, past)({key, KeyAfter(key)}));
    purged = !gaps.empty() && gaps[0].cause == HistoryGap::Cause::kPurged;
  } else {
    RETURN_IF_ERROR(value.status());
  }
  if (!purged) return Status::Ok();
  return Status(
      Code::kAborted,
      Format(
          "{} has been purged since the plan was made, and nothing was written",
          QuotedShort(key)));
}

}  // namespace strata::undo
