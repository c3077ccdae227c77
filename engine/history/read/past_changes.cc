#include "engine/history/read/past_changes.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "engine/errors.h"
#include "engine/history/keep_requests.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/skips.h"
#include "engine/key_value.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {
namespace {

constexpr int64_t kWindowGrowth = 4;
// The most changes of one scan. The limit is lower with previous values, which
// may be large however small the changes are.
constexpr uint64_t kScanChangesMax = 1000;
constexpr uint64_t kScanChangesWithPrevMax = 16;
constexpr int64_t kSkippedRevisionsMax = 32 << 10;
constexpr int64_t kIndexRevisionsMin = 4096;
constexpr size_t kWriterChangesMax = 64;
// A reverse read lists the changes of one window of revisions at a time. The
// window grows until it has about this many changes, or a quarter of those read
// so far if that is more. A short page then lists few changes that it does not
// need.
constexpr int64_t kWindowChangesMin = 16;
constexpr int64_t kWindowsPerRead = 4;

// REQUIRES: `reader` can read the revision before a delete
Status AddDeadline(const PinnedReader& reader, PastChange* change) {
  if (!reader.has_deadlines()) return Status::Ok();
  const Revision at = change->kv.mod_revision - (change->is_delete ? 1 : 0);
  ASSIGN_OR_RETURN(
      change->deadline,
      reader.ReadDeadline(change->kv.key, std::max(at, reader.compacted())));
  return Status::Ok();
}

Status CheckHistoryAt(PastReader* past, std::string_view key, Revision at) {
  const KeptState& kept = past->kept();
  if (at >= kept.compacted() && at <= kept.revision()) return Status::Ok();
  // Where versions have been lost, the key's state at `at` is unknown, but
  // History still lists the versions that remain.
  if ((at < kept.progress().ReadersGap().revision ||
       past->FindLoss(KeyBounds::OfKey(key), at, at) != nullptr) &&
      at >= kept.policy().FloorOf(key, kept.compacted()))
    return Status::Ok();
  Status known = past->Find(key, at).status();
  if (known.reason() != Reason::kCompacted) return known;
  // The revision just before the oldest version gives an empty page, and no
  // error.
  const auto oldest = past->Find(key, at + 1);
  return oldest.ok() && oldest->has_value() ? Status::Ok() : known;
}

}  // namespace

StatusOr<Revision> ReadKeyHistory(const Store& store, std::string_view key,
                                  Revision at, size_t max,
                                  const TakeChange& take) {
  const std::shared_ptr<PinnedReader> reader = store.Pin();
  PastReader past(*reader);
  if (at <= Revision()) at = past.kept().revision();
  RETURN_IF_ERROR(CheckHistoryAt(&past, key, at));
  Revision rest;
  RETURN_IF_ERROR(past.ForEachChange(
      key, EndOf(at), [&](ChangeId id, const PastChange& change) {
        // A revision may change a key several times, and only the last change
        // is listed.
        if (id.main > at) return true;
        if (max-- == 0 || !take(change)) {
          rest = at;
          return false;
        }
        at = id.main - 1;
        return true;
      }));
  return rest;
}

PastChanges::PastChanges(const KeyRange& range, ChangeSelection selection,
                         ChangePosition start, MayHold may_hold)
    : keys_(KeyBounds::Of(range)),
      selection_(std::move(selection)),
      may_hold_(std::move(may_hold)),
      start_(start),
      position_(start),
      recent_(std::array{range}) {
  if (start.sequence == 0) to_skip_ = std::exchange(position_.taken, 0);
}

Revision PastChanges::Floor(const PastReader& past) const {
  std::vector<Revision> floors;
  if (position_.after < past.kept().compacted()) {
    for (const KeyBounds& part : past.kept().policy().Split(keys_))
      floors.push_back(past.FloorOf(part.begin));
  }
  if (const auto* loss = past.FindLoss(keys_, position_.after, position_.until);
      loss != nullptr && !selection_.skip_gaps)
    floors.push_back(loss->until.revision);
  if (floors.empty()) return position_.after;
  return std::clamp(selection_.skip_gaps ? std::ranges::min(floors)
                                         : std::ranges::max(floors),
                    position_.after, position_.until);
}

