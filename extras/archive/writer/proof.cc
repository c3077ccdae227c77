#include "extras/archive/writer/proof.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"

namespace strata::archive {
namespace {

constexpr char kDivergedAdvice[] =
    ", so this member archives nothing; compare the members with `stratactl "
    "endpoint hashkv`, and replace the one that has diverged";

// The result has no entries if no intact segment has the one at `index`.
StatusOr<Segment> ReadSegmentWith(const Archive& archive, TimelineId timeline,
                                  LogIndex index) {
  std::optional<SegmentName> name;
  RETURN_IF_ERROR(
      archive.ForEachSegment(timeline, index - 1, [&](const SegmentName& next) {
        if (next.first <= index) name = next;
        return false;
      }));
  if (!name) return Segment();
  StatusOr<Segment> segment = archive.GetSegment(*name);
  if (IsDamage(segment.status())) return Segment();
  return segment;
}

struct ArchivedDigest {
  uint32_t checksum = 0;
  Revision revision = {};  // 0: unknown
};

// Looks up the entries of a timeline, from the newest backwards.
class ArchivedDigests {
 public:
  ArchivedDigests(const Archive* archive, const SegmentName& last)
      : archive_(archive), last_(last) {}

  // Nothing if no intact segment has the entry.
  StatusOr<std::optional<ArchivedDigest>> At(LogIndex index) {
    using Found = std::optional<ArchivedDigest>;
    if (index == last_.last.index) {
      return Found(
          {.checksum = last_.checksum, .revision = last_.last.revision});
    }
    if (entries_.empty() || index < entries_.front().entry.index) {
      ASSIGN_OR_RETURN(Segment segment,
                       ReadSegmentWith(*archive_, last_.timeline, index));
      entries_ = std::move(segment.entries);
    }
    if (entries_.empty()) return Found();
    const ArchivedEntry& found = entries_[index - entries_.front().entry.index];
    return Found(
        {.checksum = EntryChecksum(found.entry), .revision = found.revision});
  }

