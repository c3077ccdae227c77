#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "wal/log_space.h"

namespace strata::node {

// Allocated disk space that is given up when a write finds the disk full, so
// that no other program can take it before.
//
// While the disk has plenty of space, the reserve is the log's preallocated
// next segment, which grows with the data. When space runs low, that segment is
// removed and a file of zeros takes its place, which can be truncated piece by
// piece. The file holds no data: it is never synced, and may be lost or
// deleted.
//
// Thread-safe. DiskSpace decides on the size.
class DiskReserve final : public LogSpace {
 public:
  struct Options {
    Env* env = nullptr;
    Logger* logger = nullptr;
    std::string directory = {};      // of the file; on the database's disk
    std::string log_directory = {};  // may be on another disk
    // The file is truncated by this much at a time. Its last two units are for
    // the log only: without the log, no request can free anything.
    int64_t unit_bytes = 0;
    // Called when space becomes low. Must not call the reserve.
    std::function<void()> became_low = nullptr;
  };

  // The value reported for a disk whose free space is unknown or larger.
  static constexpr int64_t kPlenty = int64_t{1} << 50;

  // Adopts the file of an earlier process, if there is one. Changes nothing.
  explicit DiskReserve(Options options);

  // LogSpace.
  bool low() const override { return low_.load(std::memory_order_relaxed); }
  uint64_t data_bytes() const override { return data_bytes_; }
  bool MayPreallocate(uint64_t bytes) override;
  bool FreeForLog(uint64_t bytes) override;
  void SetSpareRemover(std::function<void()> remove) override;
  void SetLogState(const State& state) override {
    has_spare_ = state.has_spare;
    releasable_ = state.releasable;
    growth_bytes_.store(state.growth_bytes, std::memory_order_relaxed);
  }
  void SetDataBytes(uint64_t bytes) { data_bytes_ = bytes; }

  // As FreeForLog, for the database and for snapshots.
  bool FreeForData(uint64_t bytes);

  // Removes the log's preallocated segment, unless space is low already.
  void BeginLow();
  void EndLow();
  // Resizes the file to `bytes`, or as near as the disk allows; 0 removes it.
  void Hold(int64_t bytes);
  int64_t held() const { return held_; }
  State log_state() const {
    return {.has_spare = has_spare_,
            .releasable = releasable_,
            .growth_bytes = growth_bytes_};
  }

  // As the file system reports them, without held().
  int64_t FreeBytes() const { return FreeAt(options_.directory); }
  int64_t FreeLogBytes() const { return FreeAt(options_.log_directory); }
  // Whether a write has failed although enough space was reported as free, as
  // under a disk quota. Only held() can be relied on then. EndLow resets it.
  bool overstated() const { return overstated_; }

 private:
  int64_t FreeAt(const std::string& directory) const;
  bool Free(int64_t bytes, int64_t reported_free, int64_t keep);
  bool MakeLow() REQUIRES(mutex_);
  void Grow(int64_t bytes) REQUIRES(mutex_);
  bool Truncate(int64_t bytes) REQUIRES(mutex_);

  const Options options_;
  const std::string path_;

  std::atomic<bool> has_spare_{false};
  std::atomic<bool> releasable_{false};
  std::atomic<uint64_t> growth_bytes_{0};
  std::atomic<uint64_t> data_bytes_{0};
  std::atomic<bool> overstated_{false};
  // The following two are written with mutex_ held.
  std::atomic<bool> low_{false};
  std::atomic<int64_t> held_{0};

  Mutex mutex_;
  std::unique_ptr<File> file_ GUARDED_BY(mutex_);  // null: there is none
  std::function<void()> remove_spare_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
