#ifndef STRATA_INCLUDE_STRATA_REPLICATION_H_
#define STRATA_INCLUDE_STRATA_REPLICATION_H_

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "strata/status.h"
#include "strata/types.h"

namespace strata {

// One instance's connection to a shared log of opaque entries, numbered 1, 2,
// 3... without gaps. A committed entry is durable and never changes. Different
// methods are called concurrently, but no method concurrently with itself.
// Calls may block for a bounded time. After an error the store calls again.
class Replication {
 public:
  struct Entry {
    uint64_t index = 0;
    std::string bytes;
  };
  using Sink = std::function<Status(std::string_view piece)>;

  virtual ~Replication() = default;

  // Appends `entries` in order; OK means that all are committed. After an error
  // a prefix of them may still commit, but at most once, so never retry.
  // Blocking is the backpressure: writes that arrive meanwhile form the next
  // call.
  virtual Status Append(std::span<const std::string_view> entries) = 0;

  // Returns the committed entries from `after` + 1 on, in order, and stops once
  // it has `max_bytes`. If there is none, waits up to `wait` for one. Returns
  // OutOfRange if `after` + 1 was trimmed. After a crash the store reads
  // entries again; it applies each one only once.
  virtual StatusOr<std::vector<Entry>> Read(uint64_t after, uint64_t max_bytes,
                                            Duration wait) = 0;

  // The read barrier: returns the index of the last committed entry, which is
  // at least that of any entry committed before the call. 0 for a new log.
  virtual StatusOr<uint64_t> LastIndex() = 0;

  // Whether this instance expires leases and stores snapshots; polled. If it
  // dies, another must get true soon. It is safe if two get true for a while.
  virtual StatusOr<bool> IsLeader() = 0;

  // Stores what `write` passes to its sink as the state after entry `index`:
  // atomically, and only if there is no snapshot with a higher index.
  virtual Status StoreSnapshot(
      uint64_t index, const std::function<Status(const Sink&)>& write) = 0;
  // Passes the newest snapshot to `sink` and returns its index, or NotFound.
  virtual StatusOr<uint64_t> FetchSnapshot(const Sink& sink) = 0;
  // May discard the entries up to `index`, which a stored snapshot covers.
  virtual Status Trim(uint64_t index) = 0;

  // Makes the calls in progress, and all later ones, return an error soon.
  virtual void Stop() = 0;

  // Optional; polled. Returns the time of a clock that all instances share. It
  // then decides when keys expire and history ages, instead of their own.
  virtual StatusOr<Timestamp> ReadClock() {
    return Status(Code::kUnimplemented, "this log has no clock");
  }
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_REPLICATION_H_
