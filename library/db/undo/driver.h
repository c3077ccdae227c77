#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "strata/db.h"

// Runs an undo once it is planned, for Db::Undo and for `stratactl undo`.
namespace strata::undo {

// The steps that depend on where a plan is stored, in memory or in a file, and
// on who sees it. Drive calls them in their order here, from one thread, and
// returns the first error.
class Steps {
 public:
  enum class Question : uint8_t {
    kApply,
    kApplyByKey,  // the store has refused the plan as one transaction
  };

  virtual ~Steps() = default;

  // As AtomicWrite::obstacle. WriteWhole may find one, and then writes nothing.
  virtual const std::string& obstacle() const = 0;

  // `may_change`: Replan may still replace this plan.
  virtual Status Announce(bool /*may_change*/) { return Status::Ok(); }
  // Fails unless the user agrees.
  virtual Status Ask(Question question) = 0;
  // Visits the key of each put, up to the first error.
  virtual Status ForEachPut(
      const std::function<Status(const std::string& key)>& visit) = 0;
  // The value for `key` has been purged, so the undo ends with this result.
  virtual Status EndForPurge(const std::string& key, const Status& error) = 0;
  // False ends the undo, because it has nothing to do.
  virtual StatusOr<bool> BeginWriting() { return true; }

  // As AtomicWrite::Commit. `replan` is null, or calls Replan.
  virtual Status WriteWhole(const std::function<Status()>& replan) = 0;
  virtual Status Replan() = 0;
  // One of these ends an undo that writes: the first if WriteWhole has found no
  // obstacle.
  virtual Status FinishWhole() = 0;
  virtual Status WriteByKey() = 0;
};

struct DriveOptions {
  bool dry_run = false;
  bool asks = false;
  bool can_replan = true;    // a plan that is confirmed is never replaced
  bool tries_atomic = true;  // if there is no obstacle
  bool must_be_atomic = false;
  std::string_view atomic_advice = {};  // ends the error if it cannot be
  // As in ApplyOptions. If `past` is 0, no purge is looked for after a
  // question.
  Revision past = {};
  Revision planned = {};
};

// Checks the plan, has it confirmed, and writes it to `db`: in one transaction
// if that is possible, and otherwise key by key.
Status Drive(Db* db, Steps* steps, const DriveOptions& options);

// A time may select the empty store by mistake, as "10m" does in a store that
// is five minutes old. That is harmless only if the user sees the plan, so any
// other plan that deletes keys gets this error. `remedy` says how to ask for
// revision 1.
Status EmptyPastError(std::string_view remedy);

}  // namespace strata::undo
