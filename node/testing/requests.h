#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/proto/raft_internal.pb.h"

// Builds the requests that tests propose or write to a log.
namespace strata::requests {

using Request = etcdserverpb::InternalRaftRequest;

inline Request Put(std::string_view key, std::string_view value,
                   int64_t lease = 0) {
  Request request;
  request.mutable_put()->set_key(std::string(key));
  request.mutable_put()->set_value(std::string(value));
  request.mutable_put()->set_lease(lease);
  return request;
}

inline Request PutWithTtl(std::string_view key, std::string_view value,
                          std::chrono::nanoseconds ttl) {
  Request request = Put(key, value);
  request.mutable_put()->set_strata_ttl(ttl.count());
  return request;
}

inline Request Delete(const std::string& key, const std::string& end = "") {
  Request request;
  request.mutable_delete_range()->set_key(key);
  request.mutable_delete_range()->set_range_end(end);
  return request;
}

inline Request Compact(int64_t revision) {
  Request request;
  request.mutable_compaction()->set_revision(revision);
  return request;
}

inline Request Grant(int64_t lease, int64_t ttl_seconds) {
  Request request;
  request.mutable_lease_grant()->set_id(lease);
  request.mutable_lease_grant()->set_ttl(ttl_seconds);
  return request;
}

inline Request Revoke(int64_t lease) {
  Request request;
  request.mutable_lease_revoke()->set_id(lease);
  return request;
}

inline Request Alarm(etcdserverpb::AlarmType type, uint64_t member,
                     etcdserverpb::AlarmRequest::AlarmAction action =
                         etcdserverpb::AlarmRequest::ACTIVATE) {
  Request request;
  request.mutable_alarm()->set_action(action);
  request.mutable_alarm()->set_memberid(member);
  request.mutable_alarm()->set_alarm(type);
  return request;
}

}  // namespace strata::requests
