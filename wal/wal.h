#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/limits.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "raft/types.h"

namespace strata {

class FileWatch;  // base/posix/file_watch.h
class LogSpace;   // wal/log_space.h
struct WalContent;

// Bounds the memory of Wal::Open, which then omits old entries that are below
// its `durable_index`. They are still read and checked.
struct EntryFilter {
  // Whether an entry must be returned regardless of its age. Null: all must.
  std::function<bool(const raft::Entry&)> needed = nullptr;
  // Of the newest entries below that index, between this many bytes and twice
  // as many are returned without a gap.
  uint64_t recent_bytes = 0;
  // If set, the filter also omits entries above `durable_index`, except for the
  // last few.
  bool at_any_index = false;
};

struct WalOptions {
  // A segment is closed by the first batch that does not fit into it. The first
  // one starts small and grows to this size.
  uint64_t segment_bytes = limits::kLogSegmentBytes;
  // The maximum written between syncs, so data further ahead than this proves
  // that the log before it was synced. A log must not be opened with a smaller
  // value than it was written with.
  uint64_t max_batch_bytes = 2 * limits::kMaxLogBatchBytes;
  // The loop that zero-fills segments in advance. If null, a segment is only
  // allocated, when the current one is full, and syncs take longer. May run
  // tasks after the Wal is destroyed; must not be the loop of the Wal's thread.
  Loop* background = nullptr;
  // The rate limit for background zeros; 0: unlimited. They share the disk with
  // the log's syncs. Three times the rate of a busy log of small requests keeps
  // them ahead of it without slowing it down.
  uint64_t prewrite_bytes_per_second = 32 << 20;
  // Off: nothing survives a power loss (--unsafe-no-fsync).
  bool fsync = true;
  // Open calls this with the contents before it modifies anything; an error
  // aborts the open. Null accepts any contents.
  std::function<Status(const WalContent&)> accept = nullptr;
  EntryFilter filter = {};
  // For Open: Create has just made this log durable. If the log is still empty,
  // Open does not sync it again.
  bool just_created = false;
  // For tests: use mapped writes on any file system.
  bool map_anywhere = false;
};

// Where a reader of the log starts: the state machine has everything up to
// `index`. Index 0 is the beginning.
struct WalSnapshot {
  LogIndex index = {};
  Term term = {};
  // etcd 3.5 and later write it.
  std::optional<raft::ConfState> conf_state = {};

  friend bool operator==(const WalSnapshot&, const WalSnapshot&) = default;
};

// The log's contents, as recovered by Open.
struct WalContent {
  std::string metadata;        // as given to Create
  raft::HardState hard_state;  // the last one
  // After the start, in index order. Only an EntryFilter leaves gaps.
  std::vector<raft::Entry> entries;
  // The snapshot records of the segments read, oldest first.
  std::vector<WalSnapshot> snapshots;
  std::optional<std::string> cut_tail;  // describes the torn tail, for logging
  // This or an earlier open has cut a torn tail off, and the log has not grown
  // by an entry since.
  bool ends_at_cut = false;
};

// The write-ahead log, in etcd's format (wal/format.md): segments
// `%016x-%016x.wal` (sequence, first index) of length-framed records with a
// rolling CRC-32C.
//
// Bound to one thread; the background loop prepares and frees segments. Append
// only buffers; Sync makes all buffered records durable with one write and one
// fdatasync (group commit). After a failed Sync, every call returns the same
// error. The exception is a full disk (ResourceExhausted) that refuses an
// allocation or a write: all records appended since the last Sync or Write are
// dropped, and the log stays usable.
//
// The log records how far it was synced, so Open distinguishes a torn tail from
// damage (see wal/format.md). Damage returns DataLoss with file and offset, and
// nothing is modified. A torn tail is saved to a file and cut off. All records
// that Open returns are durable, even if they were read from the page cache
// after a failed sync.
//
// wal/reader.h iterates over a log's records for tools.
class Wal {
 public:
  // Creates a log in `directory`, which must not have one. Like etcd, does so
  // atomically, by renaming a complete directory.
  static StatusOr<std::unique_ptr<Wal>> Create(Env* env,
                                               const std::string& directory,
                                               std::string_view metadata,
                                               const WalOptions& options,
                                               Logger* logger);

