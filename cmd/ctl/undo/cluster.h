#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "cmd/ctl/command.h"
#include "node/proto/rpc.pb.h"
#include "strata/db.h"

namespace strata::ctl::undo {

// The live cluster: its Db, and the little that a Db cannot tell.
class Cluster {
 public:
  // Limits the size of responses. REQUIRES: `context` has not connected yet.
  static StatusOr<Cluster> Connect(Context* context);

  Db* db() const { return db_; }
  Duration call_timeout() const { return context_->client.call_timeout; }
  uint64_t max_request_bytes() const { return context_->max_request_bytes; }

  // The cluster's ID and revision. The user must be allowed to read `key`.
  StatusOr<etcdserverpb::ResponseHeader> Header(const std::string& key);
  // Whether the endpoint is a gRPC proxy, which may hide a namespace.
  bool IsProxy();

  // These two watch single keys, because on etcd Db::Changes watches all, which
  // the user may not be allowed to. They do not see kept history.

  // The last revision up to `until` that deleted `key`, or 0.
  StatusOr<Revision> LastDeletion(const std::string& key, Revision until);
  // As ApplyOptions::find_written.
  StatusOr<bool> FindWritten(const std::vector<std::string>& keys,
                             int64_t after, std::set<std::string>* written);

 private:
  Cluster(Context* context, Db* db) : context_(context), db_(db) {}

  // Visits the events of `keys` from revision `from` on, at least up to
  // `until`. Returns 0, or the oldest available revision if `from` has been
  // compacted. REQUIRES: 0 < from <= until <= the cluster's revision
  StatusOr<int64_t> VisitEvents(
      const std::vector<std::string>& keys, int64_t from, int64_t until,
      const std::function<void(const mvccpb::Event&)>& visit);

  Context* context_;
  Db* db_;
};

// Where the history of `key` begins, and how to keep more. Empty if it is
// complete, or that is unknown.
std::string DescribeGap(const Db& db, const std::string& key);

}  // namespace strata::ctl::undo
