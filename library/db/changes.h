#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/errors.h"
#include "engine/history/change_selection.h"
#include "engine/key_bounds.h"
#include "strata/changes.h"
#include "strata/sources.h"

namespace strata::api {

// The revisions in (after, until].
struct RevisionSpan {
  // Applies the defaults of `options` and refuses future revisions.
  static StatusOr<RevisionSpan> Of(const ChangesOptions& options,
                                   Revision current);
  bool empty() const { return after >= until; }

  Revision after{};
  Revision until{};
};

// ChangesOptions as a value, with its token applied.
struct ChangeQuery {
  static StatusOr<ChangeQuery> Of(const ChangesOptions& options);

  KeyBounds keys = {};
  engine::ChangeSelection selection = {};
  engine::ChangePosition position = {};
  int64_t limit = INT64_MAX;
  // The token's key_hash. If it has one, the position and the limit include the
  // last change of the previous page.
  uint32_t repeated_hash = 0;
  // Whether a purge of unread changes fails the read; see library/db/keep.h.
  bool fenced = false;
  // A read from the first revision has never seen the keys of earlier purges,
  // and so may pass them. This is Db::PurgedRevision when it began, and 0 for
  // any other read. It is unset until the store has been asked.
  std::optional<Revision> purged_before = std::nullopt;
};

// The base of every store's source. It applies the limit, and supplies the
// token and the gaps.
class SelectedChanges : public ChangeSource {
 public:
  // The position must be resolved before the first Read.
  explicit SelectedChanges(ChangeQuery query)
      : rest_(std::move(query)),
        repeated_hash_(std::exchange(rest_.repeated_hash, 0)) {}

  StatusOr<std::vector<WatchedChange>> Read() final;
  std::string NextPageToken() final;
  std::vector<HistoryGap> TakeGaps() final { return std::move(gaps_); }

  // What follows the changes that Read has returned.
  const ChangeQuery& rest() const { return rest_; }

 protected:
  // As Read, but it may exceed the limit.
  virtual StatusOr<std::vector<WatchedChange>> ReadSelected() = 0;
  virtual StatusOr<std::vector<HistoryGap>> Gaps(const GapOptions& options) = 0;
  // As Db::PurgedRevision, no older than the last page; 0 if it is unknown.
  virtual StatusOr<Revision> PurgedRevision() { return Revision(); }
  Status Resolve(Revision current) { return rest_.position.Resolve(current); }
  // A subclass that fetches a page before the first Read calls this first.
  Status NoteEarlierPurges();

 private:
  StatusOr<std::vector<WatchedChange>> ReadAfterToken();
  StatusOr<std::vector<WatchedChange>> ReadAndAdvance();

  ChangeQuery rest_;
  uint32_t repeated_hash_;
  Revision after_;  // of the first position
  Revision until_;
  std::vector<HistoryGap> gaps_;
};

ChangeIterator Iterate(StatusOr<std::unique_ptr<SelectedChanges>> source);

// Repeats a read of the current revision if a compaction overtakes it.
template <typename Read>
auto RetryIfOvertaken(const Read& read) {
  constexpr int kAttemptsMax = 8;
  auto result = read();
  for (int i = 1;
       i < kAttemptsMax && result.status().reason() == Reason::kCompacted;
       ++i) {
    result = read();
  }
  return result;
}

}  // namespace strata::api
