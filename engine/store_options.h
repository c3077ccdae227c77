#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/status.h"
#include "engine/residence.h"
#include "engine/scrub.h"
#include "engine/shrink.h"
#include "strata/level.h"

namespace strata::engine {

class CacheBudget;      // engine/history/cache_budget.h
class IndexFileOpener;  // engine/store/index_files.h

// Where the key index is kept, so that a start need not rebuild it.
struct IndexFileOptions {
  Env* env = nullptr;          // null: nowhere
  std::string directory = {};  // for index files only; created on demand
  // Distinguishes this store's files from others, such as another member's.
  uint64_t owner = 0;
  // New changes are written to a file once there are this many and the pause
  // has passed, or they take 16 to 64 MiB. A start reads the unwritten ones,
  // so a large value counts as one change for every 4 KiB.
  uint64_t changes = 50'000;
  // Bytes merged in one step. The log may wait for the disk to write four.
  size_t piece_bytes = 512 << 10;
  // The pause is also at least `rest` times as long as the last such file took.
  // When writes have stopped for `pause`, the recent files are merged.
  Duration pause = std::chrono::seconds(5);
  int rest = 4;
  // The memory that the index may count on. Larger files are not expected to
  // stay in it (Store::Prefetch). New changes are written at a quarter of it.
  uint64_t resident_bytes = UINT64_MAX;
  // A range that needs a damaged part of the index waits for the rebuild if the
  // backend has at most this many bytes. Otherwise it fails with Unavailable.
  uint64_t rebuild_wait_bytes = UINT64_MAX;
  // Close merges the recent files, and includes the new changes if there are at
  // least a fiftieth of `changes`. It also works briefly on a compaction that
  // is unfinished.
  bool write_on_close = false;
  // The files also hold current values up to this size, which saves a read the
  // search of the backend. Requires `env`.
  uint16_t value_bytes = 128;
  // Whether index files that were written with another `value_bytes` are
  // rewritten to match the current one. If not, a value that has no copy in the
  // index gets none until it is written again.
  bool converts = false;
  Residence residence = {};
};

struct StoreOptions {
  Level level = Level::V3_5();
  // The memtable is frozen and handed to the backend at any of these.
  Duration batch_interval = std::chrono::milliseconds(100);
  uint64_t batch_changes = limits::kMemtableChanges;
  uint64_t batch_bytes = limits::kMemtableBytes;
  // For tests, which replace two limits of engine/store/write_cost.h.
  std::optional<uint64_t> eager_deletes_max = std::nullopt;
  std::optional<uint64_t> batch_delta_bytes = std::nullopt;
  // Places in the key table that one step of a compaction erases, and the least
  // number of revisions that it works on at a time.
  uint64_t compaction_batch = 500;
  uint64_t compaction_stage = limits::kCompactionStage;
  ScrubOptions scrub = {};
  ShrinkOptions shrink = {};
  IndexFileOptions index_file = {};
  // Where the backend is written, compacted, scrubbed and shrunk. Must outlive
  // the Store.
  Loop* flusher = nullptr;
  // A second thread, used only by Open: it reads the key table while the caller
  // builds the index. Null: the caller does both.
  Loop* helper = nullptr;
  // Called before changes are written to the backend: makes the log durable up
  // to them, as the backend must never be ahead of it. Null: the log is always
  // durable. Not called on the apply thread.
  std::function<Status()> before_flush = nullptr;
  // Called on the flusher whenever a part of the memtable has been written, or
  // could not be.
  std::function<void(const Status&)> after_flush = nullptr;
  // Called once, on the flusher, when a disk error makes the backend refuse
  // writes permanently. The process must then stop. If null, a CHECK fails.
  std::function<void(const Status&)> on_fatal = nullptr;
  // Called on any thread, each time that damage is found in the backend. With
  // `halted`, a write needed the damaged data: nothing is written any more, and
  // no change may follow. If null, a flush that meets damage calls on_fatal.
  std::function<void(const Status&, bool halted)> on_damage = nullptr;
  // From Store::BeginOpen, or null. Used only by Open.
  IndexFileOpener* index_opener = nullptr;
  // For a store that repeats the writes which another has accepted. If set, it
  // loads and records no leases, and takes each one to exist. A revocation
  // deletes the keys that this holds at that time. Must outlive the Store.
  const std::vector<std::string>* revoked_keys = nullptr;
  // The limit of the caches that the library's reads fill.
  uint64_t cache_bytes = 0;
  // If set, the cache shares this with others instead. Must outlive the Store.
  CacheBudget* cache_budget = nullptr;
  // Kept history of up to this size is rewritten for each save and each trim. A
  // larger one collects that work.
  int64_t kept_rewrite_bytes = 256 << 10;
};

}  // namespace strata::engine
