#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

// One description of each gRPC method. Permissions, limits, the audit log, the
// JSON gateway, the proxy and the library's retries all read it.
// message_table.h describes the fields of the methods' messages.
//
// The table is constant and needs no protobuf, so the client links it too.
namespace strata::rpc {

// The permission that rpc/auth/guard.h requires while auth is on.
enum class Permission {
  // rpc/auth/guard.h refuses every call, even while auth is off. server/ serves
  // a few such methods without that check, and their handlers check the caller
  // themselves.
  kUnguarded,
  kAnyone,
  kUser,
  kMemberList,  // kUser, unless a flag makes it kAnyone
  kRoot,
  kAuthStatus,  // kRoot, or kAnyone from the level of etcd 3.7 on
  kCompactor,   // kRoot, or the user of a Kubernetes API server
  // Checked by the handler, or when the log entry is applied (Access::Check):
  // the verdict depends on the request, or must follow the order of the log.
  kCheckedLater,
};

// What a call does, which decides the audit level that records it.
enum class Effect { kRead, kWrite, kAdmin };

// Further properties of a method, as bits.
enum Trait : uint32_t {
  // A call may be repeated when its outcome is unknown.
  kRetry = 1 << 0,

  // --- How a member serves the method ---
  // A learner may serve the method. A learner refuses most methods, because
  // clients would treat it as a voter, and reads keys only if the request is
  // serializable.
  kOnLearner = 1 << 1,
  // A member that is still joining the cluster serves the method, because
  // health probes and operators need it.
  kWhileJoining = 1 << 2,
  // When it refuses a caller, etcd up to 3.5 returns the raw error of its auth
  // package instead of the usual gRPC error.
  kLegacyErrors = 1 << 3,
  // The JSON gateway serves the method only if Level::GatewayServesHashKv.
  kNewRoute = 1 << 4,
  // See UnaryMethod::through_log.
  kThroughLog = 1 << 5,
  // The method is Strata's variant for keys with a TTL, which older servers
  // lack.
  kOfDeadlines = 1 << 6,
  // The request has `key` and `range_end`, but the method ignores both
  // (kIgnoresRange) or only `range_end` (kIgnoresRangeEnd).
  kIgnoresRange = 1 << 7,
  kIgnoresRangeEnd = 1 << 8,

  // --- How its calls count against the limits of their caller ---
  kProposes = 1 << 9,  // it waits for the log, even if it only reads
  kExempt = 1 << 10,   // from every caller's limits
  kVital = 1 << 11,    // see node::Charge; it is also exempt
  kOfKeys = 1 << 12,   // its responses count as reads of keys

  // --- What its request is, for the code that looks inside ---
  kIsRange = 1 << 13,  // it counts as a list of keys if it has a `range_end`
  kIsPut = 1 << 14,
  kIsDelete = 1 << 15,
  kIsTxn = 1 << 16,    // its effect is kRead if it has no write
  kIsAlarm = 1 << 17,  // its effect is kRead if it only lists the alarms
  kIsWatch = 1 << 18,
  kGrantsLease = 1 << 19,
  kNamesLease = 1 << 20,  // its `ID` is that of an existing lease
  kIsLimitChange = 1 << 21,
  kIsRecovery = 1 << 22,  // its messages are JSON

  // --- How grpc-proxy treats the method. The proxy serves only methods that
  // have kProxyCall or kProxyStream. ---
  kProxyCall = 1 << 23,
  // It is a stream, or may run for a long time. The proxy forwards it as a
  // stream, which is canceled when the client disconnects.
  kProxyStream = 1 << 24,
  // A call leaves the proxy's cached responses valid. Other methods invalidate
  // the keys that they write, or the whole cache if those are unknown.
  kKeepsCache = 1 << 25,
  // --experimental-serializable-ordering tracks the revision of its responses.
  kOrdered = 1 << 26,
  // It reaches nothing outside a --namespace. With a namespace, the proxy
  // checks
  // or refuses each call of another method.
  kConfined = 1 << 27,
};

struct MethodInfo {
  // Whether the method has any of these traits.
  bool Has(uint32_t any) const { return (traits & any) != 0; }
  // Whether it is in Strata's package, and not in one of etcd's.
  bool is_own() const { return path.starts_with("/strata."); }

  // The request and response types of a method. Only Strata's methods set them,
  // because the server links no protobuf descriptors of
  // node/proto/strata.proto.
  struct Messages {
    // The names of the messages in that file.
    std::string_view request = {};
    std::string_view response = {};
    // Instead of those names, the path of an etcd method with the same
    // messages.
    std::string_view same_as = {};
  };

  std::string_view path = {};  // "/etcdserverpb.KV/Range"
  Permission permission = Permission::kUnguarded;
  Effect effect = Effect::kAdmin;
  uint32_t traits = 0;
  // The method's URL paths in the JSON gateway, which are the same as in etcd.
  // Unused elements are empty.
  std::array<std::string_view, 2> routes = {};
  Messages messages = {};
};

std::span<const MethodInfo> AllMethods();

// Finds a method by binary search. For an unknown method it returns the default
// MethodInfo, which allows nothing and is audited as administration.
const MethodInfo& DescribeMethod(std::string_view path);

}  // namespace strata::rpc
