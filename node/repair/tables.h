#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "node/repair/attempt.h"
#include "node/repair/change_range.h"

// The repair of all tables but the key table.
namespace strata::node::repair {

// Rows found on any intact page, including free ones, that fall into the
// damaged ranges of a table. They may be older versions of the lost rows. They
// point into the file, and are sorted by key and then by size.
using FoundRows = std::vector<std::pair<std::string_view, std::string_view>>;
FoundRows FindRows(engine::Table table, const Attempt& attempt);

// Copies the intact rows of all tables but the key table, and records in the
// findings which tables have lost rows.
Status CopyTables(Attempt* attempt);

// Makes the tables agree with each other, and with a key table that ends at
// `last`. It also warns of the tables that have lost rows. It runs before the
// replay, so that the store can open, and again after it, because the replay
// may find further losses.
Status ReconcileTables(Revision last, Attempt* attempt);

// Returns the ranges of puts up to `last` whose deadlines, if they had any,
// were in a lost block.
StatusOr<ChangeRanges> FindLostDeadlines(Revision last, Attempt* attempt);

// Decides whether the new store has authentication on. In doubt it stays on,
// because a repair must not open the data to every client. `was_used` says that
// the log or a free page shows signs of authentication.
Status SettleAuth(bool was_used, Attempt* attempt);

}  // namespace strata::node::repair
