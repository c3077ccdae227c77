#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/types.h"
#include "extras/archive/format/names.h"
#include "extras/archive/format/records.h"
#include "extras/archive/writer/commit_clock.h"
#include "node/state/entry_observer.h"
#include "raft/types.h"

namespace strata::archive {

// An entry of this member's log. `data` is valid only during a visit.
struct LocalEntry {
  Position position = {};
  Term term = {};
  raft::EntryType type = raft::EntryType::kNormal;
  std::string_view data = {};
  Fingerprint fingerprint = {};
  CommitTime commit = {.uncertainty = CommitTime::kUnbounded};
};

// Returns whether to continue.
using EntryVisitor = std::function<bool(const LocalEntry&)>;

// The entries that a node has applied and that are not known to be archived, in
// bounded memory. The node pays two copies for an entry and one uncontended
// lock for a batch, and never waits for the archive.
//
// When it is full, it drops entries from the middle. The oldest ones continue
// the archive, and the newest ones overlap with what other members upload, so
// either can prove that a timeline is this store's own.
//
// Thread-safe, apart from EntryObserver's calls, which come one at a time.
class Backlog final : public node::EntryObserver {
 public:
  // A state that the node has reached.
  struct Point {
    Position position = {};
    Term term = {};
    Fingerprint fingerprint = {};
  };

  // `clock` must outlive this object.
  Backlog(uint64_t max_bytes, const Loop* clock);

  void OnSharedLog(node::EntryIds* ids) override { shared_ids_ = ids; }
  void OnReset(const node::AppliedPoint& point) override;
  void OnApplied(const node::AppliedPoint& point, raft::EntryType type,
                 std::string_view data) override;
  void OnBatchEnd() override;
  void OnBlockedShrink() override;
  Status Refusal() const override;
  void SetRefusal(Status refusal);
  // Sets the function that OnBlockedShrink calls when a reader keeps the
  // database file from shrinking. It must stay valid until the node has
  // stopped.
  void ForwardBlockedShrink(std::function<void()> to);

  CommitClock* commit_clock() { return &commit_clock_; }
  // Null unless the log is a shared one. REQUIRES: the node has opened
  node::EntryIds* shared_ids() const { return shared_ids_; }

  Point opened() const;  // at the first reset
  Point last() const;
  // The state after `index`, if its entry is kept, or it was the last reset.
  std::optional<Point> PointAt(LogIndex index) const;
  // The index after which no entry is missing.
  LogIndex CompleteAfter() const;
  // Visits consecutive entries, from the first one at or after `from`. May stop
  // after a few megabytes. Holds no lock during a visit.
  void Read(LogIndex from, const EntryVisitor& visit) const;

  // The entries up to `index` no longer count as waiting. Those before
  // `keep_from` may be freed.
  void SetArchived(LogIndex index, LogIndex keep_from);
  // When the oldest waiting entry was applied, on the monotonic clock.
  std::optional<Time> waiting_since() const;
  uint64_t waiting_bytes() const;
  uint64_t bytes() const;  // at most max_bytes after each batch

 private:
  // Consecutive entries, each as a Header and its data.
  struct Chunk {
    LogIndex first = {};
    LogIndex last = {};
    std::string bytes = {};
  };
  struct Header;

  // Calls visit(header, data) while that returns true; returns whether it did.
  template <typename Visit>
  static bool ForEach(const Chunk& chunk, const Visit& visit);
  Fingerprint FingerprintOf(const node::AppliedPoint& point) const;
  void Stage(const node::AppliedPoint& point, raft::EntryType type,
             std::string_view data);
  void Publish();
  void Seal() REQUIRES(mutex_);
  void DropFromMiddle() REQUIRES(mutex_);
  void CountWaiting() REQUIRES(mutex_);

  const uint64_t max_bytes_;
  const uint64_t chunk_bytes_;
  const Loop* const clock_;
  CommitClock commit_clock_;
  node::EntryIds* shared_ids_ = nullptr;  // constant once the node has opened

  // The current batch. Used only by EntryObserver's calls.
  Chunk staged_;
  Point staged_last_;
  Time staged_at_ = {};
  CommitTime staged_commit_;
  bool in_batch_ = false;

  std::atomic<bool> refuses_ = false;  // saves each request the lock
  mutable Mutex mutex_;
  Status refusal_ GUARDED_BY(mutex_);
  // Shared with the Reads in progress.
  std::deque<std::shared_ptr<const Chunk>> sealed_ GUARDED_BY(mutex_);
  uint64_t sealed_bytes_ GUARDED_BY(mutex_) = 0;
  Chunk open_ GUARDED_BY(mutex_);  // follows sealed_
  std::optional<Point> opened_ GUARDED_BY(mutex_);
  Point reset_ GUARDED_BY(mutex_);
  Point last_ GUARDED_BY(mutex_);
  LogIndex archived_ GUARDED_BY(mutex_);
  // Of the entries up to archived_ that are still kept.
  uint64_t archived_bytes_ GUARDED_BY(mutex_) = 0;
  std::optional<Time> waiting_since_ GUARDED_BY(mutex_);
  std::function<void()> on_blocked_shrink_ GUARDED_BY(mutex_);
};

}  // namespace strata::archive
