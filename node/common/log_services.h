#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"

namespace strata::node {

// What a server's replication plug-in can offer beyond strata::Replication, by
// also deriving from this class.
class LogServices {
 public:
  struct Announcement {
    std::string bytes;
    Duration age;  // at some moment of the call
  };
  struct Usage {
    uint64_t log_bytes = 0;
    uint64_t snapshot_bytes = 0;
    Duration snapshot_age = {};
    uint64_t snapshot_failures = 0;  // of this instance, and of its trims
  };

  virtual ~LogServices() = default;

  // Replaces this instance's announcement without an entry, and returns the
  // recent ones of the others. Fails if Append would, and with Unimplemented if
  // this log cannot keep them. Blocks for a bounded time; one call at a time.
  virtual StatusOr<std::vector<Announcement>> Announce(
      std::string_view bytes) = 0;
  // As of a recent call of Announce. Any thread.
  virtual Usage usage() const = 0;
};

}  // namespace strata::node
