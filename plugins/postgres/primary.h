#pragma once

#include <cstdint>
#include <mutex>

#include "plugins/postgres/dial.h"
#include "strata/status.h"

namespace strata::postgres {

// Which server an instance takes for the primary. Each choice has an epoch, and
// a connection is used only in the epoch in which it was made, so all of them
// move together. Thread-safe.
class Primary {
 public:
  // Where the next connection should look first.
  DialOrder order() const;

  // Chooses the server that a new connection has reached, and returns the
  // epoch. Refuses one that has been replaced: each promotion raises the
  // `timeline`, which is 0 if it is unknown.
  StatusOr<uint64_t> Adopt(const Address& address, uint64_t timeline);
  // Ends `epoch`, if it lasts. The next search begins with the following host,
  // because a replaced primary may still accept connections.
  void Abandon(uint64_t epoch);

  bool IsCurrent(uint64_t epoch) const;
  // Whether a server has been chosen since `epoch` ended.
  bool IsSuperseded(uint64_t epoch) const;

 private:
  mutable std::mutex mutex_;  // guards all fields
  uint64_t epoch_ = 0;
  DialOrder order_;
  uint64_t newest_timeline_ = 0;
  Address newest_;  // where that timeline was last seen
};

}  // namespace strata::postgres
