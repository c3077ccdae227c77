#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "extras/archive/restore/purges.h"
#include "library/archived/replays.h"
#include "strata/db.h"

namespace strata::archived {

// One point of an archive, with the history of its base and all changes since,
// but without what was purged later. As in a live store, a purged key that was
// deleted seems never to have existed, and one that has stayed is a gap before
// its value. If it is unknown which have stayed, all keys of the purge are a
// gap.
//
// Shared with its views and iterators. Used by one thread.
class PastStore : public std::enable_shared_from_this<PastStore> {
 public:
  // `replays` and `finder` outlive the result.
  static StatusOr<std::shared_ptr<const PastStore>> Open(
      const Replays& replays, archive::PurgeFinder* finder,
      const archive::RestorePlan& plan);

  archive::Position position() const { return scratch_->position(); }
  // The oldest revision from which the keys without a rule have every one. A
  // jump keeps the earlier history, but lacks the revisions that it skips.
  Revision floor() const;

  // As the calls of Db, with explicit revisions.
  StatusOr<Revision> RevisionAt(Timestamp time) const;
  StatusOr<ReadView> NewView(Revision revision) const;
  StatusOr<std::vector<HistoryGap>> Gaps(const KeyBounds& keys,
                                         Revision revision,
                                         Revision until) const;
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) const;
  // Only as api::PlainChanges.
  StatusOr<std::unique_ptr<ChangeSource>> Changes(
      const ChangesOptions& options) const;

 private:
  class View;
  class UnpurgedChanges;

  PastStore(const Replays* replays, archive::PurgeFinder* finder)
      : replays_(*replays), finder_(*finder) {}
  Status LoadPurges(const KeyBounds& keys) const;
  const engine::Store& store() const { return scratch_->store(); }
  const archive::ArchivedPurge* LastPurgeOf(std::string_view key) const;
  // These two require that the purges of the keys are loaded.
  const engine::keep::Floor* Survivor(const archive::ArchivedPurge& purge,
                                      std::string_view key) const;
  void RemovePurged(std::vector<WatchedChange>* changes) const;
  // In no order. They may overlap.
  StatusOr<std::vector<HistoryGap>> PurgeGaps(const KeyBounds& keys,
                                              Revision revision) const;

  const Replays& replays_;
  archive::PurgeFinder& finder_;
  std::unique_ptr<archive::ScratchStore> scratch_;
  archive::LaterPurges purges_;
  Revision skipped_to_;
};

}  // namespace strata::archived
