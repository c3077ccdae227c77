#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"
#include "node/common/options.h"

namespace strata::node {

// A member's hash of its keys, up to the requested revision.
struct MemberHash {
  uint32_t hash = 0;
  Revision current = {};  // the member's current revision
  Revision compact_revision = {};
};

// While this member leads it compares the hashes of all members' keys, and
// raises the CORRUPT alarm for a member whose keys differ, as etcd does.
//
// In the periodic check, a member is corrupt if it is ahead of the leader, or
// has another hash at the same compact revision. In the check after a
// compaction, the majority is right; without one, the alarm names no member.
//
// Start and Stop once; all else happens on the loop and the worker.
class CorruptionChecker {
 public:
  struct World {
    MemberId self = {};
    Loop* loop = nullptr;
    Loop* worker = nullptr;  // computes hashes, which is slow
    engine::Store* store = nullptr;
    Logger* logger = nullptr;
    std::function<bool()> leads = {};
    std::function<std::vector<MemberId>()> others = {};
    // Whether there is a hash of the revision of a compaction (level.h).
    bool hashes_compact_revision = true;
    // Requests a member's hash. The callback runs once, on any thread.
    std::function<void(MemberId, Revision,
                       std::function<void(StatusOr<MemberHash>)>)>
        ask = {};
    std::function<void(std::function<void(const Status&)>)> read_index = {};
    std::function<void(MemberId)> raise = {};  // 0: the member is unknown
  };

  CorruptionChecker(const CorruptionCheckOptions& options, World world);
  ~CorruptionChecker();

  void Start();  // on the loop
  // Blocks until no check runs any more. Not on the loop or the worker.
  void Stop();

 private:
  class State;

  const std::shared_ptr<State> state_;
};

}  // namespace strata::node
