#include "rpc/callers/call_kind.h"

#include <algorithm>
#include <initializer_list>

#include "base/wire.h"
#include "proto/rpc.pb.h"

namespace strata::rpc {
namespace {

using Words = std::initializer_list<std::string_view>;

bool IsOneOf(std::string_view text, Words words) {
  return std::ranges::find(words, text) != words.end();
}

bool HasOneOf(std::string_view text, Words words) {
  return std::ranges::any_of(words, [text](std::string_view word) {
    return text.find(word) != std::string_view::npos;
  });
}

bool NamesRead(std::string_view method) {
  return IsOneOf(method,
                 {"Range", "RangeStream", "Watch", "Check", "Leader", "Observe",
                  "LeaseLeases", "LeaseKeepAlive", "Gaps"}) ||
         (!method.starts_with("Set") &&
          HasOneOf(method,
                   {"Get", "List", "Status", "Usage", "Hash", "Diff",
                    "Revision", "Time", "Deadline", "Changes", "History"}));
}

// Reads the encoded TxnRequest without copying it. In doubt, it writes.
bool MayWrite(std::string_view txn, int depth) {
  using etcdserverpb::RequestOp;
  using etcdserverpb::TxnRequest;
  constexpr int kMaxDepth = 8;
  wire::Reader operations(txn);
  for (wire::Field operation; operations.Next(&operation);) {
    if (operation.number != TxnRequest::kSuccessFieldNumber &&
        operation.number != TxnRequest::kFailureFieldNumber) {
      continue;
    }
    wire::Reader requests(operation.bytes);
    for (wire::Field request; requests.Next(&request);) {
      if (request.number == RequestOp::kRequestRangeFieldNumber) continue;
      if (request.number != RequestOp::kRequestTxnFieldNumber ||
          depth == kMaxDepth || MayWrite(request.bytes, depth + 1)) {
        return true;
      }
    }
    if (!requests.ok()) return true;
  }
  return !operations.ok();
}

}  // namespace

CallKind CallKind::Of(std::string_view path, bool through_log) {
  const size_t slash = path.rfind('/');
  const std::string full_service(path.substr(1, slash - 1));
  const std::string service = full_service.substr(full_service.rfind('.') + 1);
  const std::string method(path.substr(slash + 1));
  // Through a message type, so that its file is linked and in the pool.
  const auto* const pool =
      etcdserverpb::TxnRequest::descriptor()->file()->pool();
  CallKind kind = {
      .name = service + "." + method,
      .method = pool->FindMethodByName(full_service + "." + method)};
  // Strata's own services repeat some of etcd's methods, with their messages.
  if (kind.method == nullptr) {
    kind.method = pool->FindMethodByName("etcdserverpb." + kind.name);
  }
  kind.reads_keys = IsOneOf(service, {"KV", "History"});
  kind.is_range = IsOneOf(method, {"Range", "RangeStream", "GetWithDeadline"});
  kind.is_txn = method == "Txn";
  kind.is_alarm = kind.name == "Maintenance.Alarm";
  kind.is_watch = kind.name == "Watch.Watch";
  kind.grants_lease = kind.name == "Lease.LeaseGrant";

  const bool of_limits = service == "Tenants";
  const bool is_login = kind.name == "Auth.Authenticate";
  if (of_limits || method == "Compact") {
    kind.effect = NamesRead(method) ? Effect::kRead : Effect::kAdmin;
  } else if (through_log) {
    kind.effect = Effect::kWrite;
  } else if (!NamesRead(method)) {
    const bool of_locks = IsOneOf(service, {"Lock", "Election"});
    kind.effect = of_locks ? Effect::kWrite : Effect::kAdmin;
  }
  kind.proposes = kind.is_alarm || (service == "Auth" && !is_login);
  kind.vital = of_limits ||
               IsOneOf(kind.name, {"Lease.LeaseKeepAlive", "Lease.LeaseRevoke",
                                   "KV.Compact", "Maintenance.Alarm",
                                   "Lock.Unlock", "Election.Resign"});
  // Root logs in and recovers as its host, which may have limits. An operator
  // needs the members to see their usage.
  kind.exempt = kind.vital || is_login || service == "Health" ||
                IsOneOf(kind.name, {"Maintenance.Status", "Cluster.MemberList",
                                    "Cluster.Recover"});
  return kind;
}

bool CallKind::Lists(std::string_view request) const {
  if (!is_range) return reads_keys;
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == etcdserverpb::RangeRequest::kRangeEndFieldNumber &&
        !field.bytes.empty()) {
      return true;
    }
  }
  return false;
}

Effect CallKind::EffectOf(std::string_view request) const {
  if (is_txn) return MayWrite(request, 0) ? Effect::kWrite : Effect::kRead;
  // A request to list all alarms has only default values.
  return is_alarm && request.empty() ? Effect::kRead : effect;
}

}  // namespace strata::rpc
