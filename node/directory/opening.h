#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "node/common/options.h"
#include "node/directory/data_dir.h"
#include "node/proto/raft_internal.pb.h"
#include "node/replication/id_generator.h"
#include "raft/types.h"
#include "wal/wal.h"

namespace strata::node {

// The requests by which a member publishes its name and client URLs, and a
// leader the cluster version, in the format of `level`. The id is left unset.
etcdserverpb::InternalRaftRequest SelfAttributesRequest(
    const Level& level, MemberId self, const NodeOptions& options);
etcdserverpb::InternalRaftRequest ClusterVersionRequest(
    const Level& level, const std::string& version);

// The records that a single member writes into its log each time it starts, as
// a raft leader would: a new term with its own vote, the empty entry that opens
// it, and, if they changed, its name and client URLs.
class Opening {
 public:
  Opening(const NodeOptions& options, const DataDir& dir,
          const snapshot::Membership& membership, IdGenerator* ids);

  Term term() const { return term_; }
  const std::vector<raft::Entry>& entries() const { return entries_; }
  LogIndex last_index() const { return last_index_; }

  // Puts `mark` into the entry that opens the term. Call it first.
  void SetMark(std::string mark) { entries_.front().data = std::move(mark); }

  void Add(etcdserverpb::InternalRaftRequest request, uint64_t id);

  // If the opening would record only the new term, leaves that to the member's
  // first write: it becomes empty, and WriteTo writes nothing.
  void Defer();

  // Appends and syncs. If the disk is full, the opening becomes empty instead:
  // the member continues its last term, so that it can serve reads.
  Status WriteTo(Wal* wal, Logger* logger);

 private:
  const Term last_term_;  // of the log; 0 if it cannot be continued
  Term term_;
  raft::HardState hard_state_;
  LogIndex last_index_;
  std::vector<raft::Entry> entries_;
};

}  // namespace strata::node
