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
  explicit TimedRevisions(const Keyspace& keyspace)
      : tree(&keyspace.recent_times) {
    const ReaderLock lock(&keyspace.lock);
    state = keyspace.state;
    compacted = std::max(keyspace.compacted, Revision());
    first = std::max(compacted, Revision(2));
    last = keyspace.revision();
  }

  TimeTree* tree;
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
  const auto add_each = [&](Revision first, Revision last) -> Status {
    TimeBlock block;
    RETURN_IF_ERROR(ReadTimeBlock(view, first, &block));
    for (Revision at = first; at <= last && at < block.end(); ++at)
      AddToSearch(at, block[at], search);
    return Status::Ok();
  };
  return all.tree->Search(
      {all.state->view, std::bind_front(ForEachTimeSpan, std::cref(view)),
       add_each},
      all.first, sealed, search);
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
  const Revision base = TimeBlock::BaseOf(revision);
  if (block_ != nullptr && block_->base() == base) return (*block_)[revision];
  const bool is_second = std::exchange(asked_, base) == base;
  ASSIGN_OR_RETURN(const std::string_view bytes, BlockOf(revision));
  if (!is_second) return TimeBlock::Find(bytes, revision);
  if (block_ == nullptr) block_ = std::make_unique<TimeBlock>();
  block_->Load(base, bytes);
  return (*block_)[revision];
}

StatusOr<std::string_view> StampReader::BlockOf(Revision revision) {
  if (row_ == nullptr) row_ = state_->view->NewIterator(Table::kTimes);
  return SeekTimeBlock(revision, row_.get());
}

// A block has its names in plain text, so most need not be parsed.
StatusOr<Revision> StampReader::FindWriter(const ChangeSelection& writer,
                                           Revision from, Revision end) {
  const Revision stored_end = state_->first_in_memtables();
  const std::string& name = writer.by ? *writer.by : *writer.user;
  while (from < end) {
    Revision stop = end;
    if (from < stored_end) {
      stop = std::min(
          {end, stored_end, TimeBlock::BaseOf(from) + TimeBlock::kRevisions});
      ASSIGN_OR_RETURN(const std::string_view bytes, BlockOf(from));
      if (bytes.find(name) == std::string_view::npos) from = stop;
    }
    for (; from < stop; ++from) {
      ASSIGN_OR_RETURN(const Stamp stamp, At(from));
      if (writer.Admits(/*is_delete=*/true, stamp)) return from;
    }
  }
  return end;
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
