#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "raft/log_storage.h"
#include "raft/shell/leadership/log_spill.h"

namespace strata::raft {

// The newest part of a member's log, in memory. Raft reads it to bring another
// member up to date. Entries are added as soon as raft outputs them, and are
// released when a snapshot covers them or the byte limit is exceeded. Entries
// beyond that limit move to a LogSpill on the disk if the receiver of a
// snapshot still needs them. Bound to the node's loop.
class RecentLog final : public LogStorage {
 public:
  // The state as it is applied now: what would be sent to a member for whom the
  // log does not go back far enough.
  using Newest = std::function<SnapshotMetadata()>;

  // `entries` follow the entry at index `before`, whose term is `term`. If
  // their indexes are not consecutive, the first entry after the last jump
  // takes the place of `before`. `spill` outlives this object; if it is null,
  // no entries are moved to the disk.
  RecentLog(LogIndex before, Term term, std::vector<Entry> entries,
            uint64_t max_bytes, Newest newest, LogSpill* spill = nullptr);

  // Appends `entries`, replacing any existing ones from their first index on.
  // REQUIRES: the first entry's index has not been released
  void Append(std::vector<Entry> entries);
  // Drops all entries, because a snapshot has replaced them.
  void Restart(LogIndex index, Term term);
  // Releases entries up to `index`.
  void ReleaseTo(LogIndex index);
  // Releases the oldest entries, up to `applied`, while the log exceeds
  // `max_bytes`. Those after `held` stay readable if the spill can take them.
  void Bound(LogIndex applied, LogIndex held = LogIndex(UINT64_MAX));

  // The size of the entries that are in memory.
  uint64_t bytes() const { return bytes_; }
  LogIndex FirstInMemory() const { return before_ + 1; }

  LogIndex FirstIndex() const override {
    return spilled() ? spill_->first() : FirstInMemory();
  }
  LogIndex LastIndex() const override { return before_ + entries_.size(); }
  std::optional<Term> TermAt(LogIndex index) const override;
  Status Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                 std::vector<Entry>* entries) const override;
  SnapshotMetadata NewestSnapshot() const override { return newest_(); }

 private:
  bool spilled() const { return spill_ != nullptr && !spill_->empty(); }
  void PushBack(Entry&& entry);
  void PopFront();

  const uint64_t max_bytes_;
  const Newest newest_;
  LogSpill* const spill_;  // if not empty, it ends at `before_`
  LogIndex before_;
  Term before_term_;
  std::deque<Entry> entries_;
  uint64_t bytes_ = 0;
};

}  // namespace strata::raft
