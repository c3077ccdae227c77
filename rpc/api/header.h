#ifndef STRATA_RPC_API_HEADER_H_
#define STRATA_RPC_API_HEADER_H_

#include "rpc/api/encode.h"
#include "rpc/proto/rpc.pb.h"
#include "server/node/node.h"

namespace strata {

// Returns a response header with the store's current revision.
ResponseHeader CurrentHeader(Node* node);
void FillHeader(const ResponseHeader& header,
                etcdserverpb::ResponseHeader* out);

}  // namespace strata

#endif  // STRATA_RPC_API_HEADER_H_