 private:
  const Archive* const archive_;
  const SegmentName last_;
  std::vector<ArchivedEntry> entries_;
};

template <typename Object>
StatusOr<Fingerprint> FingerprintOf(const StatusOr<Object>& object) {
  if (IsBadObject(object.status())) return Fingerprint();
  RETURN_IF_ERROR(object.status());
  return object->fingerprint;
}

StatusOr<Verdict> CompareFingerprints(const Archive& archive,
                                      const TimelineEnd& end,
                                      const History& history) {
  const LogIndex index = end.position().index;
  const Fingerprint local = history.FingerprintAt(index);
  Fingerprint stored;
  if (end.segment && end.segment->last.index == index) {
    ASSIGN_OR_RETURN(stored, FingerprintOf(archive.GetSegment(*end.segment)));
  } else if (end.base) {
    ASSIGN_OR_RETURN(stored, FingerprintOf(archive.GetManifest(*end.base)));
  }
  if (local.epoch != 0 && local.epoch == stored.epoch && local.checksum != 0 &&
      stored.checksum != 0 && local.checksum != stored.checksum) {
    return DataLossError(
        Format("at entry {} this member has another running checksum than the "
               "archive{}",
               index, kDivergedAdvice));
  }
  for (const auto field : {&Fingerprint::checksum, &Fingerprint::epoch}) {
    if (local.*field == 0 || stored.*field == 0) continue;
    return local.*field == stored.*field ? Verdict::kOwn : Verdict::kForeign;
  }
  return Verdict::kUnknown;
}

// Whether the head record names a segment after `index`, and that is missing.
StatusOr<bool> HasLostEnd(const Archive& archive, TimelineId id,
                          LogIndex index) {
  const StatusOr<Head> head = archive.GetHead(id);
  if (IsBadObject(head.status())) return false;
  RETURN_IF_ERROR(head.status());
  if (!head->segment || head->segment->last.index <= index) return false;
  ASSIGN_OR_RETURN(const auto found,
                   archive.LastSegment(id, head->segment->last.index - 1));
  return !found.has_value();
}

Status CheckSameRevision(TimelineId timeline, LogIndex index, Revision local,
                         Revision archived) {
  if (local == archived || local == Revision() || archived == Revision()) {
    return Status::Ok();
  }
  return DataLossError(Format(
      "entry {} led to revision {} on this member, but to {} in timeline {}{}",
      index, local, archived, TimelineText(timeline), kDivergedAdvice));
}

}  // namespace

Position TimelineEnd::position() const {
  const Position of_base = base ? base->position : Position();
  return segment && segment->last.index >= of_base.index ? segment->last
                                                         : of_base;
}

// A gap is written before the segments after it, and a base after the segments
// before it. Listing in the opposite order never shows one without the other.
StatusOr<TimelineEnd> ReadEnd(const Archive& archive, TimelineId id,
                              const std::optional<SegmentName>& known) {
  TimelineEnd end;
  ASSIGN_OR_RETURN(const std::vector<BaseName> bases, archive.ListBases(id));
  if (!bases.empty()) end.base = bases.back();
  if (known) {
    ASSIGN_OR_RETURN(end.segment,
                     archive.LastSegment(id, known->last.index - 1));
  }
  if (!end.segment) {
    ASSIGN_OR_RETURN(end.segment, archive.LastSegment(id));
  }
  ASSIGN_OR_RETURN(const std::vector<GapName> gaps, archive.ListGaps(id));
  for (const GapName& gap : gaps) end.gap = std::max(end.gap, gap.last);
  return end;
}

StatusOr<Verdict> Prove(const Archive& archive, const TimelineEnd& end,
                        LogIndex top, std::optional<LogIndex> proven,
                        History* history) {
  if (proven && top <= *proven) return Verdict::kOwn;
  if (!end.segment || top > end.segment->last.index) return Verdict::kUnknown;
  ArchivedDigests timeline(&archive, *end.segment);
  for (LogIndex index = top;
       index > LogIndex() && top - index < kMaxProofEntries; --index) {
    if (index == proven) return Verdict::kOwn;
    const std::optional<EntryDigest> local = history->Digest(index);
    if (!local) break;
    ASSIGN_OR_RETURN(const auto archived, timeline.At(index));
    if (!archived) break;
    if (!local->checksums.Has(archived->checksum)) return Verdict::kForeign;
    if (!local->unique) continue;
    RETURN_IF_ERROR(CheckSameRevision(end.segment->timeline, index,
                                      local->revision, archived->revision));
    return Verdict::kOwn;
  }
  return Verdict::kUnknown;
}

StatusOr<Verdict> ProveToJoin(const Archive& archive, TimelineId id,
                              const TimelineEnd& end, LogIndex top,
                              std::optional<LogIndex> proven,
                              History* history) {
  ASSIGN_OR_RETURN(Verdict verdict, Prove(archive, end, top, proven, history));
  const LogIndex last = end.position().index;
  if (verdict != Verdict::kForeign && top == last) {
    ASSIGN_OR_RETURN(const Verdict at_end,
                     CompareFingerprints(archive, end, *history));
    if (at_end != Verdict::kUnknown) verdict = at_end;
  }
  if (verdict != Verdict::kOwn) return verdict;
  ASSIGN_OR_RETURN(
      const bool lost,
      HasLostEnd(archive, id, std::max(last, proven.value_or(last))));
  return lost ? Verdict::kUnknown : Verdict::kOwn;
}

StatusOr<Revision> ArchivedRevision(const Archive& archive,
                                    const TimelineEnd& end, LogIndex index) {
  if (end.base && end.base->position.index == index) {
    return end.base->position.revision;
  }
  if (!end.segment || index == LogIndex()) return Revision();
  const auto entry = ArchivedDigests(&archive, *end.segment).At(index);
  if (IsBadObject(entry.status())) return Revision();
  RETURN_IF_ERROR(entry.status());
  return entry->value_or(ArchivedDigest()).revision;
}

}  // namespace strata::archive
