#ifndef STRATA_SERVER_REPAIR_LOG_PLACES_H_
#define STRATA_SERVER_REPAIR_LOG_PLACES_H_

#include <optional>
#include <vector>

#include "engine/backend.h"
#include "server/repair/damaged_log.h"
#include "server/state/log_place.h"

namespace strata::server::repair {

// What is proved of the revisions that the log's entries have made. Takes up to
// 16 bytes for each entry. A value.
class LogPlaces {
 public:
  static StatusOr<LogPlaces> Read(const DamagedLog& log);

  void Add(const LogPlace& place);
  // For entries of Strata 1.1 and 1.2, which have no place: adds those of the
  // revisions around `revision` whose time and row only one entry has.
  Status AddByTime(const DamagedLog& log, const engine::View& view,
                   Revision revision);

  const std::vector<LogPlace>& all() const { return places_; }
  std::optional<Revision> RevisionAfter(LogIndex entry) const;
  // 0 if the entry has made none.
  std::optional<Revision> RevisionMadeBy(LogIndex entry) const;
  // No entry up to the result has made a revision after `revision`.
  LogIndex LastEntryWithin(Revision revision) const;

  // Whether the log's first write has no place.
  bool has_unplaced_writes() const { return begins_unplaced_.value_or(false); }
  // The highest that the log asks for, up to `limit`; or 0.
  Revision LastCompaction(Revision limit) const;
  LogIndex last_auth_change() const { return last_auth_change_; }

 private:
  std::vector<LogPlace> places_;  // by index
  std::vector<Revision> compactions_;
  std::optional<bool> begins_unplaced_;
  LogIndex last_auth_change_;
};

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_LOG_PLACES_H_
