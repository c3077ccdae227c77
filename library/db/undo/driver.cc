#include "library/db/undo/driver.h"

#include <optional>

#include "base/format.h"
#include "library/db/undo/purge_check.h"

namespace strata::undo {
namespace {

class Driver {
 public:
  Driver(Db* db, Steps* steps, const DriveOptions& options)
      : db_(*db), steps_(*steps), options_(options) {}

  Status Run() {
    RETURN_IF_ERROR(CheckAtomic());
    const bool atomic = options_.tries_atomic && steps_.obstacle().empty();
    const bool may_replan =
        atomic && options_.can_replan && !options_.asks && !options_.dry_run;
    RETURN_IF_ERROR(steps_.Announce(may_replan));
    if (options_.dry_run) return Status::Ok();
    ASSIGN_OR_RETURN(const bool confirmed, Confirm(Steps::Question::kApply));
    if (!confirmed) return Status::Ok();
    ASSIGN_OR_RETURN(const bool has_work, steps_.BeginWriting());
    if (!has_work) return Status::Ok();
    return atomic ? WriteAtomically(may_replan) : steps_.WriteByKey();
  }

 private:
  Status CheckAtomic() const {
    if (!options_.must_be_atomic || steps_.obstacle().empty())
      return Status::Ok();
    return FailedPreconditionError(
        Format("the undo cannot be atomic, because {}; nothing was written{}",
               steps_.obstacle(), options_.atomic_advice));
  }

  // Returns false if a value was purged while the user read the plan.
  StatusOr<bool> Confirm(Steps::Question question) {
    if (!options_.asks) return true;
    RETURN_IF_ERROR(steps_.Ask(question));
    if (options_.past == Revision()) return true;
    PurgeCheck purges(&db_, options_.planned);
    std::optional<std::string> purged;
    const Status checked = steps_.ForEachPut([&](const std::string& key) {
      Status known = purges.Check(key, options_.past);
      if (known.code() == Code::kAborted) purged = key;
      return known;
    });
    RETURN_IF_ERROR(purged ? steps_.EndForPurge(*purged, checked) : checked);
    return !purged.has_value();
  }

  Status WriteAtomically(bool may_replan) {
    std::function<Status()> replan;
    if (may_replan) replan = [this] { return steps_.Replan(); };
    RETURN_IF_ERROR(steps_.WriteWhole(replan));
    if (steps_.obstacle().empty()) return steps_.FinishWhole();
    RETURN_IF_ERROR(CheckAtomic());
    // The user has confirmed only an atomic undo.
    ASSIGN_OR_RETURN(const bool confirmed,
                     Confirm(Steps::Question::kApplyByKey));
    return confirmed ? steps_.WriteByKey() : Status::Ok();
  }

  Db& db_;
  Steps& steps_;
  const DriveOptions& options_;
};

}  // namespace

Status Drive(Db* db, Steps* steps, const DriveOptions& options) {
  return Driver(db, steps, options).Run();
}

Status EmptyPastError(std::string_view remedy) {
  return InvalidArgumentError(
      Format("that time is before the first write, so the undo would delete "
             "all selected keys; if that is meant, {}",
             remedy));
}

}  // namespace strata::undo
