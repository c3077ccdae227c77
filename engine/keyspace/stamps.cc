#include "engine/keyspace/stamps.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "engine/index/time_table.h"
#include "engine/keep/journal_reader.h"
#include "engine/keep/state/kept_state.h"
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
    state = keyspace.state.Share();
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

Status SearchTimeTable(const TimedRevisions& all, TimeSearch* search) {
  const View& view = *all.state->view;
  ASSIGN_OR_RETURN(Revision sealed, SealedRevision(view));
  // After a failed sync, the view may already have the oldest memtable.
  sealed = std::min(sealed, all.state->first_in_memtables() - 1);
  const auto add_each = [&](Revision first, Revision last) -> Status {
    const auto row = view.NewIterator(Table::kTimes);
    ASSIGN_OR_RETURN(const auto bytes, SeekTimeBlock(first, row.get()));
    const auto times = TimeBlock::Times(bytes);
    const Revision base = TimeBlock::BaseOf(first);
    TimeSearch::Feeder feeder(search);
    for (Revision at = first; at <= last && at - base < std::ssize(times); ++at)
      feeder.Add(at, times[at - base]);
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
  TimeSearch::Feeder feeder(search);
  for (Revision at = std::max(all.first, all.state->first_in_memtables());
       at <= all.last; ++at) {
    feeder.Add(at, all.state->MemtableOf(at)->StampAt(at).micros);
  }
  return Status::Ok();
}

StatusOr<TimeBounds> SearchTimes(const Keyspace& keyspace, int64_t micros,
                                 std::optional<int64_t> now) {
  const KeptState kept(keyspace);
  TimedRevisions all(keyspace);
  TimeSearch recent(micros, now);
  RETURN_IF_ERROR(SearchRecent(all, &recent));
  const std::optional<TimeSpan> whole = recent.AsOneSpan();
  TimeBounds bounds = recent.Finish(all.first - 1, all.last);
  bounds.compacted = all.compacted;
  if (bounds.earliest >= all.compacted || kept.oldest() >= kept.compacted())
    return bounds;
  TimeSearch search(micros, now);
  keep::JournalReader journal = kept.NewJournalReader();
  RETURN_IF_ERROR(kept.AddJournalTimes(&journal, &search));
  if (whole && all.first == kept.intact()) {
    search.Add(*whole);
  } else {
    all.first = std::max(kept.intact(), Revision(2));
    RETURN_IF_ERROR(SearchRecent(all, &search));
  }
  bounds = search.Finish(Revision(1), all.last);
  bounds.compacted = kept.oldest();
  RETURN_IF_ERROR(kept.Narrow(micros, &journal, &bounds));
  return bounds;
}

}  // namespace

StampReader::StampReader(const Keyspace& keyspace, keep::BlockCache* cache)
    : cache_(cache) {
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
  ASSIGN_OR_RETURN(const std::string_view bytes, BlockOf(revision));
  if (asked_ == 0 && TakeCached()) return (*block_)[revision];
  if (++asked_ < 3) return TimeBlock::Find(bytes, revision);
  Parse();
  return (*block_)[revision];
}

bool StampReader::TakeCached() {
  block_ = cache_ != nullptr ? cache_->FindTimes(base_, bytes_) : nullptr;
  return block_ != nullptr;
}

void StampReader::Parse() {
  if (parsed_ == nullptr) parsed_ = std::make_shared<TimeBlock>();
  parsed_->Load(base_, bytes_);
  block_ = parsed_;
}

StatusOr<std::string_view> StampReader::BlockOf(Revision revision) {
  const Revision base = TimeBlock::BaseOf(revision);
  if (base == base_) return bytes_;
  if (row_ == nullptr) row_ = state_->view->NewIterator(Table::kTimes);
  const bool is_next =
      base == std::exchange(base_, Revision(-1)) + TimeBlock::kRevisions;
  if (is_next && row_->Valid()) row_->Next();
  ASSIGN_OR_RETURN(bytes_, SeekTimeBlock(revision, row_.get()));
  // A reader that needed all of one block probably needs all of the next.
  if (!is_next || asked_ < 3) asked_ = 0;
  base_ = base;
  return bytes_;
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
      if (block_ == nullptr || block_->base() != base_) {
        if (bytes.find(name) == std::string_view::npos) from = stop;
        if (from < stop && !TakeCached()) Parse();
      }
    }
    for (; from < stop; ++from) {
      if (from < stored_end && !name.empty() &&
          (writer.by ? (*block_)[from].by : (*block_)[from].user) != name)
        continue;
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
