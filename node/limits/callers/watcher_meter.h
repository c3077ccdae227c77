#pragma once

#include <cstddef>
#include <string_view>

#include "base/status.h"

namespace strata::node {

// Charges the watchers of one stream to its caller. Calls come one at a time.
class WatcherMeter {
 public:
  virtual ~WatcherMeter() = default;

  // Decides on the encoded WatchRequest, which asks for a new watcher. Returns
  // `allowed`, the result of its access check, or the error of a limit.
  virtual Status Admit(std::string_view request, const Status& allowed) = 0;
  // Counts any other request, which is never refused.
  virtual void Count(std::string_view request) = 0;
  // Call after each request, when a watcher is canceled, and with 0 at the end.
  virtual void SetWatchers(size_t count) = 0;
};

}  // namespace strata::node
