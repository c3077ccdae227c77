#pragma once

#include <span>
#include <string>
#include <string_view>

#include "strata/db.h"

// The advice in the errors of a revert. Where the past is partly unknown, these
// functions look up which keys and revisions are affected, so that they suggest
// only what will work. The library and the commands share the text, so it has
// both names of an option: `after` (--since).
namespace strata::undo {

// Returns advice on how to divide a revert that exceeds a size limit.
std::string RemedyForSize(const RevertOptions& options);

// Returns advice for a revert of a span of revisions whose changes cannot be
// read, because part of the selected keys' history is unknown.
std::string RemedyForSpan(const Db& db, const RevertOptions& options);

// Returns advice for a revert of a `revision` of which the history lacks a
// change, or a key's earlier value. `keys` are the keys that the revision is
// known to have changed. The result may be empty.
std::string RemedyForRevision(const Db& db, const RevertOptions& options,
                              Revision revision,
                              std::span<const std::string_view> keys);

}  // namespace strata::undo
