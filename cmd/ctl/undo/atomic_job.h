#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "cmd/ctl/undo/cluster_job.h"
#include "library/db/undo/atomic_write.h"

namespace strata::ctl::undo {

// Writes a plan's file in one transaction, and waits out short outages. Used by
// one thread.
class AtomicJob {
 public:
  AtomicJob(Cluster* cluster, const std::string& by)
      : cluster_(*cluster), db_(cluster->db()->By(by)), write_(db_.get()) {}

  // Takes a plan in place of the last.
  Status Load(const Plan& plan);
  // As in AtomicWrite. Write may find one too, and then writes nothing.
  const std::string& obstacle() const { return write_.obstacle(); }

  // `resumed`: an earlier process may have written it. `replan` may be null,
  // and otherwise calls Load.
  Status Write(bool resumed, const std::function<Status()>& replan);
  // After Write: reports the keys, and marks the plan as finished. Aborted if
  // the plan was not written.
  Status Finish(Plan* plan,
                const std::function<void(const Change&, Fate)>& report) const;

 private:
  Status WriteUnlessWritten();

  Cluster& cluster_;
  const std::unique_ptr<Db> db_;
  strata::undo::AtomicWrite write_;
  std::vector<Change> changes_;
  int64_t planned_at_ = 0;
  strata::undo::AtomicWrite::Outcome outcome_;
  bool unknown_ = false;  // whether it was written before others wrote
};

}  // namespace strata::ctl::undo
