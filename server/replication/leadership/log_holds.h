#ifndef STRATA_SERVER_REPLICATION_LEADERSHIP_LOG_HOLDS_H_
#define STRATA_SERVER_REPLICATION_LEADERSHIP_LOG_HOLDS_H_

#include <chrono>
#include <map>
#include <optional>

#include "base/loop.h"
#include "base/types.h"

namespace strata::server {

// Keeps a leader from releasing the entries that follow a snapshot it is
// sending. Otherwise a member that receives snapshots more slowly than the log
// is released would need one after another, for ever. As in etcd, a hold lasts
// half a minute past the transfer, while the member installs the snapshot and
// asks for what follows. The log's byte limit still applies. A value without a
// clock of its own.
class LogHolds {
 public:
  static constexpr Duration kAfterwards = std::chrono::seconds(30);

  // A snapshot up to `index` is on its way.
  void Sending(MemberId to, LogIndex index);
  void Sent(MemberId to, Time now);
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
    std::optional<Time> until = std::nullopt;
  };
  std::map<MemberId, Hold> holds_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_LEADERSHIP_LOG_HOLDS_H_
