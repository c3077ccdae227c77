#include "extras/archive/restore/entry_times.h"

#include <optional>
#include <string_view>

#include "base/wire.h"
#include "engine/read/time_search.h"
#include "engine/stamp.h"
#include "extras/archive/format/cursor.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::archive {
namespace {

int64_t TimeInHeader(std::string_view header) {
  wire::Reader reader(header);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == etcdserverpb::RequestHeader::kTimeMicrosFieldNumber) {
      return static_cast<int64_t>(field.varint);
    }
  }
  return 0;
}

// Nothing if the entry cannot create a revision. Copies no value, as decoding
// the request would.
std::optional<engine::Stamp> StampOfWrite(const raft::Entry& entry) {
  using Request = etcdserverpb::InternalRaftRequest;
  if (entry.type != raft::EntryType::kNormal) return std::nullopt;
  bool writes = false;
  engine::Stamp stamp;
  wire::Reader reader(entry.data);
  for (wire::Field field; reader.Next(&field);) {
    const auto number = static_cast<int>(field.number);
    // A bare v2 request has this field too, and numbers the others its own way.
    if (number == Request::kV2FieldNumber) return std::nullopt;
    if (number == Request::kHeaderFieldNumber) {
      stamp.micros = TimeInHeader(field.bytes);
    }
    writes = writes || number == Request::kPutFieldNumber ||
             number == Request::kDeleteRangeFieldNumber ||
             number == Request::kTxnFieldNumber ||
             number == Request::kLeaseRevokeFieldNumber;
  }
  return writes ? std::optional(stamp) : std::nullopt;
}

// Searches the writes after a point. It numbers them itself, from 1, because
// the revisions of entries that were recovered from the log are not archived.
class EntrySearch {
 public:
  EntrySearch(int64_t time, const Position& start)
      : time_(time),
        search_(time / 1000, /*now_micros=*/std::nullopt),
        end_(start) {}

  // Returns false once no further entry can have been requested in time.
  bool Add(const ArchivedEntry& archived) {
    const int64_t earliest = archived.time - archived.uncertainty;
    const std::optional<engine::Stamp> stamp = StampOfWrite(archived.entry);
    if (!stamp.has_value()) {
      doubts_others_ = doubts_others_ || (earliest < time_ && end_is_last());
    } else if (!stamp->known() ||
               stamp->micros * 1000 < earliest - kTimeTolerance ||
               stamp->micros * 1000 - kTimeTolerance > archived.time) {
      ++writes_;
    } else {
      search_.Add(engine::TimeSpan::Of(++writes_, stamp->micros));
      passed_ = passed_ || stamp->micros * 1000 > time_;
      if (stamp->micros * 1000 <= time_) {
        end_ = archived.position();
        end_write_ = writes_;
        doubts_others_ = false;
      }
    }
    passed_ = passed_ || earliest >= time_;
    return earliest - kTimeTolerance <= time_;
  }

  bool Finish(RestorePlan* plan) {
    const engine::TimeBounds bounds = search_.Finish(Revision(), writes_);
    if (!passed_ || writes_ == Revision() || bounds.earliest != end_write_ ||
        bounds.latest != end_write_) {
      return false;
    }
    plan->end = end_;
    if (doubts_others_) {
      plan->warnings.emplace_back(
          "the archiving member was down, cut off or behind then; the keys are "
          "exact, but leases and users may have changed after their last "
          "write");
    }
    return true;
  }

 private:
  bool end_is_last() const { return end_write_ == writes_; }

  const int64_t time_;
  engine::TimeSearch search_;
  Revision writes_;
  bool passed_ = false;  // an entry shows that the archive reaches the time
  Position end_;         // the last write that was requested in time
  Revision end_write_;
  // An entry between it and the next write may have been committed in time.
  bool doubts_others_ = false;
};

}  // namespace

StatusOr<bool> FollowEntryTimes(const Archive& archive,
                                const TimelineInfo& timeline, int64_t time,
                                LogIndex other_clock, RestorePlan* plan) {
  const LogIndex last = timeline.End().index;
  Cursor cursor(&archive, {.timeline = timeline.id(),
                           .after = plan->end,
                           .until = last,
                           .prefetch = 0});
  EntrySearch search(time, plan->end);
  while (cursor.position().index < last) {
    const StatusOr<Segment> segment = cursor.Next();
    if (!segment.ok() && !EndsTimeline(segment.status())) {
      return segment.status();
    }
    if (!segment.ok() || segment->entries.empty()) return false;
    for (const ArchivedEntry& archived : segment->entries) {
      if (archived.entry.index >= other_clock) return false;
      if (!search.Add(archived)) return search.Finish(plan);
    }
  }
  return search.Finish(plan);
}

}  // namespace strata::archive
