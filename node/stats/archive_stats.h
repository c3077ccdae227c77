#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "base/types.h"

namespace strata::node {

// A member's view of its continuous backup. Times are nanoseconds since 1970,
// or 0 if there has been no such event. Counters start with the node.
struct ArchiveStats {
  std::string url = {};
  std::string timeline = {};  // empty: not known yet
  bool uploading = false;     // this member writes the archive
  // The newest revision that can be restored.
  Revision revision = {};
  // The age of the oldest entry that cannot be restored yet; 0 if there is
  // none.
  Duration lag = {};
  uint64_t backlog_bytes = 0;
  int64_t last_entry_time = 0;  // when the newest archived entry was applied
  int64_t last_base_time = 0;
  int64_t last_verified_time = 0;
  uint64_t gaps = 0;
  uint64_t timelines = 0;  // begun by this member
  uint64_t errors = 0;
  uint64_t uploaded_bytes = 0;
  uint64_t breaks = 0;  // times that `broken` was set

  // The chain from the newest base is incomplete, or has failed a verification.
  bool broken = false;
  bool verify_failed = false;  // and none has passed since
  bool failing = false;        // an upload or a deletion fails
  // Not OK if a restore or a promotion has replaced this cluster.
  Status replaced = {};
  // Why it is failing, broken or replaced; OK if it is none of these.
  Status error = {};
};

}  // namespace strata::node
