#include "library/archived/archive_db.h"

#include <algorithm>
#include <list>
#include <utility>
#include <vector>

#include "base/format.h"
#include "library/archived/lineage.h"
#include "library/archived/past_store.h"
#include "library/db/changes.h"
#include "library/db/emulated_changes.h"
#include "strata/sources.h"

namespace strata::archived {
namespace {

constexpr size_t kCachedStores = 3;

std::string RevisionWord(Revision revision) {
  return Format("revision {}", revision);
}

// Finds the scratch store for a revision or a time.
class StretchCache {
 public:
  using Store = std::shared_ptr<const PastStore>;

  StretchCache(std::unique_ptr<Replays> replays, std::vector<Stretch> stretches)
      : replays_(std::move(replays)),
        stretches_(std::move(stretches)),
        purges_(replays_->purge_source()) {}

  Replays& replays() { return *replays_; }
  Revision newest() const { return stretches_.back().last.revision; }
  // REQUIRES: revision <= newest()
  const Stretch& StretchOf(Revision revision) const {
    return *std::ranges::find_if(stretches_, [revision](const Stretch& each) {
      return each.last.revision >= revision;
    });
  }
  const Stretch* Before(const Stretch& stretch) const {
    return &stretch == stretches_.data() ? nullptr : &stretch - 1;
  }

  StatusOr<Store> At(Revision revision);
  // Also fails if the revision is between two stretches.
  StatusOr<Store> Having(Revision revision);
  StatusOr<Revision> RevisionAt(Timestamp time);

 private:
  const std::unique_ptr<Replays> replays_;
  const std::vector<Stretch> stretches_;
  archive::PurgeFinder purges_;
  std::list<std::pair<const Stretch*, Store>> cached_;  // last used first
};

StatusOr<StretchCache::Store> StretchCache::At(Revision revision) {
  if (revision > newest()) return errors::FutureRevision();
  const Stretch& stretch = StretchOf(revision);
  for (auto at = cached_.begin(); at != cached_.end(); ++at) {
    if (at->first != &stretch || at->second->position().revision < revision)
      continue;
    cached_.splice(cached_.begin(), cached_, at);
    return at->second;
  }
  if (cached_.size() == kCachedStores) cached_.pop_back();
  archive::RestorePlan plan =
      archive::PlanBetween(*stretch.timeline, stretch.base.index, stretch.last);
  StatusOr<Store> store = PastStore::Open(*replays_, &purges_, plan);
  // The damage may come after the revision.
  if (archive::EndsTimeline(store.status()) &&
      revision > stretch.base.revision) {
    plan.target.revision = revision;
    store = PastStore::Open(*replays_, &purges_, plan);
  }
  if (store.ok()) cached_.emplace_front(&stretch, *store);
  return store;
}

StatusOr<StretchCache::Store> StretchCache::Having(Revision revision) {
  ASSIGN_OR_RETURN(Store store, At(revision));
  const Stretch* const before = Before(StretchOf(revision));
  if (before == nullptr || revision >= store->floor()) return store;
  return OutOfRangeError(Format("the archive has nothing between {} and {}",
                                archive::PositionText(before->last),
                                RevisionWord(store->floor())));
}

StatusOr<Revision> StretchCache::RevisionAt(Timestamp time) {
  const int64_t nanos = Duration(time.time_since_epoch()).count();
  const Stretch* begun = nullptr;
  for (const Stretch& stretch : stretches_) {
    if (stretch.base.time <= nanos) begun = &stretch;
  }
  if (begun == nullptr) {
    ASSIGN_OR_RETURN(const Store first, At(Revision(1)));
    return first->RevisionAt(time);
  }
  const std::string timeline = archive::TimelineText(begun->timeline->id());
  const auto plan =
      archive::PlanRestore(replays_->archive(), replays_->catalog(),
                           {.time = nanos, .timeline = timeline});
  if (plan.status().code() == Code::kFailedPrecondition)
    return plan.status().WithReason(Reason::kAmbiguousTime);
  RETURN_IF_ERROR(plan.status());
  for (const std::string& warning : plan->warnings) replays_->Warn(warning);
  Revision revision = plan->end.revision;
  if (revision == Revision()) {
    ASSIGN_OR_RETURN(const auto scratch, replays_->Run(*plan));
    revision = scratch->position().revision;
  }
  const auto has_it = [&](const Stretch& each) {
    return each.timeline == begun->timeline && each.last.revision >= revision;
  };
  if (std::ranges::any_of(stretches_, has_it)) return revision;
  return OutOfRangeError(
      Format("a restore has discarded the state at that time; to read it, pass "
             "--timeline {}",
             timeline));
}

// Reads the changes of one stretch after another.
class LineageChanges final : public ChangeSource {
 public:
  LineageChanges(StretchCache* cache, const ChangesOptions& options,
                 bool skip_gaps)
      : cache_(*cache),
        keys_(KeyBounds::Of(options)),
        prev_kv_(options.prev_kv),
        skip_gaps_(skip_gaps),
        rest_{options.after, options.until} {}

  StatusOr<std::vector<WatchedChange>> Read() override {
    for (;;) {
      RETURN_IF_ERROR(cache_.replays().Poll());
      if (current_ != nullptr) {
        ASSIGN_OR_RETURN(auto changes, current_->Read());
        if (!changes.empty()) return changes;
        current_.reset();
      }
      if (rest_.empty()) return std::vector<WatchedChange>();
      RETURN_IF_ERROR(OpenNext());
    }
  }

