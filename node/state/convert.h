#pragma once

#include "engine/requests.h"
#include "node/proto/rpc.pb.h"

// Converts between etcd's messages and the store's requests. The results of
// FromProto borrow bytes from the message. An unknown enum value is kept;
// validation and the store then treat it as etcd does.
namespace strata::node {

RangeRequest FromProto(const etcdserverpb::RangeRequest& request);
PutRequest FromProto(const etcdserverpb::PutRequest& request);
DeleteRangeRequest FromProto(const etcdserverpb::DeleteRangeRequest& request);
TxnRequest FromProto(const etcdserverpb::TxnRequest& request);

// These overwrite `message`, and reuse its memory.
void ToProto(const RangeRequest& request, etcdserverpb::RangeRequest* message);
void ToProto(const PutRequest& request, etcdserverpb::PutRequest* message);
void ToProto(const DeleteRangeRequest& request,
             etcdserverpb::DeleteRangeRequest* message);
void ToProto(const TxnRequest& request, etcdserverpb::TxnRequest* message);

}  // namespace strata::node
