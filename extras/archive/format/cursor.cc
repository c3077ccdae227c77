#include "extras/archive/format/cursor.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/format.h"
#include "extras/archive/format/catalog.h"
#include "extras/archive/format/holes.h"
#include "extras/archive/format/passwords.h"
#include "extras/archive/format/prefetcher.h"

namespace strata::archive {
namespace {

// Overlaps are compared this many entries back.
constexpr size_t kSeenEntries = 1 << 18;

// An entry without checksums, which then has 0, is not compared.
bool Agrees(const EntryChecksums& seen, uint32_t checksum) {
  return seen.Has(checksum) || seen.Has(0);
}

}  // namespace

Cursor::Cursor(const Archive* archive, CursorOptions options)
    : archive_(archive),
      options_(std::move(options)),
      prefetcher_(
          std::make_unique<Prefetcher>(archive->store(), options_.prefetch)),
      position_(options_.after),
      listed_(AfterSegments(options_.timeline, position_.index)) {}

Cursor::~Cursor() = default;

StatusOr<Segment> Cursor::Next() {
  RETURN_IF_ERROR(disagreement_);
  if (names_.empty()) listed_all_ = false;
  // A listing that races with uploads can miss a segment, so list again before
  // reporting a hole.
  for (int attempt = 0;; ++attempt) {
    StatusOr<Segment> segment = ReadListed();
    if (segment.ok() && (!segment->entries.empty() || names_.empty() ||
                         position_.index >= options_.until)) {
      return segment;
    }
    const LogIndex resumes =
        segment.ok() ? std::ranges::min(names_, {}, &SegmentName::first).first
                     : LogIndex();
    Rewind();
    if (!segment.ok()) return segment;
    if (attempt > 0) return ExplainMissing(resumes - 1);
  }
}

// Returns no entries if no listed segment has the next one.
StatusOr<Segment> Cursor::ReadListed() {
  Status bad;  // of a segment with the next entry
  while (position_.index < options_.until) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> name,
                     TakeName(position_.index + 1));
    if (!name) break;
    StatusOr<Segment> segment = Fetch(*name);
    if (segment.status().code() == Code::kNotFound) continue;
    if (!segment.ok()) {
      if (!IsBadObject(segment.status())) return segment;
      const bool needed = name->last.index > position_.index && bad.ok();
      if (needed) bad = segment.status();
      if (!needed) Skip(segment.status());
      continue;
    }
    RETURN_IF_ERROR(Compare(*name, *segment, position_.index));
    KeepNew(*name, &*segment);
    if (segment->entries.empty()) continue;
    Skip(bad);
    return segment;
  }
  RETURN_IF_ERROR(bad);
  return Segment();
}

// The first listed segment that begins at or before `index`. It need not be the
// first one listed, as a long segment sorts after the short ones inside it.
StatusOr<std::optional<SegmentName>> Cursor::TakeName(LogIndex index) {
  for (;;) {
    const auto found = std::ranges::find_if(
        names_, [index](const auto& name) { return name.first <= index; });
    const size_t wanted = found == names_.end() ? kListPage : options_.prefetch;
    if (!listed_all_ && names_.size() < wanted) {
      RETURN_IF_ERROR(ListMore());
      continue;
    }
    if (found == names_.end()) return std::optional<SegmentName>();
    const std::optional<SegmentName> name = *found;
    names_.erase(found);
    return name;
  }
}

Status Cursor::ListMore() {
  ASSIGN_OR_RETURN(const std::vector<ObjectInfo> page,
                   archive_->store()->List(SegmentFolder(options_.timeline),
                                           listed_, kListPage));
  listed_all_ = page.size() < kListPage;
  for (const ObjectInfo& object : page) {
    std::optional<SegmentName> name = SegmentName::Parse(object.name);
    // A foreign name may sort after segments that are yet to be written.
    if (name || !listed_all_) listed_ = object.name;
    if (!name) continue;
    name->bytes = object.bytes;
    names_.push_back(*name);
  }
  return Status::Ok();
}

StatusOr<Segment> Cursor::Fetch(const SegmentName& name) {
  for (const SegmentName& later : names_) {
    if (later.first > options_.until ||
        !prefetcher_->Want({later.ToString(), later.bytes})) {
      break;
    }
  }
  ASSIGN_OR_RETURN(std::string stored, prefetcher_->Take(name.ToString()));
  return archive_->UnpackSegment(name, std::move(stored));
}

