#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"
#include "node/proto/raft_internal.pb.h"
#include "node/state/apply_result.h"

namespace strata::node {

// Which members have found damage in their own database. Each is listed with a
// CORRUPT alarm, and avoids leadership.
//
// Unlike the alarm for differing hashes, this one is not in the alarm table: an
// alarm there makes every member refuse writes, and the other members' data is
// known to be good. Instead the damaged member puts a notice into the log every
// few seconds, and the others forget it when the notices stop. A notice is an
// alarm query without a request id, which changes nothing on etcd members.
//
// Nothing survives a restart; the scrub finds the damage again. Thread-safe.
class DamageAlarms {
 public:
  // `clock` and `logger` must outlive this object. Unless `may_have_peers`,
  // the messages suit an embedded store too.
  DamageAlarms(MemberId self, bool may_have_peers, Loop* clock, Logger* logger)
      : self_(self),
        may_have_peers_(may_have_peers),
        clock_(clock),
        logger_(logger) {}

  // See StoreOptions::on_damage.
  void Report(const Status& damage, bool halted);
  // A snapshot has replaced this member's database.
  void Clear();

  // Whether this member has stopped applying the log.
  bool halted() const { return halted_.load(std::memory_order_acquire); }
  // The error for requests that a halted member cannot serve.
  Status HaltedError(Code code) const;
  // The damage that this member has reported, or OK.
  Status damage() const;
  bool IsDamaged(MemberId member) const;
  // Adds the alarm of this member, or those of all members, unless present.
  void AddOwn(std::vector<AlarmRecord>* alarms) const;
  void AddAll(std::vector<AlarmRecord>* alarms) const;

  // The log entry to propose now, if one is due.
  std::optional<std::string> TakeNotice();
  // Call for each applied alarm request. Records a notice, clears a disarmed
  // alarm, and completes the response.
  void Applied(const etcdserverpb::InternalRaftRequest& request,
               StatusOr<ApplyResult>* result);

 private:
  const MemberId self_;
  const bool may_have_peers_;
  Loop* const clock_;
  Logger* const logger_;

  std::atomic<bool> halted_ = false;

  mutable Mutex mutex_;
  Status damage_ GUARDED_BY(mutex_);  // this member's
  std::optional<Time> notice_sent_ GUARDED_BY(mutex_);
  std::map<MemberId, Time> notices_ GUARDED_BY(mutex_);  // of the others
};

}  // namespace strata::node
