#pragma once

#include <string>

#include "base/types.h"
#include "engine/requests.h"

// Serializes the store's results as API messages. A result's key-values are
// already encoded, so a value is copied only once, from the store into the
// response.
namespace strata::rpc {

// etcd's ResponseHeader.
struct ResponseHeader {
  ClusterId cluster_id;
  MemberId member_id;
  Revision revision;
  Term term;
};

// The response carries the result's revision; `header.revision` is ignored.
std::string EncodeRangeResponse(ResponseHeader header,
                                const RangeResult& result);
// Encodes a piece of a range as a RangeStreamResponse: only the key-values if
// `header` is null, else all fields, with `header` unchanged.
std::string EncodeRangePiece(const RangeResult& piece,
                             const ResponseHeader* header);
std::string EncodePutResponse(ResponseHeader header, const PutResult& result);
std::string EncodeDeleteRangeResponse(ResponseHeader header,
                                      const DeleteRangeResult& result);
// As in etcd, the headers of inner responses hold only the revision, and those
// of nested transactions are empty.
std::string EncodeTxnResponse(ResponseHeader header, const TxnResult& result);

// Appends `header` as field 1, its number in every response.
void AppendHeader(const ResponseHeader& header, std::string* message);
// Encodes a response that has only a header, such as CompactionResponse.
std::string EncodeHeaderResponse(const ResponseHeader& header);

}  // namespace strata::rpc
