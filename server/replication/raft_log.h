#ifndef STRATA_SERVER_REPLICATION_RAFT_LOG_H_
#define STRATA_SERVER_REPLICATION_RAFT_LOG_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "raft/log_storage.h"

namespace strata::server {

// The newest part of a member's log, in memory: what raft reads when it brings
// another member up to date. It has each output's entries from the moment they
// are taken, and releases old entries when a snapshot covers them or the byte
// limit is exceeded. Bound to the node's loop.
class RaftLog final : public raft::LogStorage {
 public:
  // The state as it is applied now: what would be sent to a member for whom the
  // log does not go back far enough.
  using Newest = std::function<raft::SnapshotMetadata()>;

  // `entries` follow the entry at index `before`, whose term is `term`.
  RaftLog(LogIndex before, Term term, std::vector<raft::Entry> entries,
          uint64_t max_bytes, Newest newest);

  // Appends `entries`, replacing any existing ones from their first index on.
  // REQUIRES: the first entry's index has not been released
  void Append(std::vector<raft::Entry> entries);
  // Drops all entries, because a snapshot has replaced them.
  void Restart(LogIndex index, Term term);
  // Releases entries up to `index`.
  void ReleaseTo(LogIndex index);
  // Releases the oldest entries, up to `applied`, while the log exceeds
  // `max_bytes`.
  void Bound(LogIndex applied);

  uint64_t bytes() const { return bytes_; }

  LogIndex FirstIndex() const override { return before_ + 1; }
  LogIndex LastIndex() const override { return before_ + entries_.size(); }
  std::optional<Term> TermAt(LogIndex index) const override;
  Status Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                 std::vector<raft::Entry>* entries) const override;
  raft::SnapshotMetadata NewestSnapshot() const override { return newest_(); }

 private:
  void PopFront();

  const uint64_t max_bytes_;
  const Newest newest_;
  LogIndex before_;
  Term before_term_;
  std::deque<raft::Entry> entries_;
  uint64_t bytes_ = 0;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_RAFT_LOG_H_
