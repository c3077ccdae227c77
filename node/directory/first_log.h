#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// Pure functions that build, in etcd's format, the start of a log and the
// entries that turn one member into a cluster of its own.

// The log's metadata record: whose log it is.
struct LogOwner {
  MemberId member = {};
  ClusterId cluster = {};
  // The revision to which a restore has jumped before the log began; 0: none.
  Revision restored_at = {};
};
std::string EncodeLogOwner(const LogOwner& owner);
// DataLoss if it names no member.
StatusOr<LogOwner> DecodeLogOwner(std::string_view bytes);
// The least compacted revision that a database of the log with this metadata
// record can have, or 0 for any. A restore's jump is a compaction, and the
// compacted revision never decreases, so a database with less is from before
// the restore that began the log.
Revision LeastCompactionOf(std::string_view metadata);

// A new cluster's log begins, on every member, with the entries that add them
// all, in the order of their ids; they are committed.
struct FirstLog {
  std::vector<raft::Entry> entries = {};
  raft::HardState hard_state = {};
};
FirstLog MakeFirstLog(std::vector<snapshot::MemberRecord> members);

// Returns the entries that make `self` the only member and a voter. They follow
// `last`, in `term`. `counted` is raft's configuration. FailedPrecondition if
// `self` has been removed.
StatusOr<std::vector<raft::Entry>> RemoveOthers(
    const snapshot::Membership& membership, const raft::ConfState& counted,
    MemberId self, LogIndex last, Term term);

// Returns the entry that gives the voter `member` other peer URLs.
raft::Entry MoveVoter(MemberId member, const std::vector<std::string>& urls,
                      LogIndex index, Term term);

}  // namespace strata::node
