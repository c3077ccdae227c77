#include "engine/read/stamps.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/history/journal_reader.h"
#include "engine/history/state/kept_state.h"
#include "engine/index/time_table.h"
#include "engine/read/time_search.h"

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

// Searches all times that a store still has. They are in three places:
//
//   the time table and the memtables  every revision that is not compacted
//   the journal of kept history       the compacted changes of kept keys
//   the clock's outline               both sides of each compacted jump
//
// A search must see every place where the clock stepped back, even one that is
// far from its result. Otherwise the writes of a clock that was behind would be
// taken for old ones, and so would all revisions before them.
class TimeFinder {
 public:
  TimeFinder(const Keyspace& keyspace, int64_t micros,
             std::optional<int64_t> now)
      : kept_(keyspace), all_(keyspace), micros_(micros), now_(now) {
    if (kept_.oldest() < kept_.compacted())
      journal_.emplace(kept_.NewJournalReader());
  }

  // Call once.
  StatusOr<TimeBounds> Find();
  // Returns a revision that is certainly as old as the wanted time, or 0. Call
  // it after Find. See TimeSearch::outlived.
  Revision outlived() const { return outlived_; }

 private:
  Status ReadOutline();
  StatusOr<bool> CompactedTimesStepBack();
  // Each of these adds times to `search`.
  Status AddTable(Revision from, Revision to, TimeSearch* search) const;
  Status AddRecent(Revision from, Revision to, TimeSearch* search) const;
  Status AddJournal(Revision from, Revision to, TimeSearch* search);
  Status AddWithOutline(TimeSearch* search);
  // Returns the result of `search`, which has been given the times of the
  // revisions from `first` on.
  StatusOr<TimeBounds> Finish(Revision first, TimeSearch* search);

  const KeptState kept_;
  const TimedRevisions all_;
  const int64_t micros_;
  const std::optional<int64_t> now_;
  std::optional<keep::JournalReader> journal_;  // if any history is kept
  Revision sealed_;
  std::vector<TimeSpan> outline_;
  // The time table and the memtables have all times from this revision on. It
  // can be a compacted revision, because a compaction drops the times only
  // later.
  Revision complete_;
  Revision outlived_;
};

// The outline is the stored summary of the clock's jumps in compacted
// revisions. Using it costs a search of the journal for each of its spans, so a
// second search uses it only if the clock has stepped back.
StatusOr<TimeBounds> TimeFinder::Find() {
  ASSIGN_OR_RETURN(sealed_, SealedRevision(*all_.state->view));
  TimeSearch plain(micros_, now_);
  const Revision first =
      journal_ ? std::max(kept_.intact(), Revision(2)) : all_.first;
  // Both calls add the revision `first`, which is harmless. The journal's last
  // block usually ends with `first`, so its summary can then be used whole, and
  // the block need not be read.
  RETURN_IF_ERROR(AddJournal(Revision(), first, &plain));
  RETURN_IF_ERROR(AddRecent(first, all_.last, &plain));
  ASSIGN_OR_RETURN(const TimeBounds bounds,
                   Finish(journal_ ? Revision(2) : first, &plain));
  if (all_.first == Revision(2)) return bounds;
  RETURN_IF_ERROR(ReadOutline());
  ASSIGN_OR_RETURN(const bool stepped, CompactedTimesStepBack());
  if (!stepped && !plain.steps_back()) return bounds;
  TimeSearch full(micros_, now_);
  RETURN_IF_ERROR(AddWithOutline(&full));
  return Finish(Revision(2), &full);
}

Status TimeFinder::ReadOutline() {
  const View& view = *all_.state->view;
  complete_ = std::min(all_.first, all_.state->first_in_memtables());
  if (sealed_ == Revision()) return Status::Ok();
  ASSIGN_OR_RETURN(outline_, ReadClockOutline(view));
  RETURN_IF_ERROR(ForEachTimeSpan(view, Revision(), [&](const TimeSpan& span) {
    complete_ = std::min(complete_, span.first);
    return false;
  }));
  // The outline should describe only compacted revisions. If it has later ones,
  // another program has rewound the store, and the outline is ignored.
  if (!outline_.empty() && outline_.back().last >= all_.first) outline_.clear();
  if (!outline_.empty())
    complete_ = std::max(complete_, outline_.back().last + 1);
  return Status::Ok();
}

