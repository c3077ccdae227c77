#include "api/changes.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/key_bounds.h"
#include "api/reads.h"
#include "engine/errors.h"
#include "strata/db.h"
#include "strata/sources.h"

// ChangeIterator, and Db's default Changes and History, which use a watch.
namespace strata {
namespace {

// The changes exist, so a watch that is silent for this long has no server.
constexpr Duration kReplayTimeout = std::chrono::seconds(30);
// History starts again if a compaction overtakes it.
constexpr int kHistoryAttemptsMax = 8;

// Replays a watch that is known to have an event at revision `last`.
class WatchReplay : public ChangeSource {
 public:
  WatchReplay(std::unique_ptr<WatchReader> reader, api::KeyBounds keys,
              Revision last, bool prev_kv)
      : reader_(std::move(reader)),
        keys_(std::move(keys)),
        last_(last),
        prev_kv_(prev_kv) {}

  StatusOr<std::vector<WatchedChange>> Read() override {
    std::vector<WatchedChange> changes;
    while (changes.empty() && seen_ < last_) {
      ASSIGN_OR_RETURN(std::optional<WatchedChanges> next,
                       reader_->Next(kReplayTimeout));
      if (!next.has_value()) {
        return UnavailableError("timed out waiting for past changes");
      }
      for (WatchedChange& change : next->changes) {
        seen_ = change.kv->mod_revision;
        if (seen_ > last_ || !keys_.Contains(change.kv->key)) continue;
        const bool existed = change.is_delete || change.kv->version > 1;
        if (prev_kv_ && existed && !change.prev) return errors::Compacted();
        changes.push_back(std::move(change));
      }
    }
    return changes;
  }

 private:
  const std::unique_ptr<WatchReader> reader_;
  const api::KeyBounds keys_;
  const Revision last_;
  const bool prev_kv_;
  Revision seen_;
};

// A watch does not report that it has caught up, so a replay must know its last
// event. For one key that exists, that is its mod_revision. Otherwise the
// replay watches all keys, because every revision changes at least one.
StatusOr<ChangeIterator> Replay(Db* db, const ChangesOptions& options) {
  ASSIGN_OR_RETURN(const Revision current, db->CurrentRevision());
  ASSIGN_OR_RETURN(const auto span, api::RevisionSpan::Of(options, current));
  const api::KeyBounds keys = api::KeyBounds::Of(options);
  if (span.empty() || keys.empty()) return ChangeIterator(nullptr, span.until);
  RETURN_IF_ERROR(api::CheckReadable(*db, keys.begin, span.after));

  KeyRange watched = {api::kZeroKey, api::kZeroKey};
  Revision last = span.until;
  if (keys.end == api::KeyAfter(keys.begin)) {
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
  return ChangeIterator(std::make_unique<WatchReplay>(std::move(reader), keys,
                                                      last, options.prev_kv),
                        span.until);
}

StatusOr<std::vector<WatchedChange>> ReplayHistory(Db* db, std::string_view key,
                                                   Revision until,
                                                   int64_t limit) {
  ASSIGN_OR_RETURN(const Revision oldest,
                   api::FindOldestRevision(*db, key, until));
  ASSIGN_OR_RETURN(std::optional<Record> first, db->Get(key, oldest));
  std::deque<WatchedChange> history;
  if (first.has_value()) history.push_front({false, *std::move(first), {}});
  ChangeIterator changes = db->Changes({.begin = key,
                                        .end = api::KeyAfter(key),
                                        .after = oldest,
                                        .until = until});
  for (const WatchedChange& change : changes) {
    // A copy, which does not keep the changes of other keys in memory.
    history.push_front({change.is_delete, Record::Copy(*change.kv), {}});
    if (limit > 0 && std::ssize(history) > limit) history.pop_back();
  }
  RETURN_IF_ERROR(changes.status());
  return std::vector<WatchedChange>(history.begin(), history.end());
}

}  // namespace

StatusOr<api::RevisionSpan> api::RevisionSpan::Of(const ChangesOptions& options,
                                                  Revision current) {
  const RevisionSpan span{
      .after = std::max(options.after, Revision(1)),
      .until = options.until > Revision() ? options.until : current};
  if (std::max(span.after, span.until) > current) {
    return errors::FutureRevision();
  }
  if (span.after > span.until) {
    return InvalidArgumentError(
        "ChangesOptions::after must not be greater than ChangesOptions::until");
  }
  return span;
}

ChangeIterator Db::Changes(const ChangesOptions& options) {
  StatusOr<ChangeIterator> changes = Replay(this, options);
  return changes.ok() ? *std::move(changes) : ChangeIterator(changes.status());
}

StatusOr<std::vector<WatchedChange>> Db::History(
    std::string_view key, const HistoryOptions& options) {
  for (int attempt = 1;; ++attempt) {
    ASSIGN_OR_RETURN(const RangeResult now, Range({.range = {.key = key},
                                                   .revision = options.revision,
                                                   .count_only = true}));
    const Revision until =
        options.revision > Revision() ? options.revision : now.revision;
    auto history = ReplayHistory(this, key, until, options.limit);
    if (history.status() != errors::Compacted() ||
        attempt == kHistoryAttemptsMax) {
      return history;
    }
  }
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

void ChangeIterator::Load() {
  page_.clear();
  at_ = 0;
  if (source_ == nullptr) return;
  StatusOr<std::vector<WatchedChange>> next = source_->Read();
  status_ = next.status();
  if (next.ok()) page_ = *std::move(next);
  if (page_.empty()) source_ = nullptr;
}

}  // namespace strata
