#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "base/wire_fields.h"
#include "rpc/api/etcd_fields.h"

// The service strata.KV, for keys that expire. etcd and Strata 1.0
// lack it and return Unimplemented, where their KV service would ignore a TTL.
namespace strata::rpc {

// As in etcd's KV service, for requests that have a PutRequest.strata_ttl.
inline constexpr char kPutWithTtlMethod[] = "/strata.KV/Put";
inline constexpr char kTxnWithTtlMethod[] = "/strata.KV/Txn";

// Its messages are etcd's RangeRequest and RangeResponse with these fields; see
// node/proto/strata.proto.
inline constexpr char kGetWithDeadlineMethod[] = "/strata.KV/GetWithDeadline";
inline constexpr uint32_t kDeadlineField = 9020;
inline constexpr uint32_t kDeadlineKeysField = 9021;
inline constexpr uint32_t kNoDeadlinesField = 9022;
inline constexpr size_t kMaxDeadlineKeys = 1024;

// In the response to etcd's Range, from a standby that has overdue keys: its
// time, in nanoseconds since 1970. A view reads by revision, so the client
// hides the keys that were due by then.
inline constexpr uint32_t kHiddenUntilField = 9023;

// The string views in these two structs point into bytes that the caller owns.
struct DeadlineRequest {
  std::string_view key = {};
  Revision revision = {};
  bool serializable = false;
  std::vector<std::string_view> keys = {};
};

struct DeadlineResponse {
  std::string_view header = {};
  std::vector<std::string_view> kvs = {};
  int64_t count = 0;
  std::vector<int64_t> deadline_nanos = {};  // since 1970; 0: none
  bool no_deadlines = false;
};

}  // namespace strata::rpc

namespace strata::wire {

void Fields(auto& io, rpc::DeadlineRequest& m) {
  io(1, "key", m.key, kKey);
  io(4, "revision", m.revision);
  io(7, "serializable", m.serializable);
  io(rpc::kDeadlineKeysField, "keys", m.keys, kKey);
}

void Fields(auto& io, rpc::DeadlineResponse& m) {
  io(1, "header", Encoded{EtcdHeader(), &m.header});
  io(2, "kvs", Encoded{EtcdKeyValue(), &m.kvs});
  io(4, "count", m.count);
  io(rpc::kDeadlineField, "deadline_nanos", m.deadline_nanos);
  io(rpc::kNoDeadlinesField, "no_deadlines", m.no_deadlines);
}

}  // namespace strata::wire
