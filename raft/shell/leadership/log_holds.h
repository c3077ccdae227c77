#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "base/loop.h"
#include "base/types.h"

namespace strata::raft {

// Keeps a leader from discarding the log entries that follow a snapshot it is
// sending. Such a claim on the log is called a hold. Without holds, a member
// that receives snapshots more slowly than the log is discarded would need one
// snapshot after another, for ever.
//
// After the transfer, a hold lasts while the member installs the snapshot: half
// a minute, as in etcd, and more for a large one. Then it lasts as long as the
// member is catching up. The caller passes in the time.
class LogHolds {
 public:
  static constexpr Duration kAfterwards = std::chrono::seconds(30);
  // A slow disk's speed, at which a member reads a snapshot to install it.
  static constexpr uint64_t kInstalledBytesPerSecond = 20 << 20;

  // A snapshot up to `index`, of this many bytes, is in flight.
  void Sending(MemberId to, LogIndex index, uint64_t bytes = 0);
  void Sent(MemberId to, Time now);
  // Reports that the member has the log up to `match`, and moves its hold
  // there. `needed` is the index up to which the log would be discarded without
  // holds. If the member has advanced but is still before `needed`, its hold is
  // extended.
  void Matched(MemberId to, LogIndex match, LogIndex needed, Time now);
  // Whether a complete snapshot was recently sent to `to`.
  bool WasSent(MemberId to) const;
  void Failed(MemberId to) { holds_.erase(to); }
  void Clear() { holds_.clear(); }
  bool empty() const { return holds_.empty(); }

  // Drops expired holds, then returns `wanted` capped at the lowest held index.
  LogIndex Limit(LogIndex wanted, Time now);

 private:
  struct Hold {
    LogIndex index;
    Duration installation = {};
    std::optional<Time> until = std::nullopt;
  };
  std::map<MemberId, Hold> holds_;
};

}  // namespace strata::raft
