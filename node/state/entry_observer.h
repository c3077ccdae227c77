#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::node {

// The state of a store after one log entry.
struct AppliedPoint {
  LogIndex index = {};
  Term term = {};
  // 0 if it is not known, because the store already had a later entry.
  Revision revision = {};
  // The history's id, the nonce of the entry's term, and the running checksum
  // (node/cluster/lineage/README.md). Each is 0 if it is not known.
  uint64_t history = 0;
  uint64_t epoch = 0;
  uint64_t checksum = 0;
};

// Identifies the entries of a log that the node shares with other instances
// (strata/replication.h). If two stores have the same id at one index, their
// logs are equal up to there. 0 is unknown.
class EntryIds {
 public:
  virtual ~EntryIds() = default;

  // Of the point that is being reported. Only from a call of the observer.
  virtual uint64_t OfApplied(LogIndex index) const = 0;
  // Of the entry that the log has now, which after a restore of the log is not
  // the one that this node has applied. Blocks for up to
  // NodeOptions::replication_timeout. Any thread but the node's loop.
  virtual uint64_t Read(LogIndex index) = 0;
  // Entries that change no data are reported late, with the next one that does.
  // After this call and a ReadIndex, those up to `index` have been reported.
  // Any thread.
  virtual void ReportUpTo(LogIndex index) = 0;
};

// Follows the committed log of a node: see NodeDeps::observer. Calls come one
// at a time, from the thread that opens the node and then from the node's loop.
// They must not block or call the node.
class EntryObserver {
 public:
  virtual ~EntryObserver() = default;

  // The node's log is a shared one. `ids` lives as long as the node. This call
  // comes first, or never.
  virtual void OnSharedLog(EntryIds* /*ids*/) {}
  // The node is at `point` without having reported the entries that led there:
  // it has opened its directory, or installed a snapshot. Precedes the calls
  // below.
  virtual void OnReset(const AppliedPoint& point) = 0;
  // The next entry was applied, or refused as on every member. `data` is as in
  // the log, and valid only during the call. An entry that damage has kept from
  // being applied is not reported.
  virtual void OnApplied(const AppliedPoint& point, raft::EntryType type,
                         std::string_view data) = 0;
  // No further entry is ready to be applied.
  virtual void OnBatchEnd() = 0;

  // Unlike the other methods, these two may be called on any thread.

  // See Node::ReportBlockedShrink.
  virtual void OnBlockedShrink() {}
  // Not OK if the cluster has been replaced. The node then answers writes,
  // renewals of leases and linearizable reads with this error.
  virtual Status Refusal() const { return Status::Ok(); }
};

}  // namespace strata::node
