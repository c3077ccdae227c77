#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "raft/types.h"
#include "wal/format.h"

namespace strata::wal {

// The record of a large entry, which is written from the entry's own bytes.
class BorrowedRecord {
 public:
  // For less data, one copy is cheaper than two more system calls.
  static constexpr uint64_t kLeastBytes = 128 << 10;

  // As EntryRecordHead. `entry` outlives the record, and has kLeastBytes.
  BorrowedRecord(const raft::Entry* entry, uint32_t crc, uint32_t sync_mark)
      : entry_(entry), head_(*entry, crc, sync_mark) {}

  const raft::Entry* entry() const { return entry_; }
  uint64_t bytes() const { return head_.record_bytes(); }
  uint32_t crc() const { return head_.crc(); }  // after the record

  // The last sector's worth of the data, and its offset in the record.
  std::string_view last_data() const;
  uint64_t last_data_offset() const;

  // The first `bytes` of the record. REQUIRES: they end inside the data
  std::string Prefix(uint64_t bytes) const;

  // Writes the record, which begins at `offset` of a file, from its byte `from`
  // on, and then `after`. No sector is written twice, so a crash leaves what it
  // would leave of a single write. REQUIRES: `from` is within two sectors
  using Write = std::function<Status(uint64_t offset, std::string_view bytes)>;
  Status WriteTo(const Write& write, uint64_t offset, uint64_t from,
                 std::string_view after) const;

 private:
  const raft::Entry* entry_;
  EntryRecordHead head_;
};

}  // namespace strata::wal
