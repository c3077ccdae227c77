#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/limits/callers/caller.h"
#include "node/limits/tenants/limit.h"

namespace strata::node {

// The gRPC methods. Their messages are in node/proto/strata.proto.
inline constexpr char kSetLimitsMethod[] = "/strata.Tenants/SetLimits";
inline constexpr char kGetLimitsMethod[] = "/strata.Tenants/GetLimits";
inline constexpr char kGetUsageMethod[] = "/strata.Tenants/GetUsage";

// About what a row takes in the database besides its key and value. Without it,
// tiny values would fill many times their limit.
inline constexpr int64_t kRowOverheadBytes = 48;

// What the keys with one prefix hold. See engine::RangeUsage.
struct PrefixUsage {
  uint64_t used_bytes() const {
    return live_bytes + history_bytes + rows * kRowOverheadBytes;
  }

  std::string prefix = {};  // empty: all keys
  uint64_t keys = 0;
  uint64_t rows = 0;
  uint64_t live_bytes = 0;
  uint64_t history_bytes = 0;
  // Writes over its limit that this member has received since it started.
  uint64_t exceeded = 0;
  // With a limit: it is being counted, or was written during its last count.
  bool estimated = false;
  // In a survey: about how much of the prefix's rule it takes.
  uint64_t kept_bytes = 0;
};

// A member's response to GetUsage.
struct UsageReport {
  // The request for a report that measures nothing: `largest` is empty, and
  // `limited` may have estimates.
  static constexpr std::string_view kQuickRequest = "\x08\x01";

  std::string Encode() const;
  static StatusOr<UsageReport> Decode(std::string_view bytes);

  MemberId member = {};
  Limits limits = {};
  std::vector<CallerUsage> callers = {};
  // Both in key order.
  std::vector<PrefixUsage> limited = {};
  std::vector<PrefixUsage> largest = {};
  // Of the member; only for root.
  uint64_t quota_bytes = 0;  // 0: no limit
  uint64_t quota_used_bytes = 0;
  uint64_t kept_bytes = 0;  // outside the quota
};

}  // namespace strata::node
