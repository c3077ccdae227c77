#ifndef STRATA_ENGINE_STORE_OPTIONS_H_
#define STRATA_ENGINE_STORE_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "base/env.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/status.h"
#include "engine/level.h"
#include "engine/scrub.h"
#include "engine/shrink.h"

namespace strata {

// Where the key index is kept, so that a start need not make it anew.
struct IndexFileOptions {
  Env* env = nullptr;          // null: nowhere
  std::string directory = {};  // for this alone; made when it is needed
  // Tells the files of this store from those of others, as of another member.
  uint64_t owner = 0;
  // A file is written after so many changes, or a hundredth of the keys if that
  // is more, which is what a start then reads of the backend.
  uint64_t changes = 50'000;
  // Written to a file at a time, while the log may wait for the disk.
  size_t piece_bytes = 512 << 10;
  // From the end of one file to the begin of the next, at least; and at least
  // so many times as long as that one took, unless very many changes wait.
  Duration pause = std::chrono::seconds(5);
  int rest = 4;
};

struct StoreOptions {
  Level level = Level::V3_5();
  // The memtable is frozen and handed to the backend at any of these.
  Duration batch_interval = std::chrono::milliseconds(100);
  uint64_t batch_changes = limits::kMemtableChanges;
  uint64_t batch_bytes = limits::kMemtableBytes;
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
  // Another thread, to open with: reads the key table while the opening thread
  // makes the index. Null: that one does both. Not used later.
  Loop* helper = nullptr;
  // Called before changes are written to the backend: makes the log durable up
  // to them, as the backend must never be ahead of it. Null: it always is. Not
  // called on the apply thread.
  std::function<Status()> before_flush = nullptr;
  // Called on the flusher whenever a part of the memtable has been written, or
  // could not be.
  std::function<void(const Status&)> after_flush = nullptr;
  // Called once, on the flusher, when the backend refuses a write for good, be
  // it for the disk or for damage it met: the process must stop rather than go
  // on without it. Null: CHECK.
  std::function<void(const Status&)> on_fatal = nullptr;
};

}  // namespace strata

#endif  // STRATA_ENGINE_STORE_OPTIONS_H_