void PastChanges::MoveTo(Revision revision) {
  if (revision != position_.next()) to_skip_ = 0;
  position_.MoveTo(revision);
}

Status PastChanges::ReadSome(const Store& store, const TakeChange& take) {
  const std::shared_ptr<PinnedReader> pinned = store.Pin();
  PastReader past(*pinned);
  const bool reverse = position_.reverse;
  if (reverse && position_.done()) return Status::Ok();
  if (!selection_.skip_gaps && !reverse && position_.after == start_.after)
    RETURN_IF_ERROR(CheckNotSkipped(store, start_.after));
  if (!selection_.skip_gaps)
    RETURN_IF_ERROR(
        past.CheckFloors(keys_, position_.next() - 1, position_.until));
  const Revision floor = keys_.empty() ? position_.until : Floor(past);
  if (!reverse) {
    MoveTo(floor + 1);
  } else if (floor == position_.until) {
    MoveTo(position_.after);
  }
  if (position_.done()) return Status::Ok();

  if (listed_until_ == Revision() && reverse)
    listed_after_ = listed_until_ = position_.until - window_;
  listed_after_ = std::max(listed_after_, floor);
  listed_until_ = std::max(listed_until_, floor);
  if (reverse ? listed_until_ < position_.until : listed_.empty()) {
    if (listed_until_ < past.kept().compacted()) {
      RETURN_IF_ERROR(ListKept(&past));
    } else if (Status read = ScanRecent(store, *pinned, take); !read.ok()) {
      // After a concurrent compaction, the next call finds out what is kept.
      if (read.reason() != Reason::kCompacted ||
          listed_until_ >= store.compact_revision())
        return read;
      return Status::Ok();
    }
    if (reverse && listed_until_ < position_.until) return Status::Ok();
  }
  return ReadListed(&past, floor, take);
}

bool PastChanges::Offer(ChangeId id, PastChange* change,
                        const TakeChange& take) {
  MoveTo(id.main);
  if (change != nullptr && change->kv.key != kPurgeKey) {
    change->sequence = id.sub + 1;
    if (selection_.keys_only) change->kv.value = {};
    if (selection_.keys_only && change->prev) change->prev->value = {};
    if (to_skip_ > 0) {
      --to_skip_;
    } else if (!take(*change)) {
      return false;
    }
    ++position_.taken;
    ++found_in_window_;
  }
  position_.sequence = id.sub + 1;
  return true;
}

// --- finding changes ---

Status PastChanges::ListKept(PastReader* past) {
  if (!kept_ || kept_->until() != listed_until_)
    kept_.emplace(keys_, listed_until_,
                  keep::WriterHash::Of(selection_.by, selection_.user),
                  selection_.deleted);
  RETURN_IF_ERROR(
      kept_->ListMore(past, std::min(position_.until, past->kept().compacted()),
                      std::bind_front(&PastChanges::List, this)));
  listed_until_ = kept_->until();
  return Status::Ok();
}

