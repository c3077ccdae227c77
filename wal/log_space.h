#pragma once

#include <cstdint>
#include <functional>

namespace strata {

// Coordinates the log's use of a disk that it shares with the database
// (Wal::ShareDisk). Thread-safe.
class LogSpace {
 public:
  struct State {
    bool has_spare = false;  // the next segment is preallocated
    // A raft snapshot at the last entry would release a segment.
    bool releasable = false;
    // The remaining growth of the last and the next segment.
    uint64_t growth_bytes = 0;

    friend bool operator==(const State&, const State&) = default;
  };

  virtual ~LogSpace() = default;

  // Whether disk space is low. The log then writes short segments, preallocates
  // little, and keeps no segment that a snapshot covers.
  virtual bool low() const = 0;
  // The size of the live data. The preallocated segment is the reserve for
  // freeing it, so the log keeps that segment at least as large.
  virtual uint64_t data_bytes() const = 0;
  // Whether `bytes` more may be preallocated. If not, space is low.
  virtual bool MayPreallocate(uint64_t bytes) = 0;
  // A write of `bytes` found the disk full. Returns true if space was freed, so
  // that a retry may succeed.
  virtual bool FreeForLog(uint64_t bytes) = 0;
  // Sets the function that removes the preallocated segment, on any thread.
  // The previous function is not running once this returns. May be null.
  virtual void SetSpareRemover(std::function<void()> remove) = 0;
  virtual void SetLogState(const State& state) = 0;
};

}  // namespace strata
