#pragma once

#include <atomic>
#include <cstdint>
#include <set>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "library/db/txn/footprint.h"

// A claim is a lease that asks other transactions not to write a key or a
// prefix. Its ID is a hash of that, so a writer can look it up. All releases
// must agree on these IDs; see library/db/README.md.
namespace strata::api {

// The claim on all keys. A program's own subclass of Db may change the keys, so
// no other claim is sure to protect its transactions, or to hold them back.
inline constexpr LeaseId kGlobalClaim(0x7374'7261'0000'0000);
// While this exists, the holder of the global claim has claimed its exact keys
// too, so only the transactions of such a subclass wait for the global claim.
inline constexpr LeaseId kGlobalClaimWaiver(0x7374'7262'0000'0000);
// Unless these exist, there is no claim, or none on a prefix.
inline constexpr LeaseId kClaimsFlag(0x7374'7262'0000'0001);
inline constexpr LeaseId kPrefixClaimsFlag(0x7374'7262'0000'0002);

// The IDs after a claim's are the tickets of those that wait for it.
inline constexpr int64_t kGlobalTickets = int64_t{1} << 32;
inline constexpr int64_t kClaimTickets = int64_t{1} << 15;

// Neither is true of the global claim.
bool IsClaimOrTicket(LeaseId id);
bool IsPrefixClaim(LeaseId id);

// A few claims that cover `reads`, sorted. Many keys are widened to prefixes.
std::vector<LeaseId> ClaimsFor(const std::vector<KeyBounds>& reads);
// The claims that `writes` must wait for, sorted. They omit those inside a
// deleted range: it changes a key only once, unless a put has come in between.
std::vector<LeaseId> ClaimsAgainst(const std::vector<KeyBounds>& writes,
                                   bool with_prefixes);

// What the transactions of one Db know about claims.
struct KnownClaims {
  // False for a program's own subclass of Db, which may change the keys. It
  // then neither grants nor accepts the waiver. Constant.
  bool keys_are_exact = false;
  // Until this time, commits need not look for any.
  std::atomic<Time> none_until = Time();
  Mutex mutex;
  // Their own, which they ignore, because the TurnQueue knows the exact keys.
  std::multiset<LeaseId> own GUARDED_BY(mutex);
};

}  // namespace strata::api
