#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/history/progress.h"
#include "engine/history/time_bounds.h"
#include "engine/read/keyspace.h"
#include "engine/read/time_search.h"
#include "strata/keep.h"

namespace strata::engine {

namespace keep {
class JournalReader;  // engine/history/journal_reader.h
class RowCursor;      // engine/history/row_cursor.h
}  // namespace keep

// A snapshot of which history a store has, and of where that history is stored:
//
//            floor of a key        intact       compacted      revision
//   ..............|------------------|--------------|--------------|
//       gone        Table::kKept       index, key table and memtables
//
// The compactor erases rows only up to the intact revision. That is below the
// compacted one until the kept versions have been copied to Table::kKept.
//
// This object pins a state of the backend and delays compactions, so keep it
// only briefly. Thread-safe. The keyspace must outlive it.
class KeptState {
 public:
  explicit KeptState(const Keyspace& keyspace);

  // Whether the store has ever had a rule or a purge.
  bool used() const { return used_; }
  const keep::Policy& policy() const { return plan_->policy; }
  const keep::Progress& progress() const { return *progress_; }
  const std::shared_ptr<const ReadState>& state() const { return state_; }
  const View& view() const { return *state_->view; }
  Revision intact() const { return pin_->compacted(); }
  Revision compacted() const { return compacted_; }
  Revision revision() const { return revision_; }
  // The oldest revision at which at least one key can be read.
  Revision oldest() const { return policy().LowestFloor(compacted_); }
  // As Db::PurgedRevision.
  Revision purged() const {
    return std::max(policy().Purged(compacted_), Revision());
  }

  // The cursor and the reader must not outlive this object.
  keep::RowCursor NewCursor() const;
  keep::JournalReader NewJournalReader() const;

  // The sweeps that have not finished.
  std::span<const keep::Sweep> sweeps() const;
  // Returns the revision of the last purge of `key` whose rows the background
  // work has not yet removed completely, or 0. Readers must hide those rows
  // themselves.
  Revision PendingPurge(std::string_view key) const;

  // Returns `revision` with a time by which the store had reached it, if such a
  // time is known.
  keep::Floor WithTime(Revision revision) const;
  // Returns the oldest revision at which `key` can be read, and why earlier
  // ones cannot. The caller fills in the result's key range.
  HistoryGap GapOf(std::string_view key) const;
  std::vector<KeptPrefix> ListRules() const;

  // Adds to `search` the times that the journal has for the revisions from
  // `first` to `last`, but none after intact().
  Status AddJournalTimes(Revision first, Revision last,
                         keep::JournalReader* journal,
                         TimeSearch* search) const;
  // The journal lists only the changes of kept keys, so a search in it for the
  // time `micros` leaves a span of possible revisions. This narrows `bounds` to
  // one revision if no kept key has changed within that span.
  Status Narrow(int64_t micros, keep::JournalReader* journal,
                TimeBounds* bounds) const;

 private:
  StatusOr<int64_t> JournalTime(Revision revision) const;
  KeptPrefix Describe(const keep::Region& rule) const;

  const Keyspace& keyspace_;
  bool used_ = false;
  std::shared_ptr<const keep::Plan> plan_;
  std::shared_ptr<const keep::Progress> progress_;
  std::shared_ptr<const ReadState> state_;
  std::shared_ptr<keep::KnownRows> rows_;
  std::optional<HistoryPins::Pin> pin_;  // always set
  Revision compacted_;
  Revision revision_;
};

}  // namespace strata::engine
