#ifndef STRATA_INCLUDE_STRATA_STORAGE_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_STORAGE_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <optional>

#include "strata/types.h"

namespace strata {

// The storage backend, and its location in the data directory's `member`:
//
//   kBtree    snap/db        etcd's file format
//   kLevelDb  snap/leveldb/  a directory that etcd cannot read
//   kMem      in memory only
enum class BackendKind { kBtree, kLevelDb, kMem };

// How the btree backend stores new values. See DbOptions::compression.
enum class Compression { kNone, kZstd };

// The in-memory representation of the free pages. It does not affect the file.
enum class FreelistType { kArray, kMap };

// Whether to preload the database file and the index files when they are
// mapped. Opening takes longer, but later reads do not wait for the disk.
enum class MmapPopulate {
  kOff,
  kOn,
  kAuto,  // each file that is at most half of the available memory
};

struct BtreeOptions {
  // 0: an existing file's page size, or 4096 for a new file.
  uint32_t page_size = 0;
  FreelistType freelist_type = FreelistType::kMap;
  // If false, the freelist is not stored (etcd's default on Linux), and free
  // pages are found by a scan: at open for a file written by etcd or of at most
  // 1 MiB, and in the background otherwise.
  bool freelist_sync = false;
  // Address space reserved at open, so that the file can grow without
  // remapping. Uses no memory. Less is taken under `ulimit -v`.
  uint64_t initial_mmap_bytes = uint64_t{10} << 30;
  MmapPopulate mmap_populate = MmapPopulate::kOff;
  // Locks the database file and the index files in memory. Opening fails if the
  // database is larger than RLIMIT_MEMLOCK. If the index files do not fit too,
  // or the files outgrow the limit later, that is logged as a warning.
  bool mlock = false;
  // How full to leave pages when the last page splits, 0.1 to 1. Revisions only
  // increase, so only the last page needs free space. etcd uses 0.9.
  double fill_fraction = 1;
  // If false, a power loss can destroy all data. For tests and temporary data.
  bool fsync = true;
  bool read_only = false;
  // By default a file with a damaged meta page is rejected, because that page
  // may have held the last commit. If true, the other meta page is used, and
  // the next write replaces the damaged one. For offline recovery tools.
  bool accept_one_meta = false;
};

class Loop;

struct LeveldbOptions {
  // Bytes buffered in memory before they become a table file. Opening reads at
  // most about twice this much of the log.
  uint64_t write_buffer_bytes = 16 << 20;
  // Size of the cache of decompressed blocks.
  uint64_t block_cache_bytes = 8 << 20;
  // Compress blocks with Snappy, unless that saves less than an eighth.
  bool compress = true;
  // The loop that merges table files. It must be running and outlive the
  // backend, and the backend must not be destroyed on it. If null, Write() does
  // pending merges before it returns, so that a simulator sees one thread.
  Loop* compactor = nullptr;
  // If false, a power loss can destroy all data. For tests and temporary data.
  bool fsync = true;
};

// The default scrub rate: 8 GB in 35 minutes.
inline constexpr uint64_t kScrubBytesPerSecond = 4 << 20;

// Background verification of the backend's checksums.
struct ScrubOptions {
  uint64_t bytes_per_second = 0;  // 0: disabled
  // The pause between passes over the file.
  Duration pause = std::chrono::hours(24);
};

// Automatic shrinking of the database file.
struct ShrinkOptions {
  // Shrinking starts when both this fraction of the file and free_bytes are
  // free. A fraction of 1 or more disables it.
  double free_fraction = 0.3;
  uint64_t free_bytes = uint64_t{64} << 20;
  // Bytes written per step. Each step is followed by an equally long pause, so
  // shrinking uses at most half of the flusher's time.
  uint64_t step_bytes = uint64_t{1} << 20;
};

// An older state of the database that readers still use.
struct OldView {
  uint64_t id = 0;            // older states have smaller IDs
  uint64_t pinned_bytes = 0;  // free space that it keeps from being reused
};

// The progress of a shrink operation.
struct ShrinkProgress {
  bool done = false;           // the file cannot shrink further
  uint64_t file_bytes = 0;     // the current file size
  uint64_t live_bytes = 0;     // bytes that the newest state uses
  uint64_t written_bytes = 0;  // bytes moved so far
  // If this step made no progress, the oldest view that blocks it.
  std::optional<OldView> blocker = std::nullopt;
};

// The durability of an acknowledged write. In every mode, a process crash loses
// nothing, and after a power loss the directory opens and contains a prefix of
// the writes, without gaps.
enum class DurabilityMode {
  // A power loss loses no acknowledged write.
  kEachWrite,
  // A power loss loses at most the writes acknowledged during the last interval
  // plus the duration of one sync.
  kInterval,
  // A power loss can lose any number of recent writes. No write waits for a
  // sync.
  kNone,
};

struct Durability {
  DurabilityMode mode = DurabilityMode::kEachWrite;
  Duration interval = std::chrono::milliseconds(100);  // for kInterval
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_STORAGE_OPTIONS_H_
