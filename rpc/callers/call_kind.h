#pragma once

#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

#include "rpc/api/method_table.h"

namespace strata::rpc {

// Says how the calls of one gRPC method, or of one route of the console, count
// against their caller's limits, and how the audit log records them.
struct CallKind {
  // `path` is like "/etcdserverpb.KV/Put".
  static CallKind Of(std::string_view path);

  // A transaction may only read, and so may a call of Alarm.
  Effect EffectOf(std::string_view request) const;
  // Whether a request that only reads may return many keys or versions.
  bool Lists(std::string_view request) const;

  std::string name = {};  // "KV.Put"
  MethodInfo info = {};
  // Null if the method's messages are not etcd's.
  const google::protobuf::MethodDescriptor* method = nullptr;
};

}  // namespace strata::rpc
