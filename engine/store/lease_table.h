#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::engine {

// A lease as the log has it: how long it lasts, not when it ends (that is the
// leader's affair: node/state/lessor.h). In the lease table under its id, 8
// bytes big-endian, as etcd's leasepb.Lease: 1 ID, 2 TTL, 3 RemainingTTL.
struct LeaseRecord {
  LeaseId id{};
  int64_t ttl_seconds = 0;
  // The time left at the last checkpoint; 0: the full TTL.
  int64_t remaining_seconds = 0;

  friend bool operator==(const LeaseRecord&, const LeaseRecord&) = default;
};

std::string LeaseRecordKey(LeaseId id);
std::string EncodeLeaseRecord(const LeaseRecord& record);
// DataLoss if the bytes are not a lease record.
StatusOr<LeaseRecord> DecodeLeaseRecord(std::string_view bytes);

// Which leases there are, and which keys are attached to each. Changed by one
// thread (apply), in log order; read by any.
class LeaseTable {
 public:
  // REQUIRES: the lease does not exist
  void Grant(const LeaseRecord& record);
  // REQUIRES: no key is attached to the lease
  void Remove(LeaseId id);
  void SetRemaining(LeaseId id, int64_t seconds);

  // Detaches the key from its lease and attaches it to `lease`, unless that is
  // 0 or unknown. Cheap for keys that never had a lease.
  void Attach(std::string_view key, LeaseId lease) NO_THREAD_SAFETY_ANALYSIS;
  // For the changing thread.
  bool has_keys() const NO_THREAD_SAFETY_ANALYSIS { return !holders_.empty(); }

  std::optional<LeaseRecord> Find(LeaseId id) const;
  std::vector<LeaseRecord> List() const;
  // The lease's keys, sorted; empty for an unknown lease.
  std::vector<std::string> Keys(LeaseId id) const;
  // The lease's first key from `from` on.
  std::optional<std::string> KeyFrom(LeaseId id, std::string_view from) const;
  size_t CountKeys(LeaseId id) const;
  size_t size() const;

 private:
  struct Lease {
    LeaseRecord record;
    std::set<std::string, std::less<>> keys;
  };

  mutable Mutex mutex_;
  // Attach reads both without the mutex, as no other thread changes them.
  std::unordered_map<LeaseId, Lease> leases_ GUARDED_BY(mutex_);
  // The map's keys point into the lease's `keys`.
  std::unordered_map<std::string_view, Lease*> holders_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine
