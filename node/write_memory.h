#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/replication/replicator.h"
#include "node/state/plain_write.h"
#include "strata/storage_options.h"

namespace strata::node {

// Refuses a write that the process lacks the memory for, before it is logged. A
// write is applied and flushed as a whole, so once it is in the log, it would
// also end every later start with the same memory.
//
// A write that fits into the reserve of base/host/memory_reserve.h is always
// admitted, without a system call. A refusal is a ShortageError. Thread-safe.
class WriteMemory {
 public:
  // Of a write that is proposed or replayed as a message: the log, the message,
  // the memtable and the flush each have one.
  static constexpr uint64_t kCopiesOfBytes = 4;

  // `store` outlives this object.
  WriteMemory(const engine::Store* store, BackendKind backend)
      : store_(store), bounds_deletes_(backend == BackendKind::kBtree) {}

  // For a write that is applied before any other is admitted.
  Status Check(const PlainWrite& write) const;
  // Also counts the write against later ones, until its reply. The caller
  // gives a refusal to that reply.
  Status Admit(Proposal* proposal) const;

 private:
  class Need;
  Status Check(const Need& need, uint64_t admitted_bytes) const;

  const engine::Store* const store_;
  // Whether the flush of a large range's delete takes constant memory.
  const bool bounds_deletes_;
  // Shared with the replies, which may outlive this object.
  const std::shared_ptr<std::atomic<uint64_t>> admitted_bytes_ =
      std::make_shared<std::atomic<uint64_t>>(0);
};

}  // namespace strata::node