// A forward read offers the changes as it scans them, which needs no lookup in
// the index. A large revision with previous values is listed instead, because
// reading those values takes several calls.
Status PastChanges::ScanRecent(const Store& store, const PinnedReader& pinned,
                               const TakeChange& take) {
  // ListWriter searches the revisions' stamps for the selected author or user.
  // For a few keys, the key index is quicker. So a long read by writer begins
  // with one short scan, which lets `recent_` choose the index.
  const bool by_writer =
      selection_.names_writer() && !recent_.narrowed() && !strays_;
  if (by_writer && (position_.until - listed_until_ < kIndexRevisionsMin ||
                    std::exchange(tried_index_, true)))
    return ListWriter(store, pinned);
  const bool is_short = selection_.prev_kv && !position_.reverse;
  const ChangeRequest scan = {
      .from = listed_until_ + 1,
      .end = position_.until + 1,
      .max_changes =
          is_short || by_writer ? kScanChangesWithPrevMax : kScanChangesMax,
      .unstamped = position_.reverse && !selection_.names_writer()};
  ASSIGN_OR_RETURN(const ChangeList list, recent_.Read(store, scan));
  // The store accepts a scan from the compacted revision, but that revision's
  // deletes may be gone.
  if (listed_until_ < store.compact_revision()) return errors::Compacted();
  const bool lists =
      position_.reverse || (is_short && list.changes.size() > kScanChangesMax);
  bool found = strays_ = false;
  for (const Change& stored : list.changes) {
    const Revision revision = stored.id.main;
    if (position_.HasPassed(revision, stored.id.sub + 1) ||
        !selection_.Admits(stored.tombstone, stored.stamp))
      continue;
    std::string_view key;
    if (!DecodeKey(stored.kv, &key)) {
      ASSIGN_OR_RETURN(const KeyValue unusual, DecodeKeyValue(stored.kv));
      key = unusual.key;
    }
    const bool selected = keys_.Contains(key);
    found = found || selected;
    strays_ = !found;
    if (!selected || !AdmitsKey(key)) continue;
    if (lists) {
      List(stored.id, key);
      continue;
    }
    PastChange change = {.is_delete = stored.tombstone, .stamp = stored.stamp};
    ASSIGN_OR_RETURN(change.kv, DecodeKeyValue(stored.kv));
    change.kv.mod_revision = revision;
    MoveTo(revision);
    listed_until_ = revision - 1;
    std::optional<std::string> before;
    if (selection_.prev_kv && change.kv.version != 1) {
      ASSIGN_OR_RETURN(
          before, store.ReadBefore(change.kv.key, revision, /*held=*/false));
    }
    if (before.has_value()) {
      ASSIGN_OR_RETURN(change.prev, DecodeKeyValue(*before));
    }
    RETURN_IF_ERROR(AddDeadline(pinned, &change));
    if (!Offer(stored.id, &change, take)) return Status::Ok();
  }
  listed_until_ = list.next - 1;
  return Status::Ok();
}

// The stamps show the writer's revisions, so only those are read.
Status PastChanges::ListWriter(const Store& store, const PinnedReader& pinned) {
  StampReader stamps(*pinned.keyspace(), &pinned.keyspace()->history_blocks);
  const Revision end =
      std::min(position_.until, listed_until_ + kSkippedRevisionsMax) + 1;
  size_t read = 0, selected = 0;
  while (listed_until_ + 1 < end && read < kWriterChangesMax) {
    const auto next = stamps.FindWriter(selection_, listed_until_ + 1, end);
    pinned.keyspace()->damage->ReportBackend(next.status());
    RETURN_IF_ERROR(next.status());
    ChangeList list = {.changes = {}, .next = end, .pin = nullptr};
    const auto selects = [&](const Change& change) {
      ++read;
      std::string_view key;
      return DecodeKey(change.kv, &key) && keys_.Contains(key);
    };
    if (*next < end) {
      ASSIGN_OR_RETURN(list, store.ReadChanges({.from = *next,
                                                .end = *next + 1,
                                                .unstamped = true,
                                                .wanted = selects}));
    }
    if (listed_until_ < store.compact_revision()) return errors::Compacted();
    for (const Change& change : list.changes) {
      std::string_view key;
      if (DecodeKey(change.kv, &key) &&
          (change.tombstone || !selection_.deleted))
        List(change.id, key);
    }
    selected += list.changes.size();
    listed_until_ = list.next - 1;
  }
  strays_ = selected == 0 && read >= kWriterChangesMax;
  return Status::Ok();
}

void PastChanges::List(ChangeId id, std::string_view key) {
  if (position_.HasPassed(id.main, id.sub + 1) || !AdmitsKey(key)) return;
  if (truncated_ && !position_.reverse) return;
  listed_.push_back({id, std::string(key)});
  listed_bytes_ += sizeof(Listed) + key.size();
  while (listed_bytes_ > list_bytes_max_ && listed_.size() > 1) {
    // If one revision does not fit, each of its parts needs a scan of the whole
    // revision. So the list first tries to get more memory.
    if (listed_.front().id.main == id.main && may_hold_ != nullptr) {
      if (may_hold_(2 * list_bytes_max_)) {
        list_bytes_max_ *= 2;
        continue;
      }
      may_hold_ = nullptr;
    }
    Unlist(/*newest=*/!position_.reverse);
    truncated_ = true;
  }
}

