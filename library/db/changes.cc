#include "library/db/changes.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/shortage.h"
#include "engine/errors.h"
#include "engine/key_bounds.h"
#include "library/db/emulated_changes.h"
#include "library/db/keep.h"
#include "library/db/key_intervals.h"
#include "library/db/reads.h"
#include "strata/db.h"
#include "strata/sources.h"

// ChangeIterator, and Db's default Changes and History, which use a watch.
namespace strata {
namespace {

// While its watch is silent, a replay checks the store at this interval, and
// gives up after this many checks.
constexpr Duration kReplayCheckInterval = std::chrono::seconds(1);
constexpr int kReplayChecksMax = 60;

// In a page token, this and ChangeQuery::purged_before follow the position if
// the read has yet to pass that revision.
constexpr char kPurgeMark = '~';

// Never 0, and too short to identify a key.
uint32_t KeyHashOf(const WatchedChange& change) {
  return 1 + (crc32c::Value(change.kv->key) >> 12);
}

// Replays a watch that is known to have an event at revision `span.until`.
class WatchReplay : public ChangeSource {
 public:
  WatchReplay(api::WeakDb db, std::unique_ptr<WatchReader> reader,
              api::RevisionSpan span, const ChangesOptions& options)
      : db_(std::move(db)),
        reader_(std::move(reader)),
        keys_(KeyBounds::Of(options)),
        left_(span) {}

  StatusOr<std::vector<WatchedChange>> Read() override {
    std::vector<WatchedChange> changes;
    while (changes.empty() && !left_.empty()) {
      ASSIGN_OR_RETURN(WatchedChanges next, Next());
      for (WatchedChange& change : next.changes) {
        left_.after = change.kv->mod_revision;
        if (left_.after > left_.until) break;
        if (keys_.Contains(change.kv->key))
          changes.push_back(std::move(change));
      }
    }
    return changes;
  }

 private:
  StatusOr<WatchedChanges> Next() {
    for (int check = 0; check < kReplayChecksMax; ++check) {
      ASSIGN_OR_RETURN(std::optional<WatchedChanges> next,
                       reader_->Next(kReplayCheckInterval));
      // A watch that a compaction overtakes by exactly one revision reports no
      // error, but lacks that revision's deletes and previous values.
      ASSIGN_OR_RETURN(const Db* const db, db_.Get());
      RETURN_IF_ERROR(api::CheckReadable(*db, keys_.begin, left_.after));
      if (next.has_value()) return *std::move(next);
    }
    return UnavailableError("timed out waiting for past changes");
  }

