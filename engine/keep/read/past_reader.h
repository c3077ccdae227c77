#ifndef STRATA_ENGINE_KEEP_READ_PAST_READER_H_
#define STRATA_ENGINE_KEEP_READ_PAST_READER_H_

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keep/journal_reader.h"
#include "engine/keep/read/past_changes.h"
#include "engine/keep/read/recent_rows.h"
#include "engine/keep/version_reader.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {

// Reads single keys at any revision that is recent or kept. It sees one moment
// of the store, and holds what a KeptState holds, so a long read makes a new
// one for each step. Used by one thread; `pinned` outlives it.
//
// What is unknown is Reason::kCompacted, and never looks absent.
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
  // OK if `at` is not in the future, and no key's floor is above it. Find
  // reports the purged keys. No loss may hide them from `at` up to `until`.
  Status CheckFloors(const KeyBounds& keys, Revision at,
                     Revision until = {}) const;
  // The last loss that hides any of them in that span, or null.
  const keep::Loss* FindLoss(const KeyBounds& keys, Revision at,
                             Revision until) const;
  // As Db::Gaps.
  StatusOr<std::vector<HistoryGap>> Gaps(const KeyBounds& keys, Revision at,
                                         size_t max, Revision until = {});

  // The record at a revision, without its stamp. Valid until the next call. The
  // record that a key has at its floor is known for all of its lifetime.
  StatusOr<std::optional<PastChange>> Find(std::string_view key, Revision at);
  // The same, if a walk has shown that the key's only kept version then is
  // `listed`, which may be null. REQUIRES: CheckFloors has passed
  StatusOr<std::optional<PastChange>> FindListed(std::string_view key,
                                                 Revision at,
                                                 const keep::Version* listed);
  // One change after the key's floor, unless it is purged or lost. Likewise.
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
  // Adds the keys that may have existed at `at`. Without `walks`, it lacks
  // those that a kept change has deleted.
  Status ListAt(Revision at, bool walks, keep::KeyPage* page);
  // A key from which on the index has `count` of `keys` and, with `walks`, the
  // kept versions have few blocks; or else their beginning.
  StatusOr<std::string> KeyFromEnd(Revision at, KeyBounds keys, size_t count,
                                   bool walks);
  // As JournalReader::Scan, also for recent changes, which only the filter's
  // keys select. Changes that are not kept may be missing.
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
  ChangeId unsaved_end_;  // what EndsRevision has read last
  size_t work_ = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEEP_READ_PAST_READER_H_
