#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::embed {

// When each lease was last granted or renewed, by the caller's clock, in a file
// that the next writer reads. The file is never synced: what loses its content
// also ends the leases' holders. Thread-safe.
class LeaseTimes {
 public:
  // Call once, before the other methods. Creates the file if it is missing.
  Status Open(Env* env, const std::string& path);

  // Fails only if an earlier time stays in the file. A lease that cannot be
  // added, as on a full disk, gets its full TTL from the next writer.
  Status Set(LeaseId id, Time renewed);
  void Erase(LeaseId id);
  // The lease's time, which is set to `now` if it has none.
  Time GetOrSet(LeaseId id, Time now);
  std::vector<LeaseId> List();

 private:
  struct Place {
    uint64_t offset = 0;
    Time renewed = {};
  };

  Status Write(LeaseId id, const Place& place);

  std::unique_ptr<File> file_;
  Mutex mutex_;
  std::unordered_map<LeaseId, Place> leases_ GUARDED_BY(mutex_);
  std::vector<uint64_t> free_offsets_ GUARDED_BY(mutex_);
  uint64_t end_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::embed