  const api::WeakDb db_;
  const std::unique_ptr<WatchReader> reader_;
  const KeyBounds keys_;
  api::RevisionSpan left_;
};

// A watch does not report that it has caught up, so a replay must know its last
// event. For one key that exists, that is its mod_revision. Otherwise the
// replay watches all keys, because every revision changes at least one.
StatusOr<ChangeIterator> Replay(Db* db, api::WeakDb weak_db,
                                const ChangesOptions& options) {
  ASSIGN_OR_RETURN(const Revision current, db->CurrentRevision());
  ASSIGN_OR_RETURN(const auto span, api::RevisionSpan::Of(options, current));
  const KeyBounds keys = KeyBounds::Of(options);
  RETURN_IF_ERROR(api::CheckReadable(*db, keys.begin, span.after));
  if (span.empty() || keys.empty()) return ChangeIterator(nullptr, span.until);

  KeyRange watched = {kZeroKey, kZeroKey};
  Revision last = span.until;
  if (api::IsOneKey(keys)) {
    ASSIGN_OR_RETURN(const auto record, db->Get(keys.begin, span.until));
    if (record.has_value()) {
      watched = {.key = keys.begin};
      last = (*record)->mod_revision;
    }
  }
  if (last <= span.after) return ChangeIterator(nullptr, span.until);
  ASSIGN_OR_RETURN(auto reader, db->Watch({.range = watched,
                                           .start = span.after + 1,
                                           .prev_kv = options.prev_kv}));
  auto replay = std::make_unique<WatchReplay>(
      std::move(weak_db), std::move(reader),
      api::RevisionSpan{span.after, last}, options);
  return ChangeIterator(std::move(replay), span.until);
}

StatusOr<std::vector<WatchedChange>> ReplayHistory(
    Db* db, std::string_view key, const HistoryOptions& options) {
  ASSIGN_OR_RETURN(const RangeResult now,
                   db->Range({.range = {.key = key},
                              .revision = options.revision,
                              .count_only = true}));
  const Revision until =
      options.revision > Revision() ? options.revision : now.revision;
  ASSIGN_OR_RETURN(const Revision oldest,
                   api::FindOldestRevision(*db, key, until));
  ASSIGN_OR_RETURN(std::optional<Record> first, db->Get(key, oldest));
  std::deque<WatchedChange> history;
  if (first.has_value()) history.push_front({false, *std::move(first), {}});
  ChangeIterator changes = db->Changes(
      {.begin = key, .end = KeyAfter(key), .after = oldest, .until = until});
  for (const WatchedChange& change : changes) {
    // A copy, which does not keep the changes of other keys in memory.
    history.push_front({change.is_delete,
                        Record::Copy(*change.kv),
                        {},
                        change.time,
                        change.user,
                        change.deadline,
                        change.by});
    if (options.limit > 0 && std::ssize(history) > options.limit) {
      history.pop_back();
    }
  }
  RETURN_IF_ERROR(changes.status());
  return std::vector<WatchedChange>(history.begin(), history.end());
}

}  // namespace

StatusOr<api::RevisionSpan> api::RevisionSpan::Of(const ChangesOptions& options,
                                                  Revision current) {
  engine::ChangePosition span = {options.after, options.until};
  RETURN_IF_ERROR(span.Resolve(current));
  return RevisionSpan{span.after, span.until};
}

StatusOr<api::ChangeQuery> api::ChangeQuery::Of(const ChangesOptions& options) {
  if (options.limit < 0)
    return InvalidArgumentError("ChangesOptions::limit must not be negative");
  ChangeQuery query = {
      .keys = KeyBounds::Of(options),
      .selection = {.prev_kv = options.prev_kv,
                    .keys_only = options.keys_only,
                    .deleted = options.deleted,
                    .skip_gaps = options.skip_gaps,
                    .by = std::optional<std::string>(options.by),
                    .user = std::optional<std::string>(options.user),
                    .component = std::string(options.component),
                    .skip_prefixes = options.skip_prefixes},
      .position = {options.after, options.until, options.reverse},
      .limit = options.limit > 0 ? options.limit : INT64_MAX};
  RETURN_IF_ERROR(query.selection.CheckLimits());
  std::string_view token = options.page_token;
  if (const size_t mark = token.find(kPurgeMark);
      mark != std::string_view::npos && mark > 0) {
    if (const auto purged = ParseInteger<int64_t>(token.substr(mark + 1))) {
      query.purged_before = Revision(*purged);
      token = token.substr(0, mark);
    }
  }
  RETURN_IF_ERROR(query.position.ResumeAt(token));
  query.fenced = !options.skip_gaps && !options.reverse &&
                 !query.keys.empty() && !AcrossPurges::active();
  if (!query.purged_before &&
      (!token.empty() || query.position.after > Revision(1)))
    query.purged_before = Revision();
  if (query.position.key_hash != 0 && query.position.taken > 0) {
    query.repeated_hash = std::exchange(query.position.key_hash, 0);
    --query.position.taken;
    if (query.limit < INT64_MAX) ++query.limit;
  }
  return query;
}

Status api::SelectedChanges::NoteEarlierPurges() {
  if (!rest_.fenced || rest_.purged_before) return Status::Ok();
  ASSIGN_OR_RETURN(rest_.purged_before, PurgedRevision());
  return Status::Ok();
}

// Each page is checked before it is delivered. Otherwise a program that saves
// its position after each change could resume beyond the purge.
StatusOr<std::vector<WatchedChange>> api::SelectedChanges::Read() {
  if (!rest_.fenced || rest_.limit == 0 || rest_.position.done())
    return ReadAfterToken();
  RETURN_IF_ERROR(NoteEarlierPurges());
  const Revision after = rest_.position.after;
  ASSIGN_OR_RETURN(auto changes, ReadAfterToken());
  ASSIGN_OR_RETURN(const Revision purged, PurgedRevision());
  if (purged > rest_.purged_before)
    RETURN_IF_ERROR(CheckNoPurgeAfter(after, purged));
  return changes;
}

StatusOr<std::vector<WatchedChange>> api::SelectedChanges::ReadAfterToken() {
  const Revision revision = rest_.position.next();
  ASSIGN_OR_RETURN(auto changes, ReadAndAdvance());
  const uint32_t expected = std::exchange(repeated_hash_, 0);
  if (expected == 0) return changes;
  const bool in_revision =
      !changes.empty() && changes[0].kv->mod_revision == revision;
  if (in_revision && KeyHashOf(changes[0]) == expected) {
    changes.erase(changes.begin());
    if (changes.empty()) return ReadAndAdvance();
    return changes;
  }
  return Status(Code::kAborted,
                Format("a purge or a compaction has changed revision {} since "
                       "the previous page, and this server cannot tell where "
                       "that page ended; read it again without the token",
                       revision));
}

StatusOr<std::vector<WatchedChange>> api::SelectedChanges::ReadAndAdvance() {
  engine::ChangePosition& at = rest_.position;
  if (after_ == Revision()) after_ = at.after;
  until_ = std::max(until_, at.until);
  std::vector<WatchedChange> changes;
  if (rest_.limit > 0) {
    ASSIGN_OR_RETURN(changes, ReadSelected());
  }
  if (std::ssize(changes) > rest_.limit)
    changes.erase(changes.begin() + rest_.limit, changes.end());
  rest_.limit -= std::ssize(changes);
  for (const WatchedChange& change : changes) {
    at.MoveTo(change.kv->mod_revision);
    ++at.taken;
    at.sequence = change.sequence;
    at.key_hash = change.sequence == 0 ? KeyHashOf(change) : 0;
  }
  if (changes.empty() && rest_.selection.skip_gaps && !rest_.keys.empty()) {
    // Gaps only grow, so those at the end include all that the read has met.
    const bool stopped_short = at.reverse && rest_.limit == 0;
    ASSIGN_OR_RETURN(gaps_,
                     Gaps({.begin = rest_.keys.begin,
                           .end = rest_.keys.end,
                           .revision = stopped_short ? at.until - 1 : after_,
                           .until = until_}));
  }
  return changes;
}

std::string api::SelectedChanges::NextPageToken() {
  if (rest_.limit != 0) return "";
  const Revision purged = rest_.purged_before.value_or(Revision());
  if (purged <= rest_.position.after) return rest_.position.Token();
  return rest_.position.Token() + kPurgeMark + std::to_string(purged.value());
}

ChangeIterator api::Iterate(StatusOr<std::unique_ptr<SelectedChanges>> source) {
  if (!source.ok()) return ChangeIterator(source.status());
  const Revision until = (*source)->rest().position.until;
  return {*std::move(source), until};
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
ChangeIterator Db::Changes(const ChangesOptions& options) {
  const api::WeakDb weak = {this, lifetime_.token};
  const auto replay = [this, weak](const ChangesOptions& plain) {
    StatusOr<ChangeIterator> all = Replay(this, weak, plain);
    return all.ok() ? *std::move(all) : ChangeIterator(all.status());
  };
  return api::Iterate(
      api::EmulateChanges(weak, replay, api::ChangeQuery::Of(options)));
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<std::vector<WatchedChange>> Db::History(
    std::string_view key, const HistoryOptions& options) {
  auto history =
      api::RetryIfOvertaken([&] { return ReplayHistory(this, key, options); });
  return api::OrOldestVersion(std::move(history), this, key, options.revision);
}

ChangeIterator::ChangeIterator(std::unique_ptr<ChangeSource> source,
                               Revision until)
    : source_(std::move(source)), until_(until) {
  Load();
}

ChangeIterator::ChangeIterator(Status error) : status_(std::move(error)) {}
ChangeIterator::ChangeIterator(ChangeIterator&&) noexcept = default;
ChangeIterator& ChangeIterator::operator=(ChangeIterator&&) noexcept = default;
ChangeIterator::~ChangeIterator() = default;

void ChangeIterator::Next() {
  if (Valid() && ++at_ == page_.size()) Load();
}

const WatchedChange& ChangeIterator::operator*() const {
  static const WatchedChange none = {false, Record({}, nullptr), {}};
  return Valid() ? page_[at_] : none;
}

void ChangeIterator::Load() try {
  page_.clear();
  at_ = 0;
  if (source_ == nullptr) return;
  StatusOr<std::vector<WatchedChange>> next = source_->Read();
  status_ = next.status();
  if (next.ok()) page_ = *std::move(next);
  if (!page_.empty()) return;
  if (status_.ok()) {
    next_page_token_ = source_->NextPageToken();
    gaps_ = source_->TakeGaps();
  }
  source_ = nullptr;
} catch (const std::bad_alloc&) {
  status_ = OutOfMemoryError();
  source_ = nullptr;
}

}  // namespace strata
