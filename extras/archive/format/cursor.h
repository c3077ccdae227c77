#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "extras/archive/format/archive.h"

namespace strata::archive {

class Prefetcher;  // extras/archive/format/prefetcher.h

struct CursorOptions {
  TimelineId timeline = {};
  // The first entry is the one after this, such as a base's position. Only the
  // index is required.
  Position after = {};
  // No entry beyond this index is returned.
  LogIndex until = LogIndex(UINT64_MAX);
  // Segments that are fetched in parallel; 0: by the caller's thread.
  size_t prefetch = 16;
  // Gets the error of a bad segment whose entries another one has. May be null.
  std::function<void(const Status&)> on_skipped = nullptr;
};

// Reads a timeline's entries in order, each once, and can keep following it.
// Used by one thread. Calls block, and so does the destructor while fetches are
// in flight (see ObjectStore::Cancel).
class Cursor {
 public:
  // `archive` must outlive the cursor.
  Cursor(const Archive* archive, CursorOptions options);
  ~Cursor();

  // The new entries of the next segment. No entries: there are no more now, and
  // a later call may find some, for one List. Errors:
  //   OutOfRange  the next entry is in a recorded gap, or has expired; continue
  //               from a later base with a new cursor
  //   DataLoss    its segment is missing, damaged or foreign, or two segments
  //               disagree
  //   others      as Archive's
  // The call may be repeated after any error.
  StatusOr<Segment> Next();

  // Call after Next returned no entries. OutOfRange if the timeline has a later
  // base or gap, and DataLoss if its newest segment is lost.
  Status CheckEnd();
  // Compares the entries up to `index`, which Next has returned, with the
  // overlapping segments that it has not yet read. Call it last.
  Status CheckOverlaps(LogIndex index);

  // The last entry returned; after a disagreement, the last one before it.
  const Position& position() const { return position_; }

 private:
  // An entry's summary, for comparing overlapping segments.
  struct Seen {
    EntryChecksums checksums = {};
    Revision revision = {};
    int64_t time = 0;
  };

  StatusOr<Segment> ReadListed();
  StatusOr<std::optional<SegmentName>> TakeName(LogIndex index);
  Status ListMore();
  StatusOr<Segment> Fetch(const SegmentName& name);
  const Seen* FindSeen(LogIndex index) const;
  Status Compare(const SegmentName& name, const Segment& segment,
                 LogIndex until);
  Status Disagree(const SegmentName& name, LogIndex index);
  void KeepNew(const SegmentName& name, Segment* segment);
  void Skip(const Status& bad) const;
  void Rewind();
  Status ExplainMissing(LogIndex last) const;

  const Archive* const archive_;
  const CursorOptions options_;
  const std::unique_ptr<Prefetcher> prefetcher_;
  Position position_;
  std::deque<SegmentName> names_;  // listed and not yet read
  std::string listed_;             // the last name listed
  bool listed_all_ = false;
  std::deque<Seen> seen_;  // the last entries up to position_
  std::string source_;     // the segment that position_ came from
  Status disagreement_;    // permanent
};

}  // namespace strata::archive
