#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "wal/reader.h"
#include "wal/wal.h"

namespace strata::wal {

// Validates the sequence of records (WalReader checks frames and checksums) and
// collects their contents. DataLoss for a sequence that no member writes.
class Replay {
 public:
  // Collects the entries after `start`; `first_index` is that of the first
  // segment read.
  Replay(const WalSnapshot& start, LogIndex first_index, LogIndex durable_index,
         EntryFilter filter);

  Status Add(const Record& record);

  // Call after the last record.
  Status CheckEnd() const;

  // The index of the last entry, or of a snapshot beyond it.
  LogIndex last_index() const { return last_index_; }
  WalContent& content() { return content_; }

 private:
  Status AddMetadata(std::string_view data);
  Status AddEntry(std::string_view data);
  Status CheckEntry(const raft::Entry& entry) const;
  void FilterBefore(const raft::Entry& entry);
  // The index of the last collected entry, or else that of the start.
  LogIndex CollectedTo() const;
  Status AddState(std::string_view data);
  Status AddSnapshot(std::string_view data);

  const WalSnapshot start_;
  const LogIndex durable_index_;
  const EntryFilter filter_;
  WalContent content_;
  bool has_metadata_ = false;
  bool start_found_ = false;
  // The term of the entry at the start index, if the log has it.
  std::optional<Term> term_at_start_;
  LogIndex last_index_;
  // The entries before `unfiltered_` have passed the filter. Those from
  // `recent_` on take `recent_bytes_` of memory.
  LogIndex unfiltered_;
  LogIndex recent_;
  uint64_t recent_bytes_ = 0;
};

// A log that was read to its end.
struct LogImage {
  WalContent content;
  LogPlace end;           // after the last record, in the last segment
  uint64_t last = 0;      // that record's offset
  uint64_t torn_end = 0;  // non-zero bytes from `end` to here are torn

  // Sets `end`, except for its index, and what describes a torn end. Returns
  // the error if `reader` has stopped at damage.
  Status SetEnd(WalReader* reader, uint64_t max_batch_bytes);
};

// Reads all of `files` and classifies the log's tail. Modifies nothing.
StatusOr<LogImage> ReadLog(LogFiles files, const WalSnapshot& start,
                           LogIndex durable_index, uint64_t max_batch_bytes,
                           const EntryFilter& filter = {});

}  // namespace strata::wal
