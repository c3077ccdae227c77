#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <utility>

#include "base/loop.h"
#include "raft/read_index.h"

// WritePace and ReadPace decide when the next batch of requests starts its
// round trip to the other members. Larger batches pay off, because on a fast
// disk and network a round trip costs far more CPU time than one more request
// in it. Both classes are bound to the node's loop.
namespace strata::raft {

// After a large batch of proposals, delays the next batch so that the clients
// that were just answered can add their next proposals to it. The delay ends
// when as many proposals have arrived again, after two round trips, or after
// kMaxWait, whichever is first. Under a light load nothing is delayed.
//
// Must be stopped, or the loop has ended, before it is destroyed.
class WritePace {
 public:
  static constexpr size_t kLargeBatch = 4;
  static constexpr Duration kMaxWait = std::chrono::milliseconds(2);

  // `loop` outlives this object. `waited` is called on it when a wait runs out.
  WritePace(Loop* loop, std::function<void()> waited)
      : loop_(loop), waited_(std::move(waited)) {}

  // A batch of this many proposals has started its round trip.
  void Began(size_t proposals);
  // The batch's round trip has ended, and `waiting` proposals arrived during
  // it.
  void Ended(size_t waiting);
  void Stop();

  bool in_flight() const { return began_.has_value(); }
  // How many proposals the next batch needs in order to start now.
  size_t wanted() const { return timer_.has_value() ? wanted_ : 1; }

 private:
  Loop* const loop_;
  const std::function<void()> waited_;
  std::optional<Time> began_;
  size_t proposals_ = 0;                // in the last batch
  std::optional<Loop::TimerId> timer_;  // while the next batch waits
  size_t wanted_ = 0;
};

// Delays new linearizable reads until the batch of reads in flight is
// confirmed, so that they share the next round trip. It does so only if the
// last round trip was quick, because on a slow network the delay of half a
// round trip would be noticeable.
class ReadPace {
 public:
  // `loop` outlives this object.
  explicit ReadPace(const Loop* loop) : loop_(loop) {}

  // Raft has been asked for a read, or has confirmed it. Ids increase. While
  // batches overlap, only the first is timed.
  void Began(ReadId id);
  void Ended(ReadId id);
  // Whether a batch began less than `patience` ago, and is worth waiting for.
  bool ExpectedSoon(Duration patience) const;

 private:
  const Loop* const loop_;
  std::optional<Time> began_;
  ReadId timed_;  // the read that began at began_
  bool quick_ = false;
};

}  // namespace strata::raft
