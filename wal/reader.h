#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "wal/format.h"
#include "wal/log_files.h"

namespace strata::wal {

// Iterates over the records of consecutive segments, verifying frames and
// checksums. Read-only; the log may be written concurrently. Used by one
// thread. It has one file open, and holds one block of that in memory, or one
// record if that is larger.
//
//   WalReader reader(files);
//   while (reader.Next()) {
//     Show(reader.path(), reader.offset(), reader.record());
//   }
//   if (!reader.status().ok()) ...
class WalReader {
 public:
  // REQUIRES: `files` has a segment
  explicit WalReader(LogFiles files);

  // These two must precede the first call to Next().
  // Opens all segments now, so that they stay readable if a writer releases
  // them.
  Status OpenAll();
  // Begins at `place`, which is in the first segment.
  void StartAt(const LogPlace& place);

  // Advances to the next record. Returns false at the end or the first error.
  bool Next();

  // The current record; valid until the next call to Next().
  const Record& record() const { return frame_.record; }
  // The record's location or, after Next() returned false, where reading
  // stopped.
  const SegmentName& segment() const { return files_.names[current_]; }
  std::string path() const { return files_.PathOf(segment()); }
  uint64_t offset() const { return offset_; }
  // "PATH offset 512"
  std::string where() const;
  // The size of the current record, with its length field and padding.
  uint64_t record_bytes() const { return frame_.bytes; }
  // The size of the segment's file.
  uint64_t segment_bytes() const { return file_bytes_; }
  // The checksum after the last record.
  uint32_t crc() const { return chain_.value_or(0); }

  // After Next() returned false: DataLoss with file and offset for an invalid
  // record, or the I/O error.
  const Status& status() const { return status_; }
  // After Next() returned false: whether it stopped in the last segment, where
  // the tail may be torn.
  bool in_last_segment() const { return current_ + 1 == files_.names.size(); }
  // After Next() returned false: the error if it stopped before the end of what
  // is known to have been synced.
  Status CheckSyncedPart() const;
  // Like CheckSyncedPart, but also classifies the bytes at which it stopped
  // (format.md, "Torn or damaged"). Returns 0 for the log's clean end, the end
  // of a torn tail, or the error for damage.
  StatusOr<uint64_t> JudgeEnd(
      uint64_t max_batch_bytes = WalOptions().max_batch_bytes);

 private:
  File* file() const { return opened_[pinned_ ? current_ : 0].get(); }
  bool Stop(Status status);
  Status Fault(std::string_view what) const;
  Status EnterSegment();
  bool NextSlowly();
  bool Accept();
  bool Count();
  Status ParseWholeFrame();
  Status Load(uint64_t offset, uint64_t bytes);
  Status CheckCrcRecord();
  StatusOr<uint64_t> EndOfData(uint64_t limit);

  const LogFiles files_;
  // The current segment's file or, if `pinned_`, that of each segment.
  std::vector<std::unique_ptr<File>> opened_{1};
  bool pinned_ = false;
  size_t current_ = 0;
  bool entered_ = false;  // the current segment is open
  uint64_t file_bytes_ = 0;
  // The current segment's bytes from `window_offset_` on, in `buffer_`.
  std::unique_ptr<char[]> buffer_;
  uint64_t buffer_bytes_ = 0;
  std::string_view window_;
  uint64_t window_offset_ = 0;
  uint64_t block_bytes_ = 0;  // of the last read

  uint64_t offset_ = 0;
  Frame frame_;
  uint64_t records_in_segment_ = 0;
  std::optional<uint32_t> chain_;  // running checksum; none at the start
  // The synced place's offset, if it is in this segment, and the checksum that
  // the records had there.
  uint64_t synced_offset_ = 0;
  std::optional<uint32_t> synced_crc_;
  bool stopped_ = false;
  Status status_;
};

}  // namespace strata::wal
