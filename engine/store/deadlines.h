#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/backend.h"
#include "engine/store/deadline_rows.h"

namespace strata::engine {

struct Keyspace;        // engine/read/keyspace.h
class Memtable;         // engine/index/memtable.h
class MemtableFlusher;  // engine/background/memtable_flusher.h
struct ReadState;       // engine/index/memtable.h

// A key whose current record has a deadline that has passed.
struct DueKey {
  std::string key;
  Revision mod_revision;

  auto operator<=>(const DueKey&) const = default;
};

// The deadlines of a store's puts. It deletes no key and reads no clock.
//
// A deadline belongs to one put, so a later write or a delete need not touch
// it. A put appends its deadline to the tail in memory. A full tail, and each
// flush, turn that into a block and one row of the queue, so deadlines in
// random order cost one random insertion per block.
//
//   tail -> block, queued -> block, done -> removed
//             ^    | FindDue      Sweep, once its puts are compacted
//             +----+
//
// Invariant: if a put is its key's current record, its block has a row in the
// queue, at one of the block's deadlines and no later than that of the put.
// FindDue moves the row only past puts that are no longer current. That holds
// whatever the clock says and whoever wrote the keys, even etcd, so each member
// does it for itself, without a log entry.
class Deadlines {
 public:
  // Both outlive this object.
  Deadlines(const Keyspace* keyspace, MemtableFlusher* flusher)
      : keyspace_(keyspace), flusher_(flusher) {}

  // Reads two rows. Call once, after the flusher has been opened.
  Status Open();

  // --- any thread ---

  // The deadline of the record that `key` has at `revision`, if any.
  // REQUIRES: `revision` is not in the future
  StatusOr<std::optional<DeadlineTime>> Find(std::string_view key,
                                             Revision revision) const;
  // No current record has an earlier deadline.
  DeadlineTime next() const { return next_.load(); }
  // How many deadlines the store has ever been given.
  uint64_t count() const { return count_.load(std::memory_order_relaxed); }
  // How many of them RaiseCount has found to be missing.
  uint64_t lost() const { return lost_.load(std::memory_order_relaxed); }
  // The first revision that, before Open, a program without deadlines wrote
  // into this store with deadlines; 0 if none did.
  Revision first_foreign() const { return first_foreign_; }
  bool WantsSweep() const;
  // Returns the rows that the active memtable does not have yet.
  Batch Unsealed() const;

  // --- the apply thread, in an entry ---

  void Add(const PutDeadline& deadline, Memtable* memtable);
  // Another member had `count` deadlines before this entry.
  void RaiseCount(uint64_t count);

  // --- the apply thread, between entries. The work of a call is bounded, and
  // none is done once the store is closed. They fail if it is halted. ---

  struct Due {
    std::vector<DueKey> keys;
    bool more = false;  // a limit has ended the search
  };
  // Finds keys that are due at `now`, the oldest blocks first. It finds the
  // same ones again until they are deleted.
  StatusOr<Due> FindDue(DeadlineTime now, size_t max_keys);
  // Removes some deadlines whose puts a compaction has discarded, unless a
  // PinnedReader is older than that compaction.
  Status Sweep();

 private:
  struct Search;
  struct Block {
    ChangeId name;
    std::vector<PutDeadline> deadlines;
  };

  static StatusOr<std::optional<Block>> BlockFrom(const ReadState& state,
                                                  ChangeId put);
  // The key of `put`, if that is its record at `revision`. Adds to `*work`.
  StatusOr<std::optional<std::string>> KeyOf(const ReadState& state,
                                             ChangeId put, Revision revision,
                                             size_t* work) const;
  // Returns the time of the block's next visit.
  StatusOr<DeadlineTime> Visit(const ReadState& state, QueuedBlock queued,
                               Search* search) const;
  // `memtable` is the active one.
  Status WalkQueue(Search* search, Memtable* memtable);
  Status SweepBlocks(Memtable* memtable);
  // Returns how many deadlines remain.
  StatusOr<int64_t> SweepBlock(const ReadState& state, const Block& block,
                               Revision compacted, Memtable* memtable,
                               size_t* work) const;
  // Moves the tail and the summary into `memtable`.
  void Seal(Memtable* memtable) REQUIRES(mutex_);
  void AddUnsealed(Batch* rows) const REQUIRES(mutex_);

  const Keyspace* const keyspace_;
  MemtableFlusher* const flusher_;
  Revision first_foreign_;  // constant after Open

  // Written only by the apply thread.
  std::atomic<DeadlineTime> next_ = kNoDeadline;
  std::atomic<uint64_t> count_ = 0;
  std::atomic<uint64_t> lost_ = 0;

  // Taken after the flusher's, and before a memtable's.
  mutable Mutex mutex_;
  std::vector<PutDeadline> tail_ GUARDED_BY(mutex_);
  DeadlineTime tail_first_ GUARDED_BY(mutex_) = kNoDeadline;
  DeadlineSummary summary_ GUARDED_BY(mutex_);
  // The block that Find read last, for reads in the order of the history. It
  // has the deadlines of all puts from `found_from_` to its name.
  mutable std::optional<Block> found_ GUARDED_BY(mutex_);
  mutable ChangeId found_from_ GUARDED_BY(mutex_);
};

}  // namespace strata::engine
