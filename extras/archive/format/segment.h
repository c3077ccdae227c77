#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "extras/archive/format/names.h"
#include "extras/archive/format/records.h"
#include "raft/types.h"

// Segments: consecutive committed log entries (format.md).
namespace strata::archive {

// A segment is full at this size, before compression. It may have 512 MiB.
inline constexpr uint64_t kSegmentBytes = 4 << 20;

// Never 0. To compare the entries of two members, use EntryChecksums.
uint32_t EntryChecksum(LogIndex index, Term term, raft::EntryType type,
                       std::string_view data);
uint32_t EntryChecksum(const raft::Entry& entry);

// The checksums that any release may have archived for one entry.
class EntryChecksums {
 public:
  EntryChecksums() = default;
  EntryChecksums(LogIndex index, Term term, raft::EntryType type,
                 std::string_view data);
  explicit EntryChecksums(const raft::Entry& entry)
      : EntryChecksums(entry.index, entry.term, entry.type, entry.data) {}

  bool Has(uint32_t checksum) const {
    return checksum == given_ || checksum == other_form_;
  }

 private:
  uint32_t given_ = 0;
  uint32_t other_form_ = 0;  // differs only for a filler
};

struct ArchivedEntry {
  raft::Entry entry = {};
  Revision revision = {};  // after it was applied; 0: unknown
  int64_t time = 0;
  // It may have been committed this long before `time`.
  int64_t uncertainty = 0;

  Position position() const { return {entry.index, revision, time}; }
};

// One of Store::CompactionHashes, which `verify` compares with its own.
struct HashCheckpoint {
  Revision revision = {};          // HashKvResult::hash_revision
  Revision compact_revision = {};  // of the compaction before
  uint32_t hash = 0;
};

struct Segment {
  uint32_t previous = 0;  // EntryChecksum of the entry before; 0: unknown
  Fingerprint fingerprint = {};  // of the last entry
  std::vector<ArchivedEntry> entries = {};
  std::vector<HashCheckpoint> hashes = {};
};

// Encodes a segment into one growing buffer. A value; used by one thread.
class SegmentBuilder {
 public:
  // `previous` is the EntryChecksum of the entry before the first, such as
  // SegmentName::checksum, or 0 if that is unknown. No entry gets a time before
  // `earliest`: pass that of the entry before, as clocks can go backwards.
  explicit SegmentBuilder(uint32_t previous = 0, int64_t earliest = 0)
      : previous_(previous), last_{.time = earliest < 0 ? 0 : earliest} {}

  // `revision` is the store's after the entry, or 0 if that is unknown.
  // REQUIRES: `index` follows that of the last call
  void Add(LogIndex index, Term term, raft::EntryType type,
           std::string_view data, Revision revision, int64_t time,
           int64_t uncertainty = 0);
  // The compaction must be in this segment or an earlier one.
  void AddHash(const HashCheckpoint& hash) { hashes_.push_back(hash); }
  // That of the last entry.
  void set_fingerprint(const Fingerprint& fingerprint) {
    fingerprint_ = fingerprint;
  }

  bool empty() const { return count_ == 0; }
  bool full() const { return entries_.size() >= kSegmentBytes; }
  uint64_t bytes() const { return entries_.size(); }

  // REQUIRES: !empty()
  SegmentName Name(TimelineId timeline) const;
  std::string Encode() const;

 private:
  uint32_t previous_;
  Fingerprint fingerprint_;
  uint64_t count_ = 0;
  std::string entries_;
  std::string uncertainties_;
  std::vector<HashCheckpoint> hashes_;
  // These describe the last entry, whose data is at the end of entries_.
  Position last_;
  Term term_;
  raft::EntryType type_ = raft::EntryType::kNormal;
  uint64_t data_bytes_ = 0;
};

// DataLoss unless `content` is a segment that matches `name`.
StatusOr<Segment> DecodeSegment(const SegmentName& name,
                                std::string_view content);

}  // namespace strata::archive
