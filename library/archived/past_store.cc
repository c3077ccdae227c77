#include "library/archived/past_store.h"

#include <algorithm>
#include <utility>

#include "engine/history/history_gap.h"
#include "engine/history/read/past_range.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/skips.h"
#include "library/db/timed_view.h"
#include "library/embedded/store_reads.h"
#include "library/embedded/views.h"

namespace strata::archived {

// Gives the purged keys a deadline in 1970, so that api::WithoutExpiredKeys
// removes them, and corrects limits and counts.
class PastStore::View final : public ViewSource {
 public:
  View(std::shared_ptr<const PastStore> past, Revision revision)
      : past_(std::move(past)), all_(&pins_, past_->store().Pin(), revision) {}

  Revision revision() const override { return all_.revision(); }

  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    ASSIGN_OR_RETURN(
        const auto gaps,
        past_->PurgeGaps(KeyBounds::Of(request.range), revision()));
    if (!gaps.empty()) return errors::NotKept(gaps.front());
    return all_.Range(request);
  }

  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    ASSIGN_OR_RETURN(Deadlines deadlines, all_.ReadDeadlines(keys));
    if (past_->purges_.list.empty()) return deadlines;
    deadlines.resize(keys.size());
    for (size_t i = 0; i < keys.size(); ++i) {
      const archive::ArchivedPurge* const purge = past_->LastPurgeOf(keys[i]);
      if (purge == nullptr) continue;
      RETURN_IF_ERROR(past_->LoadPurges(KeyBounds::OfKey(keys[i])));
      if (past_->Survivor(*purge, keys[i]) == nullptr)
        deadlines[i] = Timestamp();
    }
    return deadlines;
  }

 private:
  const std::shared_ptr<const PastStore> past_;
  embed::ViewPins pins_{std::make_shared<embed::CallGate>()};
  const embed::LocalView all_;
};

class PastStore::UnpurgedChanges final : public ChangeSource {
 public:
  UnpurgedChanges(std::shared_ptr<const PastStore> past,
                  std::unique_ptr<ChangeSource> all)
      : past_(std::move(past)), all_(std::move(all)) {}

  StatusOr<std::vector<WatchedChange>> Read() override {
    for (;;) {
      ASSIGN_OR_RETURN(std::vector<WatchedChange> changes, all_->Read());
      if (changes.empty()) return changes;
      past_->RemovePurged(&changes);
      if (!changes.empty()) return changes;
    }
  }

 private:
  const std::shared_ptr<const PastStore> past_;
  const std::unique_ptr<ChangeSource> all_;
};

StatusOr<std::shared_ptr<const PastStore>> PastStore::Open(
    const Replays& replays, archive::PurgeFinder* finder,
    const archive::RestorePlan& plan) {
  const std::shared_ptr<PastStore> past(new PastStore(&replays, finder));
  ASSIGN_OR_RETURN(past->scratch_, replays.Run(plan));
  ASSIGN_OR_RETURN(past->purges_, finder->After(plan.timeline, past->position(),
                                                past->store()));
  RETURN_IF_ERROR(past->purges_.lost);
  ASSIGN_OR_RETURN(past->skipped_to_, engine::LastSkippedTo(past->store()));
  return std::shared_ptr<const PastStore>(past);
}

Status PastStore::LoadPurges(const KeyBounds& keys) const {
  RETURN_IF_ERROR(finder_.Load(purges_, keys));
  return replays_.Poll();
}

Revision PastStore::floor() const {
  const engine::KeptState kept(*store().Pin()->keyspace());
  return std::max(kept.policy().Base(store().compact_revision()), skipped_to_);
}

StatusOr<Revision> PastStore::RevisionAt(Timestamp time) const {
  return embed::ReadRevisionAt(store(), time);
}

StatusOr<ReadView> PastStore::NewView(Revision revision) const {
  RETURN_IF_ERROR(engine::CheckViewRevision(*store().Pin(), revision));
  const ReadView view(std::make_shared<View>(shared_from_this(), revision));
  return purges_.list.empty() ? view
                              : api::WithoutExpiredKeys(view, Timestamp());
}

