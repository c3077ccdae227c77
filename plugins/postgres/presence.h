#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "plugins/postgres/plugin.h"
#include "plugins/postgres/session.h"
#include "strata/status.h"

namespace strata::postgres {

// Which instances run, and which of them leads (format.md). Different methods
// may be called concurrently, but no method concurrently with itself.
class Presence {
 public:
  explicit Presence(Database* database)
      : database_(database), elector_(database) {}

  // Replication::IsLeader. Returns DataLoss once after each failover.
  StatusOr<bool> IsLeader();
  bool leads() const { return leads_; }
  // Replication::ReadClock, on the connection of IsLeader.
  StatusOr<Timestamp> ReadClock();
  // Plugin::Announce. REQUIRES: `session` is connected
  StatusOr<std::vector<Plugin::Announcement>> Announce(Session* session,
                                                       std::string_view bytes);
  // Removes this instance, so that the others need not wait for its rows to
  // expire, and disconnects. REQUIRES: the instance has stopped
  void Leave();

 private:
  StatusOr<std::string> InstanceId(Session* session);
  // Returns the time at which the server has started.
  StatusOr<uint64_t> Claim(const std::string& id);
  Status CheckNoFailover(uint64_t server_start);

  Database* const database_;
  std::atomic<bool> leads_ = false;
  std::atomic<bool> has_announced_ = false;
  uint64_t announcement_key_ = 0;  // the expiry of its row; used by Announce

  std::mutex id_mutex_;
  std::string id_;  // guarded by id_mutex_

  std::mutex mutex_;  // guards the rest
  Session elector_;
  uint64_t claim_key_ = 0;  // the expiry of its row
  Deadline next_renewal_;
  Deadline next_repair_;
  uint64_t server_start_ = 0;
  uint64_t timeline_ = 0;
};

}  // namespace strata::postgres
