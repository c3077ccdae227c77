#ifndef STRATA_RPC_API_ALL_METHODS_H_
#define STRATA_RPC_API_ALL_METHODS_H_

#include <google/protobuf/descriptor.h>

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

// Every gRPC method of etcd's client API, with locks, elections and health.
std::vector<const google::protobuf::MethodDescriptor*> AllApiMethods();

// "/etcdserverpb.KV/Range"
std::string MethodPath(const google::protobuf::MethodDescriptor& method);

// Those methods for a server that cannot serve yet. Each call ends with the
// error of `refusal`, which is called on any thread.
std::vector<StreamMethod> RefuseAllMethods(
    const std::function<Status()>& refusal);

}  // namespace strata::rpc

#endif  // STRATA_RPC_API_ALL_METHODS_H_
