#pragma once

#include <optional>
#include <vector>

#include "engine/backend.h"
#include "node/repair/damaged_log.h"
#include "node/state/log_place.h"

namespace strata::node::repair {

// The known places of a log. A place says which revision the store had after an
// entry (node/state/log_place.h). Places tie the log to the key table when
// the database's own record of its last entry is lost, or when the replay must
// begin earlier. This value takes up to 16 bytes for each entry.
class LogPlaces {
 public:
  static StatusOr<LogPlaces> Read(const DamagedLog& log);

  void Add(const LogPlace& place);
  // Log entries of Strata 1.1 and 1.2 do not record the store's revision, but
  // they have a time. For each revision near `revision`, this looks for the one
  // entry with the same time, and adds the pair as a place if that entry also
  // has the put of the revision's first row.
  Status AddByTime(const DamagedLog& log, const engine::View& view,
                   Revision revision);

  // Whether an entry in this range stands for revisions of a sorted load, which
  // no replay can make again.
  bool HasLoad(LogIndex after, LogIndex last) const;

  const std::vector<LogPlace>& all() const { return places_; }
  // Returns the store's revision after `entry`, or nullopt if the known pairs
  // of entry and revision do not determine it.
  std::optional<Revision> RevisionAfter(LogIndex entry) const;
  // The revision that `entry` has created, 0 if it has created none, or nothing
  // if that is unknown.
  std::optional<Revision> RevisionMadeBy(LogIndex entry) const;
  // Returns the last entry that certainly has not taken the store beyond
  // `revision`.
  LogIndex LastEntryWithin(Revision revision) const;

  // Whether the log's first write has no place.
  bool has_unplaced_writes() const { return begins_unplaced_.value_or(false); }
  // The highest revision up to `limit` at which the log requests a compaction,
  // or 0.
  Revision LastCompaction(Revision limit) const;
  LogIndex last_auth_change() const { return last_auth_change_; }

 private:
  std::vector<LogPlace> places_;  // by index
  std::vector<LogIndex> loads_;   // the entries with a LoadRequest
  std::vector<Revision> compactions_;
  std::optional<bool> begins_unplaced_;
  LogIndex last_auth_change_;
};

}  // namespace strata::node::repair
