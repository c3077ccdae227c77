#ifndef STRATA_INCLUDE_STRATA_STORAGE_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_STORAGE_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <optional>

#include "strata/types.h"

namespace strata {

// Where a member's `snap` directory keeps the tables:
//
//   kBtree    snap/db        etcd's file
//   kLevelDb  snap/leveldb/  a directory that only Strata knows
//   kMem      nothing
enum class BackendKind { kBtree, kLevelDb, kMem };

// How the list of free pages is kept in memory; the file is the same
// (engine/btree/free/free_runs.h says what they do).
enum class FreelistType { kArray, kMap };

// Whether the file is read into memory when it is mapped: an open takes longer,
// and no read after it waits for the disk.
enum class MmapPopulate {
  kOff,
  kOn,
  kAuto,  // if the file is at most half of the memory that is available
};

struct BtreeOptions {
  // 0: the size found in the file, and the system's page size for a new one.
  uint32_t page_size = 0;
  FreelistType freelist_type = FreelistType::kMap;
  // Off: the list of free pages is not written, which is etcd's default on
  // Linux. A file of etcd's, or of at most 16 MiB, is scanned for them when it
  // is opened, and any other one while it is in use.
  bool freelist_sync = false;
  // Address space reserved at open, so that growing needs no remapping. Takes
  // no memory.
  uint64_t initial_mmap_bytes = uint64_t{10} << 30;
  MmapPopulate mmap_populate = MmapPopulate::kOff;
  // Keeps the file's pages in memory; fails to open beyond RLIMIT_MEMLOCK.
  bool mlock = false;
  // Pages of a split at the end are filled to this share, 0.1 to 1. Revision
  // keys only grow: no page but the last needs room. (etcd takes 0.9.)
  double fill_fraction = 1;
  // Off: nothing survives a power loss. For tests and throw-away data.
  bool fsync = true;
  bool read_only = false;
  // A file with one damaged meta page is refused, as that page may have named
  // the last commit. On: the other meta's state is opened. For offline tools
  // that ask before; the next Write() replaces the damaged one.
  bool accept_one_meta = false;
};

class Loop;

struct LeveldbOptions {
  // Bytes buffered in memory before they become a table file. Opening reads at
  // most about twice this much of the log.
  uint64_t write_buffer_bytes = 16 << 20;
  // Decompressed blocks kept in memory.
  uint64_t block_cache_bytes = 8 << 20;
  // Snappy. Blocks that it would not shorten by an eighth stay as they are.
  bool compress = true;
  // The loop that merges table files. It must be running and outlive the
  // backend, and the backend must not be destroyed on it. If null, Write() does
  // pending merges before it returns, so that a simulator sees one thread.
  Loop* compactor = nullptr;
  // Off: nothing survives a power loss. For tests and throw-away data.
  bool fsync = true;
};

// What a scrub reads if nothing else is asked for: 8 GB in 35 minutes.
inline constexpr uint64_t kScrubBytesPerSecond = 4 << 20;

// The backend's own check of its checksums, in the background.
struct ScrubOptions {
  uint64_t bytes_per_second = 0;  // 0: there is none
  // From one pass through the file to the next.
  Duration pause = std::chrono::hours(24);
};

// When the backend's file is made shorter without being asked, and how.
struct ShrinkOptions {
  // It begins when this share of the file is free, and so many bytes are. From
  // 1 on: never.
  double free_fraction = 0.3;
  uint64_t free_bytes = uint64_t{64} << 20;
  // Written in one step. The flusher pauses after a step for as long as it
  // took, so that at most half of its time goes into this.
  uint64_t step_bytes = uint64_t{1} << 20;
};

// A state that is no longer the newest, but that views still show.
struct OldView {
  uint64_t id = 0;            // of the state: older ones have smaller ids
  uint64_t pinned_bytes = 0;  // that could be used again but for it
};

// How far a shrinking is.
struct ShrinkProgress {
  bool done = false;           // the file is as short as it gets
  uint64_t file_bytes = 0;     // the file's length now
  uint64_t live_bytes = 0;     // of it, what the newest state uses
  uint64_t written_bytes = 0;  // pages moved since it began
  // This step could do nothing: the oldest view that is in the way.
  std::optional<OldView> blocker = std::nullopt;
};

// What an acknowledged change has survived. In every mode the end of the
// process takes nothing, a power loss leaves a directory that opens, and what
// it has then is all changes up to some one and none after it.
enum class DurabilityMode {
  // A power loss takes nothing that was acknowledged.
  kEachWrite,
  // It takes at most what was acknowledged in the last interval (and while a
  // sync then took its time).
  kInterval,
  // It takes what it takes; nothing waits for the disk.
  kNone,
};

struct Durability {
  DurabilityMode mode = DurabilityMode::kEachWrite;
  Duration interval = std::chrono::milliseconds(100);  // of kInterval
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_STORAGE_OPTIONS_H_
