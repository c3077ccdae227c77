#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "strata/requests.h"

// Tells locks from data. Python's _lock_keys.py follows the same rules.
namespace strata::api {

// The ID of a lease that a Session has granted: this tag, then random bits.
inline constexpr int64_t kSessionTag = 0x73746c;
inline constexpr int kSessionRandomBits = 40;

inline LeaseId SessionLease(uint64_t random) {
  return LeaseId(kSessionTag << kSessionRandomBits |
                 static_cast<int64_t>(random >> (64 - kSessionRandomBits)));
}

inline bool IsSessionLease(LeaseId id) {
  return id.value() >> kSessionRandomBits == kSessionTag;
}

// Whether it has the form of LockQueue::KeyOf(lease).
inline bool IsNamedAfter(std::string_view key, LeaseId lease) {
  return lease != LeaseId() && key.substr(key.rfind('/') + 1) ==
                                   HexId(static_cast<uint64_t>(lease.value()));
}

// A lock of any client, or a Session's candidacy. Programs also name data after
// its lease, so a value with an ordinary lease is data.
inline bool IsLock(const KeyValue& kv) {
  return IsNamedAfter(kv.key, kv.lease) &&
         (IsSessionLease(kv.lease) || kv.value.empty());
}

}  // namespace strata::api
