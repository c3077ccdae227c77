#ifndef STRATA_WAL_READER_H_
#define STRATA_WAL_READER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/env.h"
#include "base/memory.h"
#include "base/status.h"
#include "wal/format.h"

namespace strata::wal {

struct Segment {
  SegmentName name = {};
  std::string path = {};
  std::unique_ptr<File> file = {};  // null if it need not be read
  bool locked = false;              // by us, so it cannot be truncated
};

// The names of the segments in `directory`, in sequence order. DataLoss for a
// `.wal` file with an invalid name; other files are ignored.
StatusOr<std::vector<SegmentName>> ListSegments(Env* env,
                                                const std::string& directory);

// Returns the segments needed to read the entries after `index`, beginning with
// the last one that starts at or before `index`. NotFound if all start after
// it, DataLoss if one is missing.
StatusOr<std::vector<SegmentName>> SelectSegments(
    const std::vector<SegmentName>& names, const std::string& directory,
    LogIndex index);

// Returns the longest suffix of `names` with consecutive sequence numbers.
std::vector<SegmentName> NewestRun(const std::vector<SegmentName>& names);

// Opens the segments, and locks them if `mode` is for writing.
StatusOr<std::vector<Segment>> OpenSegments(
    Env* env, const std::string& directory,
    const std::vector<SegmentName>& names, OpenMode mode);

// Iterates over the records of consecutive segments, verifying frames and
// checksums. Read-only; the log may be written concurrently. Used by one
// thread; holds one segment in memory.
//
//   WalReader reader(OpenSegments(...));
//   while (reader.Next()) {
//     Show(reader.path(), reader.offset(), reader.record());
//   }
//   if (!reader.status().ok()) ...
class WalReader {
 public:
  explicit WalReader(std::vector<Segment> segments);

  // Advances to the next record. Returns false at the end or the first error.
  bool Next();

  // The current record; valid until the next call to Next().
  const Record& record() const { return frame_.record; }
  // The record's location or, after Next() returned false, where reading
  // stopped.
  const std::string& path() const { return segments_[current_].path; }
  uint64_t offset() const { return offset_; }
  // The checksum after the last record.
  uint32_t crc() const { return chain_.value_or(0); }

  // After Next() returned false: DataLoss with file and offset for an invalid
  // record, or the I/O error.
  const Status& status() const { return status_; }
  // After Next() returned false: whether it stopped in the last segment, where
  // the tail may be torn, and that segment's contents.
  bool in_last_segment() const { return current_ + 1 == segments_.size(); }
  std::string_view segment() const;

  // Returns the open files to the caller.
  std::vector<Segment> TakeSegments() { return std::move(segments_); }

 private:
  bool Stop(Status status);
  Status Fault(std::string_view what) const;
  Status LoadSegment();
  Status CheckRecord();
  Status CheckCrcRecord();

  std::vector<Segment> segments_;
  size_t current_ = 0;
  // The current segment is in one of the two.
  std::unique_ptr<Mapping> mapped_;
  LargeBuffer content_;
  uint64_t content_bytes_ = 0;
  bool loaded_ = false;
  bool stopped_ = false;
  uint64_t offset_ = 0;
  Frame frame_;
  std::optional<uint32_t> chain_;  // running checksum; none at the start
  Status status_;
};

}  // namespace strata::wal

#endif  // STRATA_WAL_READER_H_
