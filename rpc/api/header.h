#pragma once

#include "node/node.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/encode.h"

namespace strata::rpc {

// Returns a response header with the store's current revision.
ResponseHeader CurrentHeader(node::Node* node);
void FillHeader(const ResponseHeader& header,
                etcdserverpb::ResponseHeader* out);

}  // namespace strata::rpc
