#pragma once

#include <cstdint>
#include <string_view>

#include "engine/stamp.h"
#include "node/proto/raft_internal.pb.h"

// The time and the user of a log entry. The member that proposes a request
// writes them into its header, so every member and every replay agree.
namespace strata::node {

// The encoded size of RequestHeader.time_micros.
inline constexpr uint64_t kEntryTimeBytes = 3 + 8;

// Whether the request may create a revision, and so gets a time.
inline bool NeedsTime(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_put() || request.has_txn() || request.has_delete_range() ||
         request.has_lease_revoke();
}

// `wall_nanos` is from Loop::WallNow. REQUIRES: NeedsTime(*request)
inline void SetEntryTime(int64_t wall_nanos,
                         etcdserverpb::InternalRaftRequest* request) {
  request->mutable_header()->set_time_micros(
      engine::Stamp::MicrosOf(wall_nanos));
}

// The author is in the client's message, which a member of release 1.1.0 logs
// without a check.
inline std::string_view AuthorOf(
    const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_put()) return request.put().strata_by();
  if (request.has_txn()) return request.txn().strata_by();
  if (request.has_delete_range()) return request.delete_range().strata_by();
  return request.lease_revoke().strata_by();
}

// Borrows from `request`. Unknown if etcd or release 1.0 has proposed it.
inline engine::Stamp StampOf(const etcdserverpb::InternalRaftRequest& request) {
  const etcdserverpb::RequestHeader& header = request.header();
  engine::Stamp stamp = {.micros = header.time_micros()};
  if (!stamp.known()) return {};
  if (!header.without_login()) stamp.user = header.username();
  if (stamp.user.empty()) stamp.user = header.certificate_name();
  stamp.by = AuthorOf(request).substr(0, kAuthorBytesMax);
  return stamp;
}

}  // namespace strata::node
