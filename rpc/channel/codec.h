#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/requests.h"
#include "strata/cluster_member.h"
#include "strata/record.h"

// Converts the store's requests and results to and from etcd's messages
// (node/proto/rpc.proto), without a protobuf library. Results point into the
// response's bytes, and keep them alive.
namespace strata::client {

std::string Encode(const RangeRequest& request, bool serializable);
std::string Encode(const PutRequest& request);
std::string Encode(const DeleteRangeRequest& request);
std::string Encode(const TxnRequest& request, bool serializable);

// Return DataLoss for a malformed message.
StatusOr<RangeResult> DecodeRange(std::string answer);
StatusOr<PutResult> DecodePut(std::string answer);
StatusOr<DeleteRangeResult> DecodeDeleteRange(std::string answer);
StatusOr<TxnResult> DecodeTxn(std::string answer);
StatusOr<std::optional<RecordWithDeadline>> DecodeWithDeadline(
    std::string answer);

// Returns an integer field of a message; 0 if it is missing.
int64_t NumberIn(std::string_view message, uint32_t field);
// Returns the last occurrence of a message or string field; empty if it is
// missing.
std::string_view BytesIn(std::string_view message, uint32_t field);

// The members in a MemberListResponse.
std::vector<ClusterMember> DecodeMembers(std::string_view answer);

// The revision in a response's header.
Revision RevisionIn(std::string_view answer);

}  // namespace strata::client
