#ifndef STRATA_CMD_CTL_UNDO_CLUSTER_H_
#define STRATA_CMD_CTL_UNDO_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/undo/key_source.h"
#include "proto/rpc.pb.h"
#include "strata/changes.h"
#include "strata/diff.h"

namespace strata::ctl::undo {

// The live cluster, through etcd's API and, where it has them, Strata's own
// calls. Reads are linearizable.
class Cluster : public KeySource {
 public:
  // Limits the size of responses. REQUIRES: `context` has no channel yet.
  explicit Cluster(Context* context);

  StatusOr<etcdserverpb::RangeResponse> Range(
      const etcdserverpb::RangeRequest& request) override;
  // Without kept history.
  StatusOr<etcdserverpb::RangeResponse> RecentRange(
      const etcdserverpb::RangeRequest& request);
  StatusOr<std::optional<KeyValue>> GetListed(const std::string& key,
                                              int64_t revision) override;
  StatusOr<std::vector<HistoryGap>> Gaps(const Interval& keys,
                                         int64_t revision) override;
  StatusOr<int64_t> LastDeletion(const std::string& key,
                                 int64_t until) override;
  // None on etcd.
  StatusOr<Deadlines> ReadDeadlines(const std::vector<std::string>& keys,
                                    int64_t revision) override;

  ChangeIterator Changes(const Interval& keys, int64_t after, int64_t until);
  // The keys that were written between two revisions. Unimplemented on etcd.
  DiffIterator Diff(const Interval& keys, int64_t from, int64_t to);
  // Db::RevisionAt, for nanoseconds since 1970.
  StatusOr<int64_t> RevisionAt(int64_t time);

  // Where the history of `key` begins, and how to keep more. Empty if it is
  // complete, or that is unknown.
  std::string DescribeGap(const std::string& key);

  // The cluster's ID and revision. The user must be allowed to read `key`.
  StatusOr<etcdserverpb::ResponseHeader> Header(const std::string& key);
  // Sent at most once; after an outage it may or may not have been applied.
  // The result has no responses.
  StatusOr<TxnResult> Txn(const TxnRequest& request);

  StatusOr<bool> HasLease(int64_t id);

  // Visits the events of `keys` from revision `from` on, at least up to
  // `until`. Returns 0, or the oldest available revision if `from` has been
  // compacted. REQUIRES: 0 < from <= until <= the cluster's revision
  StatusOr<int64_t> VisitEvents(
      const std::vector<std::string>& keys, int64_t from, int64_t until,
      const std::function<void(const mvccpb::Event&)>& visit);

  Duration call_timeout() const { return context_.client.call_timeout; }

 private:
  // 0 if there is none.
  StatusOr<int64_t> LastKeptDeletion(const std::string& key, int64_t until);

  Context& context_;
};

// Clusters that were created with the same flags have the same ID. Their
// fingerprints differ: the first few keys and their revisions, without values.
// It covers only the prefix `any_key` if the user may not read all keys, and is
// empty if the user may not read that either.
StatusOr<std::string> TakeFingerprint(Cluster* cluster, int64_t revision,
                                      const std::string& any_key);

// Compares `fingerprint` with the cluster at the revision that it was taken
// at. If that is compacted, compares the keys that still exist. Returns
// FailedPrecondition if the histories differ, and false if it cannot tell.
StatusOr<bool> MatchFingerprint(const std::string& fingerprint,
                                Cluster* cluster, int64_t revision);

}  // namespace strata::ctl::undo

#endif  // STRATA_CMD_CTL_UNDO_CLUSTER_H_
