#pragma once

#include <memory>
#include <optional>

#include "base/status.h"
#include "base/types.h"
#include "engine/history/change_selection.h"
#include "engine/history/time_bounds.h"
#include "engine/index/time_block.h"
#include "engine/read/changes.h"
#include "engine/read/keyspace.h"
#include "engine/stamp.h"

// Reading the times and users of revisions, from the memtables and the time
// table. Any thread. DataLoss if the table is damaged.
namespace strata::engine {

// Looks up revisions, quickly if they are close together. Pins a state of the
// backend. Used by one thread; the keyspace must outlive it.
class StampReader {
 public:
  // Knows the revisions that are readable now, or have a row in the key table.
  // Background work passes no `cache`, because it would fill it.
  explicit StampReader(const Keyspace& keyspace,
                       keep::BlockCache* cache = nullptr);

  // May be unknown for any other revision. The name is valid until the next
  // call.
  StatusOr<Stamp> At(Revision revision);
  // The first revision before `end` that has this user and author, or `end`.
  // REQUIRES: writer.names_writer()
  StatusOr<Revision> FindWriter(const ChangeSelection& writer, Revision from,
                                Revision end);

 private:
  friend Status AddStamps(const ReadState& state, ChangeList* list);

  StampReader(const ReadState* state, Revision last)
      : state_(state), last_(last) {}
  StatusOr<std::string_view> BlockOf(Revision revision);
  bool TakeCached();
  void Parse();

  std::shared_ptr<const ReadState> owned_;
  const ReadState* state_ = nullptr;
  keep::BlockCache* cache_ = nullptr;
  Revision last_;
  std::optional<Revision> sealed_;
  std::unique_ptr<View::Iterator> row_;
  // The block at `row_`. Unless it is cached, it is parsed whole only for its
  // third revision in a row.
  Revision base_ = Revision(-1);
  std::string_view bytes_;
  int asked_ = 0;
  std::shared_ptr<const TimeBlock> block_;  // the cache's, or `parsed_`
  std::shared_ptr<TimeBlock> parsed_;
};

// Fills Change::stamp. REQUIRES: `list` was read from `state`, and pins it
Status AddStamps(const ReadState& state, ChangeList* list);

// See TimeTree for the cost; it also reads each time of the memtables.
// `wall_now` replaces the local clock, which tells stamps in the future.
StatusOr<TimeBounds> BoundsAt(const Keyspace& keyspace, Timestamp time,
                              std::optional<int64_t> wall_now = std::nullopt);
// Returns the newest revision that was certainly written at or before `cutoff`,
// for a caller that discards history by its age. If a jump of the clock leaves
// a doubt, the result is an earlier revision, which may be compacted.
StatusOr<Revision> AgedRevision(const Keyspace& keyspace, Timestamp cutoff,
                                int64_t wall_now);
// As Db::RevisionAt.
StatusOr<Revision> RevisionAt(const Keyspace& keyspace, Timestamp time,
                              std::optional<int64_t> wall_now = std::nullopt);

}  // namespace strata::engine
