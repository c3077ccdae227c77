#ifndef STRATA_RPC_CALLERS_CALL_KIND_H_
#define STRATA_RPC_CALLERS_CALL_KIND_H_

#include <google/protobuf/descriptor.h>

#include <string>
#include <string_view>

namespace strata::rpc {

// What a call does, which decides the audit level that records it.
enum class Effect { kRead, kWrite, kAdmin };

// How the calls of one method are charged and audited. It follows from the
// method's path, so a new method is covered without being listed: unless it
// goes through the log or its name says that it reads, it is administration.
struct CallKind {
  // `path` is like "/etcdserverpb.KV/Put".
  static CallKind Of(std::string_view path, bool through_log);

  // A transaction may only read, and so may a call of Alarm.
  Effect EffectOf(std::string_view request) const;
  // Whether a request that only reads may return many keys or versions.
  bool Lists(std::string_view request) const;

  std::string name = {};  // "KV.Put"
  // Null if the method's messages are not in a .proto file.
  const google::protobuf::MethodDescriptor* method = nullptr;
  Effect effect = Effect::kRead;
  bool proposes = false;  // it waits for the log, even if it only reads
  bool vital = false;     // see server::Charge; it is also exempt
  bool exempt = false;    // from every caller's limits
  bool reads_keys = false;
  bool is_range = false;  // its request is a RangeRequest
  bool is_txn = false;
  bool is_alarm = false;
  bool is_watch = false;
  bool grants_lease = false;
};

}  // namespace strata::rpc

#endif  // STRATA_RPC_CALLERS_CALL_KIND_H_