 private:
  Status OpenNext() {
    const Stretch& stretch = cache_.StretchOf(rest_.after + 1);
    ChangesOptions options = {
        .begin = keys_.begin,
        .end = keys_.end,
        .after = rest_.after,
        .until = std::min(rest_.until, stretch.last.revision),
        .prev_kv = prev_kv_};
    const archive::Origin& origin = stretch.timeline->record.parent;
    const Stretch* const before = cache_.Before(stretch);
    if (before != nullptr && rest_.after < origin.new_revision) {
      if (origin.position.revision < before->last.revision) {
        cache_.replays().Warn(Format(
            "{} is a restore of {}, which has discarded the changes in between",
            RevisionWord(origin.new_revision),
            RevisionWord(origin.position.revision)));
      }
      rest_.after = origin.new_revision;
      return Status::Ok();
    }
    ASSIGN_OR_RETURN(const auto store, cache_.At(options.until));
    auto changes = store->Changes(options);
    if (changes.status().reason() == Reason::kCompacted && before != nullptr &&
        rest_.after < store->floor()) {
      cache_.replays().Warn(Format(
          "the archive lacks the changes after {} up to {}",
          archive::PositionText(before->last), RevisionWord(store->floor())));
      rest_.after = store->floor();
      return Status::Ok();
    }
    // Only the store knows which changes remain of a key that has lost some.
    if (changes.status().reason() == Reason::kCompacted && skip_gaps_) {
      options.skip_gaps = true;
      changes = store->Changes(options);
    }
    ASSIGN_OR_RETURN(current_, std::move(changes));
    rest_.after = options.until;
    return Status::Ok();
  }

  StretchCache& cache_;
  const KeyBounds keys_;
  const bool prev_kv_;
  const bool skip_gaps_;
  api::RevisionSpan rest_;  // after those of current_
  std::unique_ptr<ChangeSource> current_;
};

class ArchiveDb final : public Db {
 public:
  ArchiveDb(std::unique_ptr<Replays> replays, std::vector<Stretch> stretches)
      : cache_(std::move(replays), std::move(stretches)) {}

  Revision revision() const override { return cache_.newest(); }
  StatusOr<Revision> CurrentRevision() const override { return revision(); }
  StatusOr<ArchiveStatus> GetArchiveStatus() const override {
    return ArchiveStatus{.revision = revision()};
  }
  StatusOr<Revision> RevisionAt(Timestamp time) const override {
    return cache_.RevisionAt(time);
  }
  StatusOr<ReadView> NewView(Revision at) const override {
    ASSIGN_OR_RETURN(const auto store, cache_.Having(OrNewest(at)));
    return store->NewView(OrNewest(at));
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    ASSIGN_OR_RETURN(const ReadView view, NewView(request.revision));
    ASSIGN_OR_RETURN(RangeResult result, view.Range(request));
    result.revision = revision();
    return result;
  }
  StatusOr<std::vector<HistoryGap>> Gaps(
      const GapOptions& options) const override {
    const Revision at = std::max(options.revision, Revision(1));
    ASSIGN_OR_RETURN(const auto store, cache_.Having(at));
    return store->Gaps(KeyBounds::Of(options), at, options.until);
  }
  StatusOr<std::vector<WatchedChange>> History(
      std::string_view key, const HistoryOptions& options) override {
    ASSIGN_OR_RETURN(const auto store, cache_.At(OrNewest(options.revision)));
    return store->History(key, options);
  }
  ChangeIterator Changes(const ChangesOptions& options) override {
    const auto read = [this,
                       skips = options.skip_gaps](const ChangesOptions& plain) {
      return ChangeIterator(
          std::make_unique<LineageChanges>(&cache_, plain, skips), plain.until);
    };
    return api::Iterate(api::EmulateChanges({this, alive_}, read,
                                            api::ChangeQuery::Of(options)));
  }
  Status Close() override { return Status::Ok(); }

  using Db::Put;
  StatusOr<PutResult> Put(const PutRequest&) override { return Refuse(); }
  StatusOr<DeleteRangeResult> DeleteRange(const DeleteRangeRequest&) override {
    return Refuse();
  }
  StatusOr<TxnResult> Txn(const TxnRequest&) override { return Refuse(); }
  StatusOr<std::unique_ptr<WatchReader>> Watch(const WatchRequest&) override {
    return Refuse();
  }
  StatusOr<LeaseId> GrantLease(int64_t, LeaseId) override { return Refuse(); }
  StatusOr<int64_t> KeepLeaseAlive(LeaseId) override { return Refuse(); }
  Status RevokeLease(LeaseId) override { return Refuse(); }
  StatusOr<LeaseStatus> GetLease(LeaseId) const override { return Refuse(); }
  StatusOr<std::vector<LeaseId>> ListLeases() const override {
    return std::vector<LeaseId>();
  }
  Status Compact(Revision) override { return Refuse(); }
  Status Snapshot(const std::string&) override { return Refuse(); }
  StatusOr<ShrinkProgress> Shrink(
      std::function<bool(const ShrinkProgress&)>) override {
    return Refuse();
  }

 private:
  static Status Refuse() {
    return FailedPreconditionError("only the keys of an archive can be read");
  }
  Revision OrNewest(Revision at) const {
    return at > Revision() ? at : revision();
  }

  mutable StretchCache cache_;
  const std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

}  // namespace

StatusOr<std::unique_ptr<Db>> OpenArchiveDb(Options options,
                                            const std::string& timeline) {
  ASSIGN_OR_RETURN(auto replays, Replays::Open(std::move(options)));
  return OpenArchiveDb(std::move(replays), timeline);
}

StatusOr<std::unique_ptr<Db>> OpenArchiveDb(std::unique_ptr<Replays> replays,
                                            const std::string& timeline) {
  ASSIGN_OR_RETURN(auto stretches, ListStretches(replays.get(), timeline));
  return std::unique_ptr<Db>(
      std::make_unique<ArchiveDb>(std::move(replays), std::move(stretches)));
}

}  // namespace strata::archived
