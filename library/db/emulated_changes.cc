#include "library/db/emulated_changes.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "library/db/gaps.h"

namespace strata::api {
namespace {

constexpr int64_t kFirstWindowRevisions = 16;
// A window may exceed this by one revision.
constexpr size_t kWindowBytes = 32 << 20;

using NextChange = StatusOr<std::optional<WatchedChange>>;

// The keys whose changes after a revision can be read, and the later revisions
// at which the histories of the others begin.
struct KnownParts {
  static StatusOr<KnownParts> Of(const Db& db, const KeyBounds& keys,
                                 Revision after) {
    KnownParts found;
    const auto add = [&parts = found.parts](const KeyBounds& part) {
      if (parts.empty() || parts.back().end != part.begin)
        parts.push_back(part);
      parts.back().end = part.end;
      return Status::Ok();
    };
    const auto add_gap = [&](const HistoryGap& gap) {
      // Changes skips the past of a purged key by itself.
      if (gap.cause == HistoryGap::Cause::kPurged ||
          gap.oldest_revision <= after)
        return add({gap.begin, gap.end});
      found.floors.push_back(gap.oldest_revision);
      return Status::Ok();
    };
    RETURN_IF_ERROR(ForEachPart(GapsAt(db, after, Revision(INT64_MAX)), keys,
                                add, add_gap));
    return found;
  }

  std::vector<KeyBounds> parts;
  std::vector<Revision> floors;
};

// Reads a span forwards. With `skip_gaps`, it reads from each floor to the
// next, and merges the parts that are known there. Borrows its arguments.
class ForwardChanges {
 public:
  ForwardChanges(const WeakDb& db, const PlainChanges& plain,
                 const ChangeQuery& query, RevisionSpan span)
      : db_(db), plain_(plain), query_(query), rest_(span) {}

  NextChange Next() {
    if (!query_.selection.skip_gaps) return NextOfParts();
    return RetryIfOvertaken([this] { return NextUnseen(); });
  }

 private:
  // After an error, the next call begins the last revision again.
  NextChange NextUnseen() {
    for (;;) {
      NextChange next = NextOfParts();
      if (!next.ok()) {
        current_ = nullptr;
        parts_.clear();
        rest_.after = last_ - 1;
        repeated_ = {seen_.begin(), seen_.end()};
      }
      if (!next.ok() || !next->has_value()) return next;
      const KeyValue& kv = *(*next)->kv;
      if (std::exchange(last_, kv.mod_revision) != kv.mod_revision) {
        seen_.clear();
        repeated_.clear();
      }
      if (!repeated_.extract(std::string(kv.key)).empty()) continue;
      seen_.emplace_back(kv.key);
      return next;
    }
  }

  NextChange NextOfParts() {
    if (current_ != nullptr) std::exchange(current_, nullptr)->Next();
    for (;;) {
      for (ChangeIterator& part : parts_) {
        RETURN_IF_ERROR(part.status());
        if (part.Valid() &&
            (current_ == nullptr || PlaceOf(*part) < PlaceOf(**current_)))
          current_ = &part;
      }
      if (current_ != nullptr) return std::optional(**current_);
      // Even an empty span is opened once, which checks its revision.
      if (std::exchange(opened_, true) && rest_.empty())
        return std::optional<WatchedChange>();
      RETURN_IF_ERROR(Open());
    }
  }

  static std::pair<Revision, uint32_t> PlaceOf(const WatchedChange& change) {
    return {change.kv->mod_revision, change.sequence};
  }

  Status Open() {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    Revision until = rest_.until;
    const auto start = [&](const std::vector<KeyBounds>& parts) {
      parts_.clear();
      for (const KeyBounds& keys : parts) {
        parts_.push_back(plain_({.begin = keys.begin,
                                 .end = keys.end,
                                 .after = rest_.after,
                                 .until = until,
                                 .prev_kv = query_.selection.prev_kv}));
      }
    };
    start({query_.keys});
    if (query_.selection.skip_gaps &&
        parts_[0].status().reason() == Reason::kCompacted) {
      ASSIGN_OR_RETURN(KnownParts known,
                       KnownParts::Of(*db, query_.keys, rest_.after));
      for (const Revision floor : known.floors) until = std::min(until, floor);
      std::erase_if(known.parts, std::mem_fn(&KeyBounds::empty));
      start(known.parts);
    }
    rest_.after = until;
    return Status::Ok();
  }

  const WeakDb& db_;
  const PlainChanges& plain_;
  const ChangeQuery& query_;
  RevisionSpan rest_;  // after that of parts_
  bool opened_ = false;
  std::vector<ChangeIterator> parts_;
  ChangeIterator* current_ = nullptr;

  Revision last_ = rest_.after + 1;
  std::vector<std::string> seen_;  // the keys of last_ that were returned
  std::multiset<std::string>
      repeated_;  // those of them that are yet to come again
};

size_t BytesOf(const WatchedChange& change) {
  return sizeof change + 2 * change.kv->key.size() + change.kv->value.size() +
         (change.prev ? (*change.prev)->value.size() : 0) + change.user.size() +
         change.by.size();
}

// A record may keep a whole response in memory.
void Detach(bool keys_only, Record* record) {
  KeyValue kv = **record;
  if (keys_only) kv.value = {};
  *record = Record::Copy(kv);
}

// In reverse, it steps back in windows of revisions, and reverses each. A
// window grows while its changes fit into memory; otherwise its oldest
// revisions are left to the next.
class EmulatedChanges final : public SelectedChanges {
 public:
  EmulatedChanges(WeakDb db, PlainChanges plain, const ChangeQuery& query)
      : SelectedChanges(query),
        db_(std::move(db)),
        plain_(std::move(plain)),
        start_(query.position),
        unread_{start_.after, start_.until},
        forward_(db_, plain_, rest(), unread_) {}

