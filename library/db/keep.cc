// The defaults of Db's calls for kept history.

#include "library/db/keep.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/format.h"
#include "engine/key_bounds.h"
#include "library/db/reads.h"

namespace strata {
namespace {

Status KeepsNothing() {
  return UnimplementedError("this Db keeps no history past a compaction")
      .WithReason(Reason::kKeepUnsupported);
}

}  // namespace

Status Db::Keep(const KeepRule& /*rule*/) { return KeepsNothing(); }

Status Db::RemoveKeepRule(std::string_view /*prefix*/) {
  return KeepsNothing();
}

StatusOr<std::vector<KeptPrefix>> Db::ListKeepRules() const {
  return KeepsNothing();
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<EraseResult> Db::Purge(const PurgeRequest& /*request*/,
                                const EraseWatch& /*progress*/) {
  return KeepsNothing();
}

StatusOr<std::vector<HistoryGap>> Db::Gaps(const GapOptions& options) const {
  KeyBounds keys = KeyBounds::Of(options);
  const Status read = api::CheckReadable(
      *this, keys.begin, std::max(options.revision, Revision(1)));
  if (read.reason() != Reason::kCompacted) RETURN_IF_ERROR(read);
  if (read.ok() || keys.empty()) return std::vector<HistoryGap>();
  ASSIGN_OR_RETURN(const RangeResult now,
                   Range({.range = {.key = keys.begin}, .count_only = true}));
  ASSIGN_OR_RETURN(const Revision oldest,
                   api::FindOldestRevision(*this, keys.begin, now.revision));
  return std::vector{HistoryGap{.begin = std::move(keys.begin),
                                .end = std::move(keys.end),
                                .oldest_revision = oldest}};
}

StatusOr<Revision> Db::PurgedRevision() const { return KeepsNothing(); }

Status api::CheckNoPurgeAfter(Revision after, Revision purged) {
  if (purged <= after) return Status::Ok();
  return OutOfRangeError(
             Format("a purge has removed changes after revision {}, perhaps "
                    "the delete of a key; to keep a copy, read all keys again; "
                    "to list what is left, pass skip_gaps",
                    after))
      .WithReason(Reason::kCompacted);
}

StatusOr<EraseResult> api::EraseAfterPurge(
    Db* db, StatusOr<EraseResult> purged, const EraseWatch& progress,
    const std::function<bool()>& waits_for_caller) {
  RETURN_IF_ERROR(purged.status());
  bool gave_up = false;
  StatusOr<EraseResult> erased =
      db->EraseCompacted([&](const EraseProgress& now) {
        if (progress != nullptr && !progress(now)) return false;
        gave_up = waits_for_caller != nullptr &&
                  (now.step == EraseStep::kCompaction || now.blocked) &&
                  waits_for_caller();
        return !gave_up;
      });
  if (gave_up && erased.status().code() == Code::kCanceled) {
    purged->remnants.push_back(
        {.kind = Remnant::Kind::kReader,
         .description =
             "the store's files keep it, because this program has an open "
             "view, iterator or transaction; close that, and purge again"});
    return purged;
  }
  if (!erased.ok()) {
    return erased.status().WithHint(
        "the purged versions can no longer be read, but may still be in the "
        "files; purge again");
  }
  erased->keeps_deleted_keys = purged->keeps_deleted_keys;
  erased->purged = std::move(purged->purged);
  std::erase_if(erased->remnants, [](const Remnant& remnant) {
    return remnant.kind == Remnant::Kind::kKept;
  });
  return erased;
}

}  // namespace strata
