#include "library/db/txn/claims.h"

#include <algorithm>
#include <bit>
#include <string_view>

#include "base/crc32c.h"
#include "library/db/key_intervals.h"

namespace strata::api {
namespace {

constexpr int64_t kClaimTag = 0x7375;
constexpr int kClaimTagShift = 48;
constexpr int64_t kPrefixClaimBit = int64_t{1} << 47;
// Each claim costs two writes.
constexpr size_t kClaimsMax = 32;
constexpr size_t kClaimedPrefixMax = 128;

LeaseId ClaimOnKey(std::string_view key) {
  return LeaseId(kClaimTag << kClaimTagShift |
                 crc32c::Value(key) * kClaimTickets);
}

LeaseId ClaimOnPrefix(std::string_view prefix) {
  return ClaimOnKey(prefix) + kPrefixClaimBit;
}

// Only some prefixes can be claimed, because a writer looks up each of them.
std::string_view ClaimablePrefix(std::string_view key, size_t size_max) {
  constexpr std::string_view kSeparators = "/:.-_|#";
  key = key.substr(0, size_max);
  return key.substr(0, std::max(key.find_last_of(kSeparators) + 1,
                                std::bit_floor(key.size())));
}

}  // namespace

bool IsClaimOrTicket(LeaseId id) {
  return id.value() >> kClaimTagShift == kClaimTag;
}

bool IsPrefixClaim(LeaseId id) {
  return IsClaimOrTicket(id) && (id.value() & kPrefixClaimBit) != 0;
}

std::vector<LeaseId> ClaimsFor(const std::vector<KeyBounds>& reads) {
  for (size_t size = kClaimedPrefixMax;; --size) {
    std::set<LeaseId> claims;
    for (const KeyBounds& keys : reads) {
      const bool exact = IsOneKey(keys) && (reads.size() <= kClaimsMax ||
                                            keys.begin.size() <= size);
      claims.insert(exact ? ClaimOnKey(keys.begin)
                          : ClaimOnPrefix(ClaimablePrefix(StemOf(keys), size)));
      if (claims.size() > kClaimsMax) break;
    }
    if (claims.size() <= kClaimsMax) return {claims.begin(), claims.end()};
  }
}

std::vector<LeaseId> ClaimsAgainst(const std::vector<KeyBounds>& writes,
                                   bool with_prefixes) {
  std::set<LeaseId> claims;
  for (const KeyBounds& keys : writes) {
    if (IsOneKey(keys)) claims.insert(ClaimOnKey(keys.begin));
    if (!with_prefixes) continue;
    std::string_view prefix = ClaimablePrefix(StemOf(keys), kClaimedPrefixMax);
    while (claims.insert(ClaimOnPrefix(prefix)).second && !prefix.empty()) {
      prefix = ClaimablePrefix(prefix, prefix.size() - 1);
    }
  }
  return {claims.begin(), claims.end()};
}

}  // namespace strata::api
