#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::node {

// The error for every write to a standby.
inline Status StandbyRefusal() {
  return FailedPreconditionError(
      "etcdserver: this member is a read-only standby; write to its primary, "
      "or promote it with `stratactl standby promote`");
}

// How far a standby has followed its source. Times are those of Loop::Now.
struct StandbyProgress {
  // Why the latest attempt to read failed, or OK; and when it began.
  Status error = {};
  Time attempted = {};
  // All entries that the source had at this time are applied.
  std::optional<Time> caught_up = std::nullopt;
  // When the applied index last advanced.
  std::optional<Time> advanced = std::nullopt;
  // EntrySource::Batch::wall_nanos of the last batch applied; 0: none yet.
  int64_t entry_wall_nanos = 0;
  uint64_t databases_installed = 0;
};

// The committed entries of another cluster, which a standby applies. Read and
// FetchDatabase block; the node calls them one at a time, on NodeDeps::log.
// The other methods are thread-safe.
class EntrySource {
 public:
  struct Batch {
    std::vector<raft::Entry> entries = {};
    // When the other cluster applied the last one, and its revision after
    // that; 0: unknown.
    int64_t wall_nanos = 0;
    Revision revision = {};
    // Its revision before the first one, also if there is none; 0: unknown.
    Revision revision_before = {};
    // Its settings, which decide what the entries do to leases.
    int64_t min_lease_ttl_seconds = 0;
    bool stores_lease_checkpoints = false;
  };

  virtual ~EntrySource() = default;

  // Identifies the history that the entries belong to. Constant.
  virtual std::string history() const = 0;
  // False while the source backs off; the node then asks again shortly.
  virtual bool IsReadDue() const { return true; }
  // Returns a bounded number of the entries that follow `after`, or none if
  // there are no more yet. OutOfRange if the next one is missing, and DataLoss
  // if it is damaged or does not continue the entries up to `after`: the node
  // then tries FetchDatabase.
  virtual StatusOr<Batch> Read(LogIndex after) = 0;
  // Writes a bbolt-format file with the state at an entry later than `after`,
  // and syncs it. NotFound if there is no such state.
  virtual Status FetchDatabase(LogIndex after, const std::string& path) = 0;
  // Makes calls in flight, and all later ones, return soon.
  virtual void Cancel() = 0;

  StandbyProgress progress() const {
    const MutexLock lock(&mutex_);
    return progress_;
  }
  // For the node.
  void Report(const StandbyProgress& progress) {
    const MutexLock lock(&mutex_);
    progress_ = progress;
  }

 private:
  mutable Mutex mutex_;
  StandbyProgress progress_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
