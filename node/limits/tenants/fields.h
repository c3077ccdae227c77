#pragma once

#include <string>
#include <utility>

#include "base/wire_fields.h"
#include "node/limits/callers/caller.h"
#include "node/limits/tenants/limit.h"
#include "node/limits/tenants/usage.h"

// The messages of the service Tenants in node/proto/strata.proto. The log and
// the database store some of them too: see format.md.
namespace strata::wire {

void Fields(auto& io, std::pair<std::string, node::PrefixLimit>& m) {
  io(1, "prefix", m.first, kAlways | kKey);
  io(2, "report_only", m.second.report_only);
  io(3, "max_bytes", m.second.bytes);
  io(4, "max_keys", m.second.keys);
}

void Fields(auto& io, std::pair<std::string, node::CallerLimits>& m) {
  io(1, "caller", m.first, kAlways | kNoKey);
  io(2, "report_only", m.second.report_only);
  io(3, "requests_per_second", m.second.requests_per_second);
  io(4, "written_bytes_per_second", m.second.written_bytes_per_second);
  io(5, "watchers", m.second.watchers);
  io(6, "leases", m.second.leases);
  io(7, "read_bytes_per_second", m.second.read_bytes_per_second);
}

void Fields(auto& io, node::Limits& m) {
  io(1, "prefixes", m.prefixes);
  io(2, "callers", m.callers);
}

void Fields(auto& io, node::LimitChange& m) {
  io(3, "remove_all", m.remove_all, kAlways);
  io(4, "remove", m.remove);
  io(5, "set", m.set);
}

void Fields(auto& io, node::PrefixUsage& m) {
  io(1, "prefix", m.prefix, kAlways | kKey);
  io(2, "estimated", m.estimated);
  io(4, "keys", m.keys);
  io(5, "rows", m.rows);
  io(6, "live_bytes", m.live_bytes);
  io(7, "history_bytes", m.history_bytes);
  io(8, "exceeded", m.exceeded);
  io(9, "kept_bytes", m.kept_bytes);
}

void Fields(auto& io, node::CallerUsage& m) {
  io(1, "caller", m.caller, kAlways | kNoKey);
  io(2, "address", m.address, kNoKey);
  io(3, "time_nanos", m.time);
  io(4, "requests", m.requests);
  io(5, "received_bytes", m.received_bytes);
  io(6, "written_bytes", m.written_bytes);
  io(7, "sent_bytes", m.sent_bytes);
  io(8, "refused", m.refused);
  io(9, "over_limit", m.over_limit);
  io(10, "watchers", m.watchers);
  io(11, "leases", m.leases);
  io(12, "delayed", m.delayed);
  io(20, "requests_per_second", m.requests_per_second, kAlways);
  io(21, "written_bytes_per_second", m.written_bytes_per_second, kAlways);
  io(22, "sent_bytes_per_second", m.sent_bytes_per_second, kAlways);
  io(23, "seconds_per_second", m.seconds_per_second, kAlways);
}

void Fields(auto& io, node::UsageReport& m) {
  io(1, "member", m.member, kAlways | kId);
  io(2, "limits", m.limits);
  io(3, "callers", m.callers);
  io(4, "limited", m.limited);
  io(5, "largest", m.largest);
  io(6, "quota_bytes", m.quota_bytes);
  io(7, "quota_used_bytes", m.quota_used_bytes);
  io(8, "kept_bytes", m.kept_bytes);
}

}  // namespace strata::wire
