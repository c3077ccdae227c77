#ifndef STRATA_CLIENT_STORE_CODEC_H_
#define STRATA_CLIENT_STORE_CODEC_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/requests.h"

// The store's requests and results as etcd's messages (proto/rpc.proto, by
// whose field numbers this goes), without a protobuf library. Results point
// into the answer's bytes, which they keep.
namespace strata::client {

std::string Encode(const RangeRequest& request, bool serializable);
std::string Encode(const PutRequest& request);
std::string Encode(const DeleteRangeRequest& request);
std::string Encode(const TxnRequest& request, bool serializable);
// Whether it changes nothing.
bool IsRead(const TxnRequest& request);

// DataLoss if the bytes are no such message.
StatusOr<RangeResult> DecodeRange(std::string answer);
StatusOr<PutResult> DecodePut(std::string answer);
StatusOr<DeleteRangeResult> DecodeDeleteRange(std::string answer);
StatusOr<TxnResult> DecodeTxn(std::string answer);

// A single number of a message; 0 if it is not there.
int64_t NumberIn(std::string_view message, uint32_t field);
// A message or text in it; the last one, empty if there is none.
std::string_view BytesIn(std::string_view message, uint32_t field);

// The revision in a response's header.
Revision RevisionIn(std::string_view answer);

}  // namespace strata::client

#endif  // STRATA_CLIENT_STORE_CODEC_H_
