#include "engine/keyspace/stamps.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "engine/index/time_table.h"
#include "engine/keyspace/kept_state.h"
#include "engine/keyspace/time_search.h"

namespace strata::engine {
namespace {

// A ChangeList's pin, with the names that came from the time table.
struct StampedChanges {
  std::shared_ptr<const void> changes;
  std::set<std::string, std::less<>> names;
};

// The revisions of a keyspace that may have a time: an empty store is at 1.
struct TimedRevisions {
  explicit TimedRevisions(const Keyspace& keyspace) {
    const ReaderLock lock(&keyspace.lock);
    state = keyspace.state;
    compacted = std::max(keyspace.compacted, Revision());
    first = std::max(compacted, Revision(2));
    last = keyspace.revision();
  }

  std::shared_ptr<const ReadState> state;
  Revision compacted;
  Revision first;
  Revision last;
};

void AddToSearch(Revision revision, const Stamp& stamp, TimeSearch* search) {
  if (stamp.known()) search->Add(TimeSpan::Of(revision, stamp.micros));
}

Status SearchTimeTable(const TimedRevisions& all, TimeSearch* search) {
  const View& view = *all.state->view;
  ASSIGN_OR_RETURN(Revision sealed, SealedRevision(view));
  // After a failed sync, the view may already have the oldest memtable.
  sealed = std::min(sealed, all.state->first_in_memtables() - 1);
  if (sealed < all.first) return Status::Ok();
  TimeBlock block;
  return ForEachTimeSpan(view, all.first, [&](const TimeSpan& span) -> Status {
    if (span.first > sealed) return Status::Ok();
    if (span.first >= all.first && span.last <= sealed &&
        search->TakesWhole(span)) {
      search->Add(span);
      return Status::Ok();
    }
    RETURN_IF_ERROR(ReadTimeBlock(view, span.first, &block));
    const Revision end = std::min(block.end(), sealed + 1);
    for (Revision at = std::max(block.base(), all.first); at < end; ++at) {
      AddToSearch(at, block[at], search);
    }
    return Status::Ok();
  });
}

// Adds the times of `all`.
Status SearchRecent(const TimedRevisions& all, TimeSearch* search) {
  RETURN_IF_ERROR(SearchTimeTable(all, search));
  for (Revision at = std::max(all.first, all.state->first_in_memtables());
       at <= all.last; ++at) {
    AddToSearch(at, all.state->MemtableOf(at)->StampAt(at), search);
  }
  return Status::Ok();
}

StatusOr<TimeBounds> SearchTimes(const Keyspace& keyspace, int64_t micros,
                                 std::optional<int64_t> now) {
  const KeptState kept(keyspace);
  TimedRevisions all(keyspace);
  TimeSearch recent(micros, now);
  RETURN_IF_ERROR(SearchRecent(all, &recent));
  TimeBounds bounds = recent.Finish(all.first - 1, all.last);
  bounds.compacted = all.compacted;
  if (bounds.earliest >= all.compacted || kept.oldest() >= kept.compacted())
    return bounds;
  TimeSearch search(micros, now);
  RETURN_IF_ERROR(kept.AddJournalTimes(&search));
  all.first = std::max(kept.intact(), Revision(2));
  RETURN_IF_ERROR(SearchRecent(all, &search));
  bounds = search.Finish(Revision(1), all.last);
  bounds.compacted = kept.oldest();
  RETURN_IF_ERROR(kept.Narrow(micros, &bounds));
  return bounds;
}

}  // namespace

StampReader::StampReader(const Keyspace& keyspace) {
  TimedRevisions all(keyspace);
  owned_ = std::move(all.state);
  state_ = owned_.get();
  last_ = all.last;
}

StatusOr<Stamp> StampReader::At(Revision revision) {
  if (revision <= Revision(1) || revision > last_) return Stamp();
  if (const Memtable* const memtable = state_->MemtableOf(revision)) {
    return memtable->StampAt(revision);
  }
  if (!sealed_.has_value()) {
    ASSIGN_OR_RETURN(sealed_, SealedRevision(*state_->view));
  }
  if (revision > *sealed_) return Stamp();
  if (block_ == nullptr) block_ = std::make_unique<TimeBlock>();
  if (block_->base() != TimeBlock::BaseOf(revision)) {
    RETURN_IF_ERROR(ReadTimeBlock(*state_->view, revision, block_.get()));
  }
  return (*block_)[revision];
}

// A watcher that holds back a compaction gets the stamps that it has kept.
Status AddStamps(const ReadState& state, ChangeList* list) {
  StampReader reader(&state, Revision(INT64_MAX));
  std::shared_ptr<StampedChanges> pin;
  Revision revision;
  Stamp stamp;
  for (Change& change : list->changes) {
    if (change.id.main != revision) {
      revision = change.id.main;
      ASSIGN_OR_RETURN(stamp, reader.At(revision));
      for (std::string_view* name : {&stamp.user, &stamp.by}) {
        if (name->empty() || revision >= state.first_in_memtables()) continue;
        if (pin == nullptr) {
          pin = std::make_shared<StampedChanges>();
          pin->changes = std::exchange(list->pin, pin);
        }
        const auto known = pin->names.find(*name);
        *name = known != pin->names.end() ? *known
                                          : *pin->names.emplace(*name).first;
      }
    }
    change.stamp = stamp;
  }
  return Status::Ok();
}

StatusOr<TimeBounds> BoundsAt(const Keyspace& keyspace, Timestamp time,
                              std::optional<int64_t> wall_now) {
  std::optional<int64_t> now;
  if (wall_now.has_value()) {
    now = Stamp::MicrosOf(*wall_now);
  } else if (keyspace.clock != nullptr) {
    now = Stamp::MicrosOf(keyspace.clock->WallNow());
  }
  StatusOr<TimeBounds> bounds = SearchTimes(
      keyspace,
      std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch())
          .count(),
      now);
  keyspace.damage->ReportBackend(bounds.status());
  return bounds;
}

StatusOr<Revision> RevisionAt(const Keyspace& keyspace, Timestamp time,
                              std::optional<int64_t> wall_now) {
  ASSIGN_OR_RETURN(const TimeBounds bounds, BoundsAt(keyspace, time, wall_now));
  return bounds.Exact();
}

}  // namespace strata::engine
