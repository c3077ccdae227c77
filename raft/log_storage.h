#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/status.h"
#include "raft/types.h"

namespace strata::raft {

// An entry's size in a message or in memory, excluding its data.
inline constexpr uint64_t kEntryOverheadBytes = 32;

inline uint64_t EntryBytes(const Entry& entry) {
  return entry.data.size() + kEntryOverheadBytes;
}

// A read-only view of the entries that the caller has stored from the core's
// outputs. Used on the core's thread; it must not change during a call into the
// core.
//
// It holds the entries [FirstIndex(), LastIndex()] and the term of the
// preceding one. It must include an output before Persisted() is called for
// that output. The caller may compact entries that are applied and covered by a
// snapshot (paper 7).
class LogStorage {
 public:
  virtual ~LogStorage() = default;

  // 1 for a new log; otherwise the index after the last compacted entry.
  virtual LogIndex FirstIndex() const = 0;
  // FirstIndex() - 1 if it holds none.
  virtual LogIndex LastIndex() const = 0;
  // For indexes [FirstIndex() - 1, LastIndex()]; nothing for others. The term
  // of index 0 is 0.
  virtual std::optional<Term> TermAt(LogIndex index) const = 0;
  // Appends entries of [low, high) to *entries: at least one, and more while
  // their EntryBytes() stay within `max_bytes`. OutOfRange if `low` has been
  // compacted; the core treats other errors as transient. REQUIRES: low < high
  // <= LastIndex() + 1
  virtual Status Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                         std::vector<Entry>* entries) const = 0;
  // The newest snapshot that could be sent now; index 0 if there is none. It is
  // not before FirstIndex() - 1.
  virtual SnapshotMetadata NewestSnapshot() const = 0;
};

}  // namespace strata::raft