StatusOr<bool> TimeFinder::CompactedTimesStepBack() {
  TimeSearch probe(kMaxStampMicros, std::nullopt);
  for (const TimeSpan& span : outline_) {
    if (span.steps_back) return true;
    probe.Add(span);
  }
  RETURN_IF_ERROR(AddRecent(complete_, all_.first, &probe));
  return probe.steps_back();
}

Status TimeFinder::AddTable(Revision from, Revision to,
                            TimeSearch* search) const {
  const View& view = *all_.state->view;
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
  return all_.tree->Search(
      {all_.state->view, std::bind_front(ForEachTimeSpan, std::cref(view)),
       add_each},
      from, std::min(to, sealed_), search);
}

Status TimeFinder::AddRecent(Revision from, Revision to,
                             TimeSearch* search) const {
  // After a failed sync, the backend's view may already have the revisions of
  // the oldest memtable. So the time table is read only up to that memtable.
  const Revision in_memory = all_.state->first_in_memtables();
  RETURN_IF_ERROR(AddTable(from, std::min(to, in_memory - 1), search));
  TimeSearch::Feeder feeder(search);
  for (Revision at = std::max(from, in_memory); at <= std::min(to, all_.last);
       ++at) {
    feeder.Add(at, all_.state->MemtableOf(at)->StampAt(at).micros);
  }
  return Status::Ok();
}

Status TimeFinder::AddJournal(Revision from, Revision to, TimeSearch* search) {
  if (!journal_) return Status::Ok();
  return kept_.AddJournalTimes(from, to, &*journal_, search);
}

Status TimeFinder::AddWithOutline(TimeSearch* search) {
  Revision next;
  for (const TimeSpan& span : outline_) {
    RETURN_IF_ERROR(AddJournal(next, span.first - 1, search));
    search->Add(TimeSpan::Of(span.first, span.first_time));
    search->set_sparse(true);
    RETURN_IF_ERROR(AddJournal(span.first + 1, span.last - 1, search));
    search->Add(TimeSpan::Of(span.last, span.last_time));
    search->set_sparse(false);
    next = span.last + 1;
  }
  RETURN_IF_ERROR(AddJournal(next, complete_ - 1, search));
  return AddRecent(std::max(complete_, Revision(2)), all_.last, search);
}

StatusOr<TimeBounds> TimeFinder::Finish(Revision first, TimeSearch* search) {
  TimeBounds bounds = search->Finish(first - 1, all_.last);
  outlived_ = search->outlived();
  bounds.compacted = journal_ ? kept_.oldest() : all_.compacted;
  if (journal_) RETURN_IF_ERROR(kept_.Narrow(micros_, &*journal_, &bounds));
  return bounds;
}

int64_t FloorMicros(Timestamp time) {
  return std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch())
      .count();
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
        if (!bytes.contains(name)) from = stop;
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
  StatusOr<TimeBounds> bounds =
      TimeFinder(keyspace, FloorMicros(time), now).Find();
  keyspace.damage->ReportBackend(bounds.status());
  return bounds;
}

StatusOr<Revision> AgedRevision(const Keyspace& keyspace, Timestamp cutoff,
                                int64_t wall_now) {
  TimeFinder finder(keyspace, FloorMicros(cutoff), Stamp::MicrosOf(wall_now));
  const StatusOr<TimeBounds> bounds = finder.Find();
  keyspace.damage->ReportBackend(bounds.status());
  RETURN_IF_ERROR(bounds.status());
  return std::max(bounds->earliest, finder.outlived());
}

StatusOr<Revision> RevisionAt(const Keyspace& keyspace, Timestamp time,
                              std::optional<int64_t> wall_now) {
  ASSIGN_OR_RETURN(const TimeBounds bounds, BoundsAt(keyspace, time, wall_now));
  return bounds.Exact();
}

}  // namespace strata::engine
