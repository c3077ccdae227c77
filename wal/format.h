#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "wal/wal.h"

// The bytes of a log segment; wal/format.md is the grammar. Values, no I/O.
namespace strata::wal {

enum class RecordType : uint64_t {
  kMetadata = 1,
  kEntry = 2,
  kState = 3,
  kCrc = 4,
  kSnapshot = 5,
};

// "entry"
std::string_view RecordTypeName(RecordType type);

// The size of the length field, and the alignment of records.
inline constexpr uint64_t kLengthBytes = 8;
// The unit that a disk writes atomically.
inline constexpr uint64_t kSectorBytes = 512;
// The largest body of a record: a request of 512 MiB and its framing.
inline constexpr uint64_t kMaxBodyBytes = (uint64_t{512} << 20) + 4096;

struct Record {
  RecordType type = RecordType::kMetadata;
  uint32_t crc = 0;
  std::string_view data;
};

// The mark of a record at `offset` of the segment `sequence`. A record carries
// its mark only if the log was synced up to it before it was written. Never 0.
uint32_t SyncMark(uint64_t sequence, uint64_t offset);
// Whether a record with its mark begins at `offset`. The record may be damaged.
bool HasSyncMark(std::string_view segment, uint64_t sequence, uint64_t offset);

// Appends a record of `data`; `*crc` is the checksum before it and becomes the
// checksum after it. `sync_mark` is 0 or the record's SyncMark. Allocates only
// to grow `out`.
void AppendRecord(std::string* out, RecordType type, std::string_view data,
                  uint32_t* crc, uint32_t sync_mark = 0);
// The same for an entry, which is not encoded first.
void AppendEntryRecord(std::string* out, const raft::Entry& entry,
                       uint32_t* crc, uint32_t sync_mark);
// The record that starts a segment.
void AppendCrcRecord(std::string* out, uint32_t crc);

// The record of an entry, up to the entry's data, for a writer that copies the
// data from where it is. Only the padding of zeros follows the data.
class EntryRecordHead {
 public:
  // `crc` is the checksum before the record; `sync_mark` as in AppendRecord.
  EntryRecordHead(const raft::Entry& entry, uint32_t crc,
                  uint32_t sync_mark = 0);

  std::string_view bytes() const { return {bytes_.data(), size_}; }
  uint64_t record_bytes() const { return record_bytes_; }
  uint32_t crc() const { return crc_; }  // after the record

 private:
  std::array<char, 128> bytes_;
  size_t size_;
  uint64_t record_bytes_;
  uint32_t crc_;
};

// Copies whole `records`, or an EntryRecordHead and its `data`, over the zeros
// at `out`, in a mapped segment. If the process is killed at any instruction,
// the segment has all of the records or a torn tail (format.md, "Mapped
// writes"). REQUIRES: CanStoreRecords, or CanStoreUnsyncedRecords in a log that
// defers its syncs
void StoreRecords(std::string_view records, char* out,
                  std::string_view data = {});
bool CanStoreRecords(uint64_t offset, uint64_t bytes, uint64_t segment_bytes);
bool CanStoreUnsyncedRecords(uint64_t offset, uint64_t bytes,
                             uint64_t segment_bytes);
// Whether StoreRecords has begun at `offset`, and not finished.
bool HasPlaceholder(std::string_view segment, uint64_t offset);

// The result of parsing a segment at one offset.
struct Frame {
  enum class Kind {
    kRecord,  // `record`; its crc is not checked here
    kNone,    // length 0 or the end of the file: no record
    kBroken,  // invalid; `fault` has the reason
  };
  Kind kind = Kind::kNone;
  Record record;       // points into the segment
  uint64_t bytes = 0;  // length field, body and padding
  std::string_view fault = {};
};

// REQUIRES: offset is a multiple of 8
Frame ParseFrame(std::string_view segment, uint64_t offset);

// Like ParseFrame for the start of `bytes`, but several times as fast. Returns
// false, and leaves `frame` unspecified, unless that is a whole record with
// data and without a mark.
bool ParseUsualFrame(std::string_view bytes, Frame* frame);

// A record's length, type, sync mark and checksum fit into this many bytes.
inline constexpr uint64_t kRecordHeadBytes = 24;
// The checksum in the record that `head` begins with; the rest may be missing
// or damaged. 0 if there is none.
uint32_t StoredCrc(std::string_view head);

// A segment's file name: "0000000000000001-000000000000002a.wal".
struct SegmentName {
  uint64_t sequence = 0;
  LogIndex first_index = {};

  std::string ToString() const;
  static std::optional<SegmentName> Parse(std::string_view name);

  friend bool operator==(const SegmentName&, const SegmentName&) = default;
};

// The place after some record of a log.
struct LogPlace {
  SegmentName segment = {};
  uint64_t offset = 0;
  uint32_t crc = 0;          // the checksum there
  LogIndex last_index = {};  // of the entries and snapshots before it

  // "the log was synced up to offset 512 (entry 7)"
  std::string SyncedText() const;

  friend bool operator==(const LogPlace&, const LogPlace&) = default;
};

// walpb.Snapshot.
std::string EncodeSnapshot(const WalSnapshot& snapshot);
StatusOr<WalSnapshot> DecodeSnapshot(std::string_view bytes);

}  // namespace strata::wal