 private:
  // One at a time, so that an error follows the changes before it.
  StatusOr<std::vector<WatchedChange>> ReadSelected() override {
    std::vector<WatchedChange> changes;
    while (changes.empty()) {
      ASSIGN_OR_RETURN(auto change,
                       start_.reverse ? Previous() : NextSelected(&forward_));
      if (!change) break;
      if (!PrecedesStart(*change)) changes.push_back(*std::move(change));
    }
    return changes;
  }

  StatusOr<std::vector<HistoryGap>> Gaps(const GapOptions& options) override {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    return db->Gaps(options);
  }

  bool PrecedesStart(const WatchedChange& change) {
    const Revision revision = change.kv->mod_revision;
    if (start_.sequence != 0 && change.sequence != 0)
      return start_.HasPassed(revision, change.sequence);
    return revision == start_.next() && skipped_++ < start_.taken;
  }

  NextChange NextSelected(ForwardChanges* changes) {
    const engine::ChangeSelection& selection = rest().selection;
    const size_t stem = engine::StemSize(rest().keys.begin, rest().keys.end);
    for (;;) {
      ASSIGN_OR_RETURN(std::optional<WatchedChange> change, changes->Next());
      if (!change) return change;
      if (!change->time && selection.names_writer())
        RETURN_IF_ERROR(CheckRecordsWriters());
      if (!selection.Admits(change->is_delete, *change) ||
          !selection.AdmitsKey(change->kv->key.substr(stem)))
        continue;
      if (selection.keys_only || start_.reverse) {
        Detach(selection.keys_only, &change->kv);
        if (change->prev) Detach(selection.keys_only, &*change->prev);
      }
      return change;
    }
  }

  // Without this, a server that knows no writers would seem to have no match.
  Status CheckRecordsWriters() {
    if (std::exchange(checked_writers_, true)) return Status::Ok();
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    const Status status = db->RevisionAt(Timestamp()).status();
    if (status.reason() != Reason::kTimesUnsupported) return Status::Ok();
    return status.WithContext("cannot select changes by user or author");
  }

  NextChange Previous() {
    while (window_.empty()) {
      if (unread_.empty()) return std::optional<WatchedChange>();
      ASSIGN_OR_RETURN(unread_.until,
                       RetryIfOvertaken([this] { return ReadWindow(); }));
    }
    std::optional change(std::move(window_.back()));
    window_.pop_back();
    return change;
  }

  // Both return the revision after which window_ has every change.
  StatusOr<Revision> ReadWindow() {
    const Revision after =
        unread_.until -
        std::min(window_revisions_, unread_.until - unread_.after);
    StatusOr<Revision> read = FillWindow(after);
    if (read.status().reason() != Reason::kCompacted) return read;
    // The error is for when the read has reached the gap.
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    ASSIGN_OR_RETURN(const KnownParts known,
                     KnownParts::Of(*db, rest().keys, after));
    if (known.floors.empty()) return read;
    const Revision floor = std::ranges::max(known.floors);
    return floor < unread_.until ? FillWindow(floor) : read;
  }

  StatusOr<Revision> FillWindow(Revision after) {
    window_.clear();
    ForwardChanges changes(db_, plain_, rest(), {after, unread_.until});
    Revision dropped = after;
    for (size_t bytes = 0;;) {
      ASSIGN_OR_RETURN(std::optional<WatchedChange> change,
                       NextSelected(&changes));
      if (!change) break;
      const Revision newest = change->kv->mod_revision;
      bytes += BytesOf(window_.emplace_back(*std::move(change)));
      for (;; window_.pop_front()) {
        const Revision oldest = window_.front().kv->mod_revision;
        if (oldest != dropped && (bytes <= kWindowBytes || oldest == newest))
          break;
        dropped = oldest;
        bytes -= BytesOf(window_.front());
      }
    }
    window_revisions_ = unread_.until - dropped;
    if (dropped == after)
      window_revisions_ = 4 * std::min(window_revisions_, INT64_MAX / 4);
    return dropped;
  }

  const WeakDb db_;
  const PlainChanges plain_;
  const engine::ChangePosition start_;
  uint64_t skipped_ = 0;
  bool checked_writers_ = false;

  RevisionSpan unread_;  // in reverse, before window_
  ForwardChanges forward_;
  std::deque<WatchedChange> window_;
  int64_t window_revisions_ = kFirstWindowRevisions;
};

}  // namespace

StatusOr<std::unique_ptr<SelectedChanges>> EmulateChanges(
    WeakDb db, PlainChanges plain, StatusOr<ChangeQuery> query) {
  RETURN_IF_ERROR(query.status());
  ASSIGN_OR_RETURN(const Db* const alive, db.Get());
  ASSIGN_OR_RETURN(const Revision current, alive->CurrentRevision());
  RETURN_IF_ERROR(query->position.Resolve(current));
  return std::make_unique<EmulatedChanges>(std::move(db), std::move(plain),
                                           *query);
}

}  // namespace strata::api
