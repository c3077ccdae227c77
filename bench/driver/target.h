#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>

#include "base/status.h"
#include "bench/measure/clock.h"

namespace strata::bench {

// A put, or a delete of one key.
struct Change {
  bool erase = false;
  std::string_view key = {};
  std::string_view value = {};
  bool existed = false;  // the key's previous write was a put
};

// One operation on a target. It stays valid until Done is called.
class Call {
 public:
  enum class Kind {
    kGet,    // of `key`; it must see every acknowledged write
    kScan,   // of the first `limit` keys from `key` on, in ascending order
    kWrite,  // of `changes`, atomically; their keys differ
  };

  // Passes a key that a get or scan found, and its value. A get of a missing
  // key has no row. The bytes need to be valid only during the call.
  virtual void Row(std::string_view key, std::string_view value) = 0;
  // Called once, after the rows. An error ends the run.
  virtual void Done(const Status& status) = 0;

  Kind kind = Kind::kGet;
  std::string_view key;
  uint64_t limit = 0;
  bool reverse = false;  // a scan starts at `key` and descends
  std::span<const Change> changes;

 protected:
  ~Call() = default;
};

// One thread's access to a target. That thread creates, uses and destroys it.
// Row and Done run on the same thread, inside Start or Wait.
class TargetSession {
 public:
  virtual ~TargetSession() = default;

  // A synchronous target completes the call before it returns. An asynchronous
  // one only sends it, and must complete it eventually, if only by a timeout.
  virtual void Start(Call* call) = 0;
  // Returns once it has completed at least one call, or at `deadline`. It may
  // return earlier. It is also called with no call in flight.
  virtual void Wait(Clock::time_point deadline) {
    std::this_thread::sleep_until(deadline);
  }
};

// A target's use of resources. Unknown values are not set.
struct Usage {
  // Counters; only their differences are used.
  std::optional<double> cpu_seconds = {};
  std::optional<double> settle_seconds = {};   // of Settle's work
  std::optional<uint64_t> written_bytes = {};  // to the disk
  bool written_by_device = true;               // see WrittenBytes
  // Current values.
  std::optional<uint64_t> memory_bytes = {};
  std::optional<uint64_t> mapped_bytes = {};  // resident pages of mapped files
  std::optional<uint64_t> disk_bytes = {};
};

// An ordered key-value store under test: an embedded engine or a cluster. It is
// empty when it is opened, unless it is loaded(). A target that shares its
// store adds a prefix to the keys, and removes it from the rows.
//
// NewSession is thread-safe. One other thread calls the remaining methods.
class Target {
 public:
  virtual ~Target() = default;

  // 0: the target is synchronous, and each request in flight needs a thread.
  // Otherwise the requests are spread over at most this many sessions.
  virtual int asynchronous_sessions() const { return 0; }
  virtual StatusOr<std::unique_ptr<TargetSession>> NewSession() = 0;

  // Called before and after each phase, and about once a second during it.
  virtual Usage ReadUsage() = 0;
  // Finishes deferred work, so that its bytes count for the phase that caused
  // it. Called after the load and after the run, while no session exists.
  virtual Status Settle() { return Status::Ok(); }
  // Whether it has the data that LoadTarget wrote, with the same data seed.
  virtual bool loaded() const { return false; }
  // Empties its caches, if it can. Called while no session exists.
  virtual Status DropCaches() { return Status::Ok(); }
  // Removes the data, unless it is to be kept. Called once, also after an error
  // or an interrupt.
  virtual Status Close() = 0;
};

// A target that is opened again for each round of each workload.
struct TargetSpec {
  std::string name = {};      // its row in the tables; unique
  std::string settings = {};  // its version, durability, client and options
  std::function<StatusOr<std::unique_ptr<Target>>()> open = {};
  // See Trial::in_child.
  bool in_child = false;
};

}  // namespace strata::bench
