#pragma once

#include <variant>
#include <vector>

#include "base/types.h"
#include "engine/requests.h"
#include "node/auth/auth_result.h"
#include "node/limits/load/deferred_reads.h"

namespace strata::node {

struct CompactResult {
  Revision revision;  // the store's current revision
};

struct LeaseGrantResult {
  LeaseId id;
  int64_t ttl_seconds = 0;  // as granted: at least the minimum TTL
};

// A member's alarm; `type` is an etcdserverpb::AlarmType.
struct AlarmRecord {
  MemberId member;
  int type = 0;

  friend auto operator<=>(const AlarmRecord&, const AlarmRecord&) = default;
};

struct AlarmResult {
  std::vector<AlarmRecord> alarms;
};

// The result of applying one log entry. std::monostate for entries without a
// result (a lease revocation, a new leader's empty entry, membership). Only
// Node::ProposeDeferred returns a DeferredResult.
using ApplyResult = std::variant<std::monostate, PutResult, DeleteRangeResult,
                                 TxnResult, CompactResult, LeaseGrantResult,
                                 AlarmResult, AuthResult, DeferredResult>;

}  // namespace strata::node
