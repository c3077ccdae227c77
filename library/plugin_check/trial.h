#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "strata/replication_check.h"

namespace strata::kit {

using Instance = std::shared_ptr<Replication>;
using Texts = std::vector<std::string>;

// One rule's log, its instances and its clock. Thread-safe.
class Trial {
 public:
  Trial(ReplicationFactory factory, std::string log, std::string directory,
        ReplicationCheckOptions options);

  const std::string& log() const { return log_; }
  const std::string& directory() const { return directory_; }
  const ReplicationCheckOptions& options() const { return options_; }

  StatusOr<Instance> Connect();
  StatusOr<std::vector<Instance>> Connect(int count);
  // Stops the instances that still exist.
  void StopAll();

  Time Now() const { return clock_->Now(); }
  // Polls until `condition` holds or fails. Returns the violation `otherwise`
  // when the patience runs out.
  Status Eventually(const std::function<StatusOr<bool>()>& condition,
                    const std::string& otherwise) const;

  // Reads the entries after `after` up to `last`, and checks their indexes.
  StatusOr<Texts> ReadUpTo(Replication& log, uint64_t after,
                           uint64_t last) const;
  // Checks that the log ends with `expected`, which begins at `after` + 1.
  Status ExpectEntries(Replication& log, uint64_t after,
                       const Texts& expected) const;

 private:
  const ReplicationFactory factory_;
  const std::string log_;
  const std::string directory_;
  const ReplicationCheckOptions options_;
  const std::unique_ptr<Loop> clock_ = NewThreadedLoop("kit-clock");

  Mutex mutex_;  // also serializes the calls of factory_
  std::vector<std::weak_ptr<Replication>> instances_ GUARDED_BY(mutex_);
};

// The error for a broken rule.
Status Violation(std::string message);

// "entry 1", "entry 2"...
Texts NumberedEntries(int count);
Status AppendTexts(Replication& log, const Texts& entries);
// Checks that `entries` follow `after` without a gap, and adds them to `texts`.
Status Collect(const std::vector<Replication::Entry>& entries, uint64_t after,
               Texts* texts);
Status ExpectLastIndex(Replication& log, uint64_t expected);
// Compares entries that begin at `after` + 1.
Status ExpectSame(const Texts& found, const Texts& expected, uint64_t after);

}  // namespace strata::kit
