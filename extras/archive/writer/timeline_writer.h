#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "extras/archive/writer/history.h"
#include "extras/archive/writer/proof.h"

namespace strata::archive {

// A timeline that is proven to be this store's own: follows its end, and
// appends to it. Used by one thread. Calls block, and may be repeated after an
// error.
class TimelineWriter {
 public:
  // The result of one Append.
  struct Appended {
    std::optional<GapName> gap = std::nullopt;
    uint64_t entry_bytes = 0;  // before compression
    uint64_t stored_bytes = 0;
  };

  // `archive` and `history` must outlive this object. `end` is proven up to
  // `proven`. If it is empty, the timeline begins after the entry `floor`.
  TimelineWriter(const Archive* archive, History* history, Timeline record,
                 const TimelineEnd& end, LogIndex proven, LogIndex floor);

  const Timeline& record() const { return record_; }
  const TimelineEnd& end() const { return end_; }
  LogIndex proven() const { return proven_; }
  LogIndex floor() const { return floor_; }
  // The last local entry that the timeline has, or does not need.
  LogIndex archived() const;
  // The last entry that is in a segment, in a base or in a recorded gap.
  LogIndex accounted() const;
  // Whether the end is proven, and entries up to `index` follow it.
  bool CanAppend(LogIndex index) const {
    return proven_ >= EndIndex() && accounted() < index;
  }

  // Reads what other writers have added, and proves it. Unless `thorough`, that
  // is one request if there is no new segment. After any verdict but kOwn,
  // nothing must be appended.
  StatusOr<Verdict> Refresh(bool thorough);
  // Whether Refresh has found another writer's segment since the last call.
  bool TakeOtherWriterSeen() { return std::exchange(other_writer_, false); }

  // Whether Append would record a gap.
  bool NeedsGap() const { return NextAvailable() > accounted() + 1; }
  // Uploads the next segment, after a gap record if entries are missing before
  // it, and a jump record if its time does not follow. `hashes` are included if
  // the segment reaches `hashes_at`. REQUIRES: CanAppend(history->last())
  Status Append(const std::vector<HashCheckpoint>& hashes, LogIndex hashes_at,
                int64_t wall_now, Appended* appended);
  // The time for a base at `point`: not before what the timeline has up to it.
  int64_t BaseTime(const Position& point) const;
  // This member uploads a base at `index`. REQUIRES: index <= accounted()
  void BeginBase(LogIndex index);
  void AddBase(const BaseName& base);
  // Updates the head record, if Append has uploaded a segment since.
  // Returns false if the store forbids that.
  StatusOr<bool> AdvanceHead();

 private:
  LogIndex EndIndex() const;
  LogIndex NextAvailable() const;
  std::optional<JumpName> JumpTo(const LocalEntry& next) const;

  const Archive* const archive_;
  History* const history_;
  const Timeline record_;
  // The entry after which an empty timeline begins.
  const LogIndex floor_;
  TimelineEnd end_;
  LogIndex proven_;
  bool other_writer_ = false;
  bool head_is_behind_ = false;
};

}  // namespace strata::archive
