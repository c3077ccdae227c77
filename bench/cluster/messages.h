#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/wire.h"
#include "bench/cluster/objects.h"

// The load's requests and responses in protobuf's wire format
// (node/proto/rpc.proto). The generator may share its cores with the servers,
// so a value is copied once into its request, and never out of a response.
namespace strata::bench {

inline constexpr std::string_view kRangeMethod = "/etcdserverpb.KV/Range";
inline constexpr std::string_view kRangeStreamMethod =
    "/etcdserverpb.KV/RangeStream";
inline constexpr std::string_view kPutMethod = "/etcdserverpb.KV/Put";
inline constexpr std::string_view kTxnMethod = "/etcdserverpb.KV/Txn";
inline constexpr std::string_view kDeleteMethod =
    "/etcdserverpb.KV/DeleteRange";
inline constexpr std::string_view kCompactMethod = "/etcdserverpb.KV/Compact";
inline constexpr std::string_view kWatchMethod = "/etcdserverpb.Watch/Watch";
inline constexpr std::string_view kGrantMethod =
    "/etcdserverpb.Lease/LeaseGrant";
// bench/echo_server returns the request, or an empty response.
inline constexpr std::string_view kEchoMethod = "/strata.bench.Echo/Echo";
inline constexpr std::string_view kDiscardMethod = "/strata.bench.Echo/Discard";

// Incompressible bytes, or the start of a pod, of at most kPodBytes.
enum class Content { kRandom, kPod };

// A put of a generated value. The value begins with `stamp`, if it has 8 bytes
// or more. The rest follows from the key, the stamp and the size, so that a
// reader can verify any value without knowing its history.
struct GeneratedPut {
  std::string_view key = {};
  size_t value_bytes = 0;
  uint64_t stamp = 0;
  int64_t lease = 0;
  Content content = Content::kRandom;
};

std::string EncodePut(const GeneratedPut& put);
// Append an operation to the success branch of a transaction.
void AppendTxnPut(const GeneratedPut& put, std::string* txn);
void AppendTxnDelete(std::string_view key, std::string* txn);
// The rest of a transaction as Kubernetes sends it: it succeeds if `key` has
// `mod_revision`, and otherwise gets the key.
std::string EncodeGuard(std::string_view key, int64_t mod_revision);
// A RangeRequest or a DeleteRangeRequest. Only the former has a `limit` and a
// `revision`.
std::string EncodeRange(std::string_view key, std::string_view end = {},
                        uint64_t limit = 0, int64_t revision = 0);
std::string EncodeWatch(std::string_view prefix, int64_t start_revision,
                        bool previous_values);
std::string EncodeGrant(int64_t lease, int64_t ttl_seconds);
std::string EncodeCompact(int64_t revision, bool physical);

// A key in a response. It points into the response.
struct Row {
  std::string_view key = {};
  std::string_view value = {};
  int64_t mod_revision = 0;
  int64_t version = 0;  // 0 in the event of a delete
  int64_t lease = 0;

  // 0 if the value is too short to have one.
  uint64_t stamp() const;
};

Row DecodeRow(std::string_view key_value);
// DataLoss unless the row has a generated value of this size for its key.
Status VerifyRow(const Row& row, size_t value_bytes,
                 Content content = Content::kRandom);
// "key K at revision R", for errors.
std::string Describe(const Row& row);

int64_t RevisionOf(std::string_view response);
// The error with which a WatchResponse cancels its watch, or OK. Aborted if the
// watch fell behind a compaction.
Status WatchCancellation(std::string_view response);
// Aborted, for a list whose revision was compacted before its end.
Status ListCompactedError();

inline constexpr uint32_t kRowsField = 2;     // of a RangeResponse
inline constexpr uint32_t kEventsField = 11;  // of a WatchResponse

// Calls `each` with the bytes of every field `number`, until it fails.
template <typename Each>
Status ForEachField(std::string_view message, uint32_t number, Each each) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) RETURN_IF_ERROR(each(field.bytes));
  }
  return reader.ok() ? Status::Ok()
                     : DataLossError("the server sent a malformed response");
}

// `prefix` and 16 hexadecimal digits. Consecutive numbers are not neighbors.
std::string NumberedKey(std::string_view prefix, uint64_t number);

}  // namespace strata::bench
