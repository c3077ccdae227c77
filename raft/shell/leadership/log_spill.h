#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/reclaimer.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::raft {

// Stores on the disk the committed entries that the receiver of a snapshot
// still needs, and that no longer fit in the leader's memory. Without this, a
// member could never catch up if sending the snapshot takes longer than filling
// the in-memory log.
//
// They are in a scratch file that has no name and is never synced. It may take
// a quarter of the space that was free when it was created. Beyond that, or
// after any error, the entries are lost, and the member gets another snapshot.
//
// Bound to the node's loop.
class LogSpill {
 public:
  // The file is created in `directory`, and freed on `background`. The pointers
  // outlive this object.
  LogSpill(Env* env, const std::string& directory, Loop* background,
           Logger* logger);

  bool empty() const { return first_ == end_; }
  LogIndex first() const { return first_; }  // REQUIRES: !empty()
  // REQUIRES: `index` is in the spill, or is first() - 1
  Term TermAt(LogIndex index) const;

  // Adds the entry that follows the last one; `before` is the term of the entry
  // before it. If that fails, the spill is empty afterwards.
  void Add(const Entry& entry, Term before);
  // Like LogStorage::Entries, but may return fewer entries. Fails with
  // OutOfRange if an entry cannot be read.
  // REQUIRES: `low` is in the spill
  Status Entries(LogIndex low, LogIndex high, uint64_t max_bytes,
                 std::vector<Entry>* entries) const;
  void ReleaseTo(LogIndex index);
  void Clear();

 private:
  // Entries that were written together, each as its size and its encoding.
  struct Chunk {
    LogIndex first;
    uint64_t offset = 0;
    uint64_t bytes = 0;
    uint32_t crc = 0;
  };

  Status Create();
  Status WriteChunk();
  // Makes `cached_` the entries of the chunk that has `index`.
  Status Load(LogIndex index) const;

  Env* const env_;
  const std::string directory_;
  Logger* const logger_;
  Reclaimer reclaimer_;

  LogIndex first_;
  LogIndex end_;
  std::map<LogIndex, Term> terms_;  // by the first index that has each
  std::unique_ptr<File> file_;      // null while empty
  uint64_t max_bytes_ = 0;
  std::deque<Chunk> chunks_;
  Chunk open_;  // the next chunk, whose bytes are in `unwritten_`
  std::string unwritten_;
  mutable std::vector<Entry> cached_;
};

}  // namespace strata::raft
