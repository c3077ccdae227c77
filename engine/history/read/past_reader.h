#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/history/journal_reader.h"
#include "engine/history/read/past_changes.h"
#include "engine/history/read/recent_rows.h"
#include "engine/history/version_reader.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {

// Reads single keys at any revision that is recent or kept. It sees one moment
// of the store, and delays compactions as a KeptState does, so a long read
// creates a new reader for each step. Used by one thread; `pinned` outlives it.
//
// A read of an unknown state fails with Reason::kCompacted. It never reports
// such a key as absent.
class PastReader {
 public:
  explicit PastReader(const PinnedReader& pinned)
      : keyspace_(*pinned.keyspace()),
        kept_(keyspace_),
        rows_(&keyspace_, pinned.deadlines(), &kept_,
              &keyspace_.history_blocks),
        marks_(kept_.NewCursor()),
        journal_(kept_.NewJournalReader()) {}

  const KeptState& kept() const { return kept_; }

  // Every change of `key` after this revision is known, purged or in a loss.
  Revision FloorOf(std::string_view key) const;
  // Returns OK if `keys` can be read from `at` up to `until`: `at` is neither
  // in the future nor before any key's oldest readable revision, and no
  // versions of those keys are lost in that span. It does not check for purged
  // keys, which Find reports.
  Status CheckFloors(const KeyBounds& keys, Revision at,
                     Revision until = {}) const;
  // Returns the latest record of lost versions that makes any of `keys` unknown
  // between `at` and `until`, or null.
  const keep::Loss* FindLoss(const KeyBounds& keys, Revision at,
                             Revision until) const;
  // As Db::Gaps.
  StatusOr<std::vector<HistoryGap>> Gaps(const KeyBounds& keys, Revision at,
                                         size_t max, Revision until = {});

  // Returns the record of `key` at a revision, without its time and writer. The
  // result is valid until the next call. The record that a key has at
  // FloorOf(key) can be read for all of its lifetime, even at earlier
  // revisions.
  StatusOr<std::optional<PastChange>> Find(std::string_view key, Revision at);
  // Like Find, but without a search of the kept versions, because the caller
  // has listed those at `at` already. `listed` is the version that it found for
  // `key`, or null if it found none.
  // REQUIRES: CheckFloors has passed
  StatusOr<std::optional<PastChange>> FindListed(std::string_view key,
                                                 Revision at,
                                                 const keep::Version* listed);
  // Returns the change `id` of `key`, which must be after FloorOf(key), or
  // nothing if that change is purged or lost. The result is valid until the
  // next call.
  StatusOr<std::optional<PastChange>> FindChange(std::string_view key,
                                                 ChangeId id);

  // Visits the changes of `key` up to `from`, the newest first, while `visit`
  // returns true. The last one is its record at its floor, if any.
  using Visit = std::function<bool(ChangeId id, const PastChange& change)>;
  Status ForEachChange(std::string_view key, ChangeId from, const Visit& visit);

  // Returns the next few keys that may have changed in (low, high], and
  // removes them from `rest`, which is empty after the last.
  StatusOr<std::set<std::string>> NextKeys(KeyBounds* rest, Revision low,
                                           Revision high);
  // Adds to `page` the keys that may have existed at `at`. If `walks` is false,
  // it does not read the blocks of kept versions, and so omits the keys whose
  // deletion has been compacted.
  Status ListAt(Revision at, bool walks, keep::KeyPage* page);
  // Chooses where a reverse read begins its next page. Returns a key so late in
  // `keys` that the index has about `count` keys from there to the end of
  // `keys`. With `walks`, that part also has only a few blocks of kept
  // versions. Returns keys.begin if the whole range is that small.
  StatusOr<std::string> KeyFromEnd(Revision at, KeyBounds keys, size_t count,
                                   bool walks);
  // Like JournalReader::Scan, but it also scans the recent changes, which the
  // journal does not have yet. It filters those only by `filter.keys`.
  // Compacted changes that no rule keeps are missing.
  StatusOr<Revision> ScanChanges(Revision after, Revision until,
                                 const keep::JournalReader::Filter& filter,
                                 const keep::JournalReader::VisitKey& visit);
  // As WatchedChange::ends_revision. It is quick for neighboring changes.
  StatusOr<bool> EndsRevision(ChangeId id);

  // A measure of the work so far, in RangeScan's units.
  size_t work() const;
  // Whether a long read should now let others run.
  bool SliceIsOver() const;

 private:
  template <typename Read>
  auto Recover(const Read& read) {
    return keyspace_.damage->Run(read);
  }
  keep::VersionReader& versions();
  HistoryGap LostGap(const keep::Loss& loss, const KeyBounds& keys) const;
  Status ListMarks(Revision at, keep::KeyPage* page);
  Status ListRecent(Revision since, keep::KeyPage* page);
  Status Refusal(const KeyBounds& keys) const;
  StatusOr<std::optional<HistoryGap>> PurgeGap(std::string_view key,
                                               Revision at);
  Status AddPurgeGaps(const KeyBounds& keys, Revision at, size_t max,
                      std::vector<HistoryGap>* gaps);
  StatusOr<std::optional<PastChange>> FindStored(std::string_view key,
                                                 Revision at, bool may_be_kept);
  StatusOr<PastChange> ReadRecent(std::string_view key, const KeyState& state,
                                  bool with_stamp);
  Status ForEachKeptChange(std::string_view key, ChangeId from, Revision floor,
                           const Visit& visit);

  const Keyspace& keyspace_;
  const KeptState kept_;
  RecentRows rows_;
  keep::RowCursor marks_;
  keep::JournalReader journal_;
  std::optional<keep::VersionReader> versions_;
  // EndsRevision caches here the ID of the last change of a revision that is
  // compacted, but not in the journal yet.
  ChangeId unsaved_end_;
  size_t work_ = 0;
};

}  // namespace strata::engine
