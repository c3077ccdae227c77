#pragma once

#include <cstdint>
#include <map>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/key_value.h"

namespace strata::engine {

// The checksums of ranges of the key table that earlier compactions have
// hashed. They save a compaction from reading the parts of the table that have
// not changed since. Holds at most one range for each 32 KiB of rows.
class HashedRanges {
 public:
  struct Range {
    ChangeId end;  // exclusive
    uint32_t crc = 0;
    uint64_t bytes = 0;
  };

  // Must be called for each change that is erased from the key table.
  void Forget(ChangeId erased);

 private:
  friend class CompactionHash;

  std::map<ChangeId, Range> ranges_;  // by their start; they do not overlap
};

// The hash that a compaction records, as in etcd. It covers all changes since
// the previous compaction, and the older changes that survive this one. It is
// computed in steps during the compaction: new changes before they are erased,
// old changes after all erasing. A value.
class CompactionHash {
 public:
  // `previous` is the compaction before; -1: there was none.
  CompactionHash(Revision previous, Revision at);

  // Hashes some more of the changes after `previous`, up to `end`; returns true
  // once all are hashed. `view` must contain them.
  StatusOr<bool> AddNew(const View& view, Revision end);
  // Like AddNew, for the changes up to `previous` in `view`, except tombstones.
  // Skips the ranges that are in `known`, and adds those that it reads.
  StatusOr<bool> AddOld(const View& view, HashedRanges* known);

  uint32_t hash() const;
  Revision previous() const { return previous_; }
  Revision at() const { return at_; }

 private:
  struct Part {
    ChangeId next;  // to be hashed
    uint32_t crc = 0;
    uint64_t bytes = 0;
  };
  // Hashes changes before `end` until it has read `max_bytes`, or has passed
  // `*changes_left` changes. Returns the bytes that it has read.
  static StatusOr<uint64_t> Add(const View& view, ChangeId end, bool tombstones,
                                uint64_t max_bytes, uint64_t* changes_left,
                                Part* part);

  Revision previous_;
  Revision at_;
  Part old_;
  Part new_;
};

}  // namespace strata::engine