void PastChanges::Unlist(bool newest) {
  listed_bytes_ -=
      sizeof(Listed) + (newest ? listed_.back() : listed_.front()).key.size();
  newest ? listed_.pop_back() : listed_.pop_front();
}

// --- reading the list ---

Status PastChanges::ReadListed(PastReader* past, Revision floor,
                               const TakeChange& take) {
  const bool reverse = position_.reverse;
  size_t bytes = 0;
  const TakeChange count = [&](const PastChange& change) {
    bytes +=
        change.kv.value.size() + (change.prev ? change.prev->value.size() : 0);
    return take(change);
  };
  for (; !listed_.empty(); Unlist(/*newest=*/reverse)) {
    if (past->SliceIsOver() || bytes > ChangeRequest().max_bytes)
      return Status::Ok();
    const Listed& listed = reverse ? listed_.back() : listed_.front();
    // The change may have been discarded since it was listed, which has raised
    // `floor`.
    if (listed.id.main <= floor) continue;
    ASSIGN_OR_RETURN(const bool passed, OfferListed(past, listed, count));
    if (!passed) return Status::Ok();
  }
  if (std::exchange(truncated_, false)) {
    window_ = listed_until_ - position_.until + 1;
  } else if (reverse) {
    MoveTo(listed_after_);
    const int64_t found = std::exchange(found_in_window_, 0);
    found_ += found;
    const int64_t wanted =
        std::max(kWindowChangesMin, found_ / kWindowsPerRead);
    window_ = std::min(window_, INT64_MAX / kWindowGrowth) *
              std::clamp<int64_t>(wanted / (found + 1), 1, kWindowGrowth);
  } else {
    MoveTo(listed_until_ + 1);
  }
  listed_until_ = Revision();
  return Status::Ok();
}

// A change that was purged since the listing is not found, and so skipped.
StatusOr<bool> PastChanges::OfferListed(PastReader* past, const Listed& listed,
                                        const TakeChange& take) {
  std::optional<PastChange> change;  // valid until the next read of `past`
  const auto find = [&]() -> Status {
    ASSIGN_OR_RETURN(change, past->FindChange(listed.key, listed.id));
    if (change && !selection_.Admits(change->is_delete, change->stamp))
      change.reset();
    return Status::Ok();
  };
  if (listed.id.main <= past->FloorOf(listed.key))
    return Offer(listed.id, nullptr, take);
  // A change that is only skipped to reach the starting position need not be
  // read.
  if (to_skip_ > 0 && listed.id.main == start_.next() &&
      !selection_.filters() &&
      past->kept().PendingPurge(listed.key) == Revision())
    return Offer(listed.id, &change.emplace(), take);
  RETURN_IF_ERROR(find());
  std::string before;
  if (change && selection_.prev_kv && change->kv.version != 1) {
    const auto found = past->Find(listed.key, listed.id.main - 1);
    if (found.status().reason() != Reason::kCompacted)
      RETURN_IF_ERROR(found.status());
    if (found.ok() && found->has_value()) before = EncodeKeyValue((*found)->kv);
    RETURN_IF_ERROR(find());
    // Reading the previous value invalidated `change`, which is why it was
    // found again.
    if (change && !before.empty()) change->prev = *DecodeKeyValue(before);
  }
  // Finding out whether this is the last change of its revision costs a lookup.
  // It cannot be the last if a later change of the same revision is listed, or
  // has just been read.
  const bool continues = !position_.reverse && listed_.size() > 1 &&
                         listed_[1].id.main == listed.id.main;
  const bool follows = position_.reverse && position_.sequence != 0 &&
                       position_.next() == listed.id.main;
  if (change && selection_.prev_kv && !continues && !follows) {
    ASSIGN_OR_RETURN(change->ends_revision, past->EndsRevision(listed.id));
  }
  return Offer(listed.id, change ? &*change : nullptr, take);
}

}  // namespace strata::engine
