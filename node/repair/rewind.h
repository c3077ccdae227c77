#pragma once

#include <deque>
#include <optional>

#include "engine/store/store.h"
#include "node/repair/attempt.h"
#include "node/repair/change_range.h"

namespace strata::node::repair {

// The placeholder value for a put whose key and ID are known, but whose true
// value is lost. With such a row in place, the replayed requests find the key,
// and so create the same revisions as before. The class Losses later makes
// these versions unreadable, so no user sees the placeholder.
inline constexpr std::string_view kLostValue =
    "\xff lost in a repair 9f3c6be1d4a07528";

// Returns a log entry and revision (a "place") after which the log can be
// replayed: the last one up to the revision `wanted`, or else the first one
// after it. No place before `compacted` qualifies, because the rows no longer
// show the store at such a revision.
StatusOr<std::optional<LogPlace>> FindPlace(Revision wanted, Revision compacted,
                                            Attempt* attempt);

// The checksums of the intact rows after the point where the replay begins.
// Those rows are taken out of the new database, and the replay recreates them,
// together with the missing rows between them and with their times and
// deadlines. The checksums verify that replay:
//
//   rows     7  8  9  .  .  12  13
//   log         | 9  10  11  12  13  14      rewound to 8; checks 9, 12 and 13
class RewoundRows {
 public:
  enum class Check { kSame, kUnproved, kDifferent };

  // Erases the rows after `revision` from the draft, and remembers their
  // checksums.
  Status TakeAfter(Revision revision, Draft* draft);
  // Compares the store's newest revision with the remembered rows of that
  // revision. The result is kUnproved if they agree, but some are missing or
  // have no value.
  StatusOr<Check> Compare(const engine::Store& store) const;

 private:
  struct Sum {
    engine::ChangeId id;
    uint32_t crc;  // of the row, or of its key if the value is lost
    bool is_lost;
  };

  std::deque<Sum> rows_;
};

}  // namespace strata::node::repair