  // Opens for appending. `start` must be a snapshot record of the log, or index
  // 0. `durable_index` is the last index that the backend has stored: a log
  // that ends before it is damaged.
  static StatusOr<std::unique_ptr<Wal>> Open(
      Env* env, const std::string& directory, const WalSnapshot& start,
      LogIndex durable_index, const WalOptions& options, Logger* logger,
      WalContent* content);

  // A log that stores nothing, for a store that does not outlive its process.
  static std::unique_ptr<Wal> Discarding();

  // Whether `directory` holds a log.
  static bool Exists(Env* env, const std::string& directory);

  // Returns the snapshot records that the last hard state has committed,
  // without opening the log for writing. Recovery starts from the newest
  // `.snap` file that one of them names. An error in the last segment ends the
  // list, and is left for Open to report. Reads only the segments that may
  // record a snapshot at or after `from`.
  static StatusOr<std::vector<WalSnapshot>> ReadSnapshots(
      Env* env, const std::string& directory, LogIndex from = LogIndex(0));

  virtual ~Wal() = default;

  // Buffers entries and, if it changed, the hard state. An entry whose index is
  // not one more than the last replaces the log from there on, as raft may do.
  virtual void Append(std::span<const raft::Entry> entries,
                      const raft::HardState& hard_state) = 0;
  // As above for an entry already encoded as raftpb.Entry: no second copy.
  virtual void AppendEncoded(LogIndex index, Term term,
                             std::string_view entry) = 0;
  // As above, but a large entry that begins a batch is written from where it
  // is. So `entry` must stay unchanged until the next Sync or Write returns.
  virtual void AppendBorrowed(const raft::Entry& entry) = 0;
  virtual void AppendHardState(const raft::HardState& hard_state) = 0;
  // Records that a `.snap` file for this point is durable.
  virtual void AppendSnapshot(const WalSnapshot& snapshot) = 0;

  // Bytes buffered since the last Sync or Write.
  virtual uint64_t PendingBytes() const = 0;
  virtual Status Sync() = 0;
  // Writes the buffered records to the OS without syncing. They survive a
  // process crash, but a power loss may lose a suffix of them. They become
  // durable with the next Sync. This call also syncs if more than
  // max_batch_bytes would be unsynced, because Open relies on that bound to
  // distinguish a torn tail from damage.
  virtual Status Write() = 0;

  // Syncs, and continues in a new segment that starts small. If a snapshot of
  // the last entry is appended next, an open from it reads no earlier segment.
  // ResourceExhausted leaves the log usable.
  virtual Status StartSegment() = 0;

  // Removes segments that hold only entries up to `index`, but keeps the newest
  // `keep`; 0: all. REQUIRES: a snapshot record at or after `index` is durable.
  // While disk space is low, removes all segments that the snapshot appended
  // last covers, unless `keep` is 0.
  virtual Status ReleaseTo(LogIndex index, uint64_t keep) = 0;

  // Asks the log to drop all records written so far. The next write begins a
  // new segment, and ReleaseTo removes the older ones, whatever its arguments,
  // once a snapshot covers an entry of the new one. Returns the argument for
  // HasForgotten. Any thread may call these two.
  virtual uint64_t Forget() { return 0; }
  virtual bool HasForgotten(uint64_t /*request*/) const { return true; }

  // From now on the log gives up space when the disk runs low, and may use the
  // reserve of `space`, which outlives it. Call at most once.
  virtual void ShareDisk(LogSpace* space) = 0;

  // Watches the last segment, and what the caller adds. Writes fail as on a
  // failed disk soon after such a file is gone, if the log has a background
  // loop. Null if the log has no files. Any thread.
  virtual std::shared_ptr<FileWatch> files() const { return nullptr; }

  struct Stats {
    uint64_t bytes_written = 0;
    uint64_t syncs = 0;
    uint64_t segments = 0;
    uint64_t last_segment_bytes = 0;  // with its unused space
  };
  virtual Stats GetStats() const = 0;
  // The size of all segments, with unused space. Queries the file system, and
  // omits a segment for which that fails.
  virtual uint64_t TotalBytes() const = 0;
};

}  // namespace strata
