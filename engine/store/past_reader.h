#ifndef STRATA_ENGINE_STORE_PAST_READER_H_
#define STRATA_ENGINE_STORE_PAST_READER_H_

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keep/blocks.h"
#include "engine/store/past_changes.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/recent_rows.h"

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
        rows_(&keyspace_, pinned.deadlines(), &kept_) {}

  const KeptState& kept() const { return kept_; }

  // Every change of `key` after this revision is known, or was purged.
  Revision FloorOf(std::string_view key) const;
  // OK if `at` is not in the future, and no key's floor is above it. Find
  // reports the purged keys.
  Status CheckFloors(const keep::KeySpan& keys, Revision at) const;
  // As Db::Gaps.
  StatusOr<std::vector<HistoryGap>> Gaps(const keep::KeySpan& keys, Revision at,
                                         size_t max);

  // The record at a revision, without its stamp. Valid until the next call. The
  // record that a key has at its floor is known for all of its lifetime.
  StatusOr<std::optional<PastChange>> Find(std::string_view key, Revision at);

  // Visits the changes of `key` up to `from`, the newest first, while `visit`
  // returns true. The last one is its record at its floor, if any.
  using Visit = std::function<bool(ChangeId id, const PastChange& change)>;
  Status ForEachChange(std::string_view key, ChangeId from, const Visit& visit);

  // Returns the next few keys that may ever have existed, and removes them from
  // `rest`, which is empty after the last.
  StatusOr<std::set<std::string>> NextKeys(keep::KeySpan* rest,
                                           size_t max = SIZE_MAX);
  // The same for the last keys. It may also return those of a block or two.
  StatusOr<std::set<std::string>> LastKeys(keep::KeySpan* rest, size_t max);
  // Visits the keys of some whole revisions in (after, until], and returns the
  // last of those. Keys that are not kept, or that are of other writers, may
  // be missing.
  using VisitKey = std::function<void(ChangeId id, std::string_view key)>;
  StatusOr<Revision> ScanChanges(Revision after, Revision until,
                                 const VisitKey& visit,
                                 keep::WriterHash writer = {});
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
  keep::VersionCursor& versions();
  Status Refusal(const keep::KeySpan& keys) const;
  StatusOr<std::optional<HistoryGap>> PurgeGap(std::string_view key,
                                               Revision at);
  Status AddPurgeGaps(const keep::KeySpan& keys, Revision at, size_t max,
                      std::vector<HistoryGap>* gaps);
  StatusOr<std::optional<PastChange>> FindStored(std::string_view key,
                                                 Revision at);
  StatusOr<PastChange> ReadRecent(std::string_view key, const KeyState& state,
                                  bool with_stamp);
  Status ForEachKeptChange(std::string_view key, ChangeId from, Revision floor,
                           const Visit& visit);

  const Keyspace& keyspace_;
  const KeptState kept_;
  RecentRows rows_;
  std::optional<keep::VersionCursor> versions_;
  // What EndsRevision has read last.
  keep::Block<keep::JournalEntry> journal_;
  ChangeId unsaved_end_;
  size_t work_ = 0;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_PAST_READER_H_
