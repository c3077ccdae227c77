#ifndef STRATA_RPC_API_DEADLINE_CALL_H_
#define STRATA_RPC_API_DEADLINE_CALL_H_

#include <cstddef>
#include <cstdint>

// The service strata.KV, for keys that expire. etcd and Strata 1.0
// lack it and return Unimplemented, where their KV service would ignore a TTL.
namespace strata::rpc {

// As in etcd's KV service, for requests that have a PutRequest.strata_ttl.
inline constexpr char kPutWithTtlMethod[] = "/strata.KV/Put";
inline constexpr char kTxnWithTtlMethod[] = "/strata.KV/Txn";

// Its messages are etcd's RangeRequest and RangeResponse with these fields; see
// proto/strata.proto.
inline constexpr char kGetWithDeadlineMethod[] = "/strata.KV/GetWithDeadline";
inline constexpr uint32_t kDeadlineField = 9020;
inline constexpr uint32_t kDeadlineKeysField = 9021;
inline constexpr uint32_t kNoDeadlinesField = 9022;
inline constexpr size_t kMaxDeadlineKeys = 1024;

}  // namespace strata::rpc

#endif  // STRATA_RPC_API_DEADLINE_CALL_H_