const Cursor::Seen* Cursor::FindSeen(LogIndex index) const {
  if (index > position_.index || position_.index - index >= seen_.size()) {
    return nullptr;
  }
  return &seen_[seen_.size() - 1 - (position_.index - index)];
}

Status Cursor::Compare(const SegmentName& name, const Segment& segment,
                       LogIndex until) {
  const Seen* const before = FindSeen(name.first - 1);
  if (before != nullptr && segment.previous != 0 &&
      !Agrees(before->checksums, segment.previous)) {
    return Disagree(name, name.first);
  }
  for (const ArchivedEntry& archived : segment.entries) {
    if (archived.entry.index > until) break;
    const Seen* const seen = FindSeen(archived.entry.index);
    if (seen == nullptr) continue;
    const bool both_known =
        seen->revision != Revision() && archived.revision != Revision();
    if (!Agrees(seen->checksums, EntryChecksum(archived.entry)) ||
        (both_known && seen->revision != archived.revision)) {
      return Disagree(name, archived.entry.index);
    }
  }
  return Status::Ok();
}

Status Cursor::Disagree(const SegmentName& name, LogIndex index) {
  const Seen* const before = FindSeen(index - 1);
  if (before != nullptr) {
    position_ = {index - 1, before->revision, before->time};
  } else {
    position_ = options_.after;
  }
  disagreement_ = DataLossError(Format(
      "{} is foreign: at entry {} it disagrees with the segments up to {}; two "
      "copies of one data directory may have archived concurrently",
      archive_->UrlOf(name.ToString()), index, archive_->UrlOf(source_)));
  return disagreement_;
}

void Cursor::KeepNew(const SegmentName& name, Segment* segment) {
  std::erase_if(segment->entries, [this](const ArchivedEntry& archived) {
    return archived.entry.index <= position_.index ||
           archived.entry.index > options_.until;
  });
  if (segment->entries.empty()) return;
  for (const ArchivedEntry& archived : segment->entries) {
    // Releases up to 1.4.0 archived a password where later ones have its hash.
    seen_.push_back({MayHavePassword(archived.entry.type, archived.entry.data)
                         ? EntryChecksums()
                         : EntryChecksums(archived.entry),
                     archived.revision, archived.time});
    if (seen_.size() > kSeenEntries) seen_.pop_front();
  }
  position_ = segment->entries.back().position();
  source_ = name.ToString();
}

void Cursor::Skip(const Status& bad) const {
  if (!bad.ok() && options_.on_skipped != nullptr) options_.on_skipped(bad);
}

void Cursor::Rewind() {
  prefetcher_->Clear();
  names_.clear();
  listed_ = AfterSegments(options_.timeline, position_.index);
  listed_all_ = false;
}

Status Cursor::ExplainMissing(LogIndex last) const {
  const TimelineId id = options_.timeline;
  const LogIndex next = position_.index + 1;
  ASSIGN_OR_RETURN(const LogIndex expired, archive_->ExpiredBefore(id));
  if (next < expired) {
    return OutOfRangeError(Format("entry {} of {} has expired", next,
                                  archive_->UrlOf(TimelineFolder(id))));
  }
  ASSIGN_OR_RETURN(const std::vector<GapName> gaps, archive_->ListGaps(id));
  return ExplainHole(*archive_, id, gaps, next, last);
}

Status Cursor::CheckEnd() {
  ASSIGN_OR_RETURN(const TimelineInfo timeline,
                   ReadTimeline(*archive_, options_.timeline));
  if (timeline.last_segment &&
      timeline.last_segment->last.index > position_.index) {
    return Status::Ok();  // Next finds it
  }
  if (timeline.End().index <= position_.index) {
    const bool has_all = !timeline.head.ok() || !timeline.head->segment ||
                         timeline.head->segment->last.index <= position_.index;
    return has_all ? timeline.CheckNoGapAfter(*archive_, position_.index)
                   : timeline.CheckEnd(*archive_);
  }
  // The segments up to that base may still be in flight, or never come.
  return OutOfRangeError(
      Format("{} is ahead of the last segment",
             archive_->UrlOf(timeline.bases.back().ToString())));
}

Status Cursor::CheckOverlaps(LogIndex index) {
  RETURN_IF_ERROR(disagreement_);
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<SegmentName> name, TakeName(index));
    if (!name) return Status::Ok();
    const StatusOr<Segment> segment = Fetch(*name);
    if (segment.ok()) {
      RETURN_IF_ERROR(Compare(*name, *segment, index));
    } else if (IsBadObject(segment.status())) {
      Skip(segment.status());
    } else {
      return segment.status();
    }
  }
}

}  // namespace strata::archive
