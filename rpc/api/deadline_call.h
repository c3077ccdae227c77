#ifndef STRATA_RPC_API_DEADLINE_CALL_H_
#define STRATA_RPC_API_DEADLINE_CALL_H_

#include <cstddef>
#include <cstdint>

// The service strata.KV, for keys that expire. etcd, Strata 1.0 and proxies
// lack it and return Unimplemented, where their KV service would ignore a TTL.
namespace strata::rpc {

// As in etcd's KV service, for requests that have a PutRequest.strata_ttl.
inline constexpr char kPutWithTtlMethod[] = "/strata.KV/Put";
inline constexpr char kTxnWithTtlMethod[] = "/strata.KV/Txn";

// Takes etcd's RangeRequest, of which it uses the key, the revision and
// `serializable`. Returns a RangeResponse that has one more field if the key
// has a deadline: a varint, in nanoseconds since 1970.
inline constexpr char kGetWithDeadlineMethod[] = "/strata.KV/GetWithDeadline";
inline constexpr uint32_t kDeadlineField = 9020;
// A request with a revision may list keys in this repeated field, `key` first.
// The response then has no record, and one kDeadlineField for each of those
// keys, in order; 0: none.
inline constexpr uint32_t kDeadlineKeysField = 9021;
inline constexpr size_t kMaxDeadlineKeys = 1024;

}  // namespace strata::rpc

#endif  // STRATA_RPC_API_DEADLINE_CALL_H_