StatusOr<std::vector<HistoryGap>> PastStore::Gaps(const KeyBounds& keys,
                                                  Revision revision,
                                                  Revision until) const {
  ASSIGN_OR_RETURN(
      std::vector<HistoryGap> all,
      engine::PastReader(*store().Pin()).Gaps(keys, revision, kGapsMax, until));
  ASSIGN_OR_RETURN(const auto purged, PurgeGaps(keys, revision));
  all.insert(all.end(), purged.begin(), purged.end());
  std::ranges::stable_sort(all, {}, &HistoryGap::begin);
  std::vector<HistoryGap> gaps;
  for (HistoryGap& gap : all) {
    if (!gaps.empty()) {
      if (gaps.back().end.empty() || gaps.size() == kGapsMax) break;
      gap.begin = std::max(gap.begin, gaps.back().end);
    }
    if (gap.end.empty() || gap.begin < gap.end) gaps.push_back(std::move(gap));
  }
  return gaps;
}

StatusOr<std::vector<WatchedChange>> PastStore::History(
    std::string_view key, const HistoryOptions& options) const {
  RETURN_IF_ERROR(LoadPurges(KeyBounds::OfKey(key)));
  ASSIGN_OR_RETURN(auto changes, embed::ReadHistory(store(), key, options));
  RemovePurged(&changes);
  return changes;
}

StatusOr<std::unique_ptr<ChangeSource>> PastStore::Changes(
    const ChangesOptions& options) const {
  const KeyBounds keys = KeyBounds::Of(options);
  ASSIGN_OR_RETURN(auto all,
                   embed::NewStoredChanges(std::make_shared<embed::CallGate>(),
                                           &store(), options));
  RETURN_IF_ERROR(LoadPurges(keys));
  return std::unique_ptr<ChangeSource>(
      std::make_unique<UnpurgedChanges>(shared_from_this(), std::move(all)));
}

const archive::ArchivedPurge* PastStore::LastPurgeOf(
    std::string_view key) const {
  const archive::ArchivedPurge* last = nullptr;
  for (const archive::ArchivedPurge* const purge : purges_.list) {
    if (purge->keys.Contains(key)) last = purge;
  }
  return last;
}

const engine::keep::Floor* PastStore::Survivor(
    const archive::ArchivedPurge& purge, std::string_view key) const {
  if (purges_.branched || !purge.survivors) return nullptr;
  const auto found = purge.survivors->find(key);
  return found == purge.survivors->end() ? nullptr : &found->second;
}

void PastStore::RemovePurged(std::vector<WatchedChange>* changes) const {
  std::vector<WatchedChange> left;
  for (WatchedChange& change : *changes) {
    if (const archive::ArchivedPurge* const purge =
            LastPurgeOf(change.kv->key)) {
      const auto* const stayed = Survivor(*purge, change.kv->key);
      if (stayed == nullptr || stayed->revision != change.kv->mod_revision)
        continue;
      // A batch may have written the key several times. The last one stays.
      const StatusOr<engine::KeyCopy> last =
          store().CopyKey(change.kv->key, Revision());
      if (change.is_delete || !last.ok() || last->kv.value != change.kv->value)
        continue;
      change.prev.reset();
    }
    left.push_back(std::move(change));
  }
  *changes = std::move(left);
}

StatusOr<std::vector<HistoryGap>> PastStore::PurgeGaps(
    const KeyBounds& keys, Revision revision) const {
  RETURN_IF_ERROR(LoadPurges(keys));
  std::vector<HistoryGap> gaps;
  const auto add = [&gaps](const KeyBounds& span, engine::keep::Floor floor) {
    gaps.push_back(
        {.begin = span.begin,
         .end = span.end,
         .cause = HistoryGap::Cause::kPurged,
         .oldest_revision = floor.revision,
         .oldest_time = engine::Stamp{.micros = floor.micros}.time()});
  };
  for (const archive::ArchivedPurge* const purge : purges_.list) {
    const KeyBounds span = purge->keys.Within(keys);
    if (span.empty()) continue;
    if (purges_.branched || !purge->survivors) {
      add(span, {purge->position.revision, purge->position.time / 1000});
      continue;
    }
    for (auto at = purge->survivors->lower_bound(span.begin);
         at != purge->survivors->end() && span.EndsAfter(at->first); ++at) {
      if (at->second.revision > revision && LastPurgeOf(at->first) == purge)
        add(KeyBounds::OfKey(at->first), at->second);
    }
  }
  return gaps;
}

}  // namespace strata::archived
