#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "raft/log_storage.h"
#include "raft/types.h"

// The replicated log: how entries are appended, matched, replaced and committed
// (paper 5.3, thesis 3.5). Used by one thread.
namespace strata::raft {

// The error of a follower whose leader lacks the committed entry at `index`. It
// is FailedPrecondition with Reason::kLogContradicted, because this follower is
// intact and must not be replaced. One that lacks entries itself has DataLoss.
Status LeaderLacksEntryError(LogIndex index);
bool IsLeaderLacksEntry(const Status& status);

// Consecutive entries, which can be removed from either end.
class EntryQueue {
 public:
  explicit EntryQueue(LogIndex first) : first_(first) {}

  LogIndex first() const { return first_; }  // if empty, the next index
  LogIndex end() const { return first_ + size(); }
  uint64_t size() const { return entries_.size() - head_; }
  uint64_t bytes() const { return bytes_; }
  // REQUIRES: first() <= index < end()
  const Entry& at(LogIndex index) const;
  // REQUIRES: entry.index == end()
  void PushBack(Entry entry);
  // REQUIRES: not empty
  void PopFront();
  // Drops the entries from `index` on. REQUIRES: first() <= index
  void CutFrom(LogIndex index);
  // Drops all entries; the next one will have index `first`.
  void Restart(LogIndex first);

 private:
  LogIndex first_;
  std::vector<Entry> entries_;
  size_t head_ = 0;  // entries_ before it have been popped
  uint64_t bytes_ = 0;
};

// The whole log: the caller's storage, followed by a tail in memory. The tail
// has all entries that are not yet durable, and caches the newest durable ones.
//
//         storage            tail: cache     to be persisted
//   ├──────────────────┼────────────────┼──────────────────────┤
//   first                       stable ─┘                 last ─┘
//          applied ≤ applying ≤ committed ≤ last
//
// Performs no I/O. Raft decides which entries are sent and committed.
class Log {
 public:
  // `cache_bytes` of durable entries stay in memory, so that followers that
  // keep up need no storage.
  Log(const LogStorage* storage, LogIndex committed, LogIndex applied,
      uint64_t cache_bytes);

  LogIndex FirstIndex() const;
  LogIndex last_index() const { return tail_.end() - 1; }
  Term LastTerm() const;
  LogIndex stable() const { return stable_; }  // the last durable index
  LogIndex committed() const { return committed_; }
  LogIndex applying() const { return applying_; }  // handed out to be applied
  LogIndex applied() const { return applied_; }

  // Returns nullopt outside [FirstIndex() - 1, last_index()].
  std::optional<Term> TermAt(LogIndex index) const;
  bool Matches(LogIndex index, Term term) const {
    return TermAt(index) == term;
  }
  // Whether a log with this last entry is at least as up-to-date (paper 5.4.1).
  bool IsUpToDate(LogIndex last, Term last_term) const;
  // Whether a log with an entry of `term` at `index` must lack one of the
  // committed entries. REQUIRES: index <= committed()
  bool ContradictsCommitted(LogIndex index, Term term) const;
  // Returns the greatest index up to `index` whose term is at most `term`. A
  // log that has `term` at `index` cannot match this one above the result.
  LogIndex GreatestAtMost(LogIndex index, Term term) const;

  // For a leader. REQUIRES: entry.index == last_index() + 1
  void Append(Entry entry) { tail_.PushBack(std::move(entry)); }
  // For a follower; `entries` follow an entry that Matches(). Keeps matching
  // entries, and replaces the log from the first conflict on (paper, figure 2).
  // Returns DataLoss and changes nothing if that entry is committed.
  Status Merge(std::vector<Entry> entries);
  // REQUIRES: index <= last_index()
  void CommitTo(LogIndex index);

  // Like LogStorage::Entries, for the whole log.
  Status Read(LogIndex low, LogIndex high, uint64_t max_bytes,
              std::vector<Entry>* entries) const;

  // Discards the log, and continues after `snapshot` (paper, figure 13).
  void Restore(Snapshot snapshot);
  // There is a snapshot that is not yet durable.
  bool restoring() const { return restored_.index != LogIndex(); }

  // Return the data that the caller has not yet been given to persist.
  std::optional<Snapshot> TakeSnapshot();
  void TakeEntries(std::vector<Entry>* entries);
  // Mark the entries up to (`index`, `term`), or the snapshot at `index`, as
  // durable. They have no effect if that entry or snapshot has been replaced.
  void Persisted(LogIndex index, Term term);
  void SnapshotPersisted(LogIndex index);

  // Hands out the next committed entries, as far as `limit`, in pages; none
  // while more than `max_bytes` wait to be applied.
  void TakeCommitted(LogIndex limit, uint64_t max_bytes,
                     std::vector<Entry>* entries);
  // REQUIRES: applied() <= index <= applying()
  void AppliedTo(LogIndex index);

 private:
  void CutFrom(LogIndex index);
  void Trim();

  const LogStorage* const storage_;
  const uint64_t cache_bytes_;
  EntryQueue tail_;
  LogIndex stable_;
  LogIndex handed_;  // given out to be persisted
  LogIndex committed_;
  LogIndex applying_;
  LogIndex applied_;
  SnapshotMetadata restored_;  // until it is durable; index 0: none
  std::optional<Snapshot> to_install_;
  struct Page {
    LogIndex last;
    uint64_t bytes = 0;
  };
  std::deque<Page> pages_;  // handed out, not yet applied
  uint64_t pages_bytes_ = 0;
};

}  // namespace strata::raft
