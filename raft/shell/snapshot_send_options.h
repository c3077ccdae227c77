#pragma once

#include <cstdint>

namespace strata::raft {

// How snapshots are sent.
struct SnapshotSendOptions {
  // Rate limit for the database; 0: none. At the default a gigabyte takes half
  // a minute, and other users of the CPU and disk are hardly delayed.
  uint64_t bytes_per_second = 32 << 20;
  bool compress = true;  // if the receiver supports compression
};

}  // namespace strata::raft
