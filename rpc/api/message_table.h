#pragma once

#include <google/protobuf/descriptor.h>

#include <optional>
#include <string_view>

#include "base/wire_fields.h"
#include "rpc/api/method_table.h"

// Describes the fields of each gRPC method's messages: which strings are keys,
// and which fields the audit log records. For Strata's messages that comes from
// their Fields() functions, and for etcd's from a table. All functions are
// thread-safe.
namespace strata::rpc {

// The fields of a request or response of node/proto/strata.proto, by the name
// in MethodInfo::Messages. Returns nothing for any other name.
std::optional<wire::Schema> FindSchema(std::string_view message);

// Returns the protobuf descriptor of `method` if it is one of etcd's, or of the
// etcd method whose messages it reuses. Returns null for any other method.
const google::protobuf::MethodDescriptor* FindEtcdMethod(
    const MethodInfo& method);

// The flags of a string field of etcd's messages, by its full name, such as
// "etcdserverpb.RangeRequest.key". Returns 0 for any other name.
wire::Flags FlagsOfEtcdString(std::string_view field);

// Whether the audit log records a field with these flags in a request.
bool IsAudited(const MethodInfo& method, wire::Flags field);

}  // namespace strata::rpc
