#pragma once

#include <memory>
#include <string>

#include "wal/wal.h"

namespace strata::wal {

// Opens a log at its newest committed snapshot record, and stores that record
// in `start`. This is for callers that learn where to begin from the log
// itself, and not from another file. Returns DataLoss if a segment is missing.
// An error for damage names the file and the offset.
StatusOr<std::unique_ptr<Wal>> OpenAtNewestSnapshot(
    Env* env, const std::string& directory, const WalOptions& options,
    Logger* logger, WalSnapshot* start, WalContent* content);

}  // namespace strata::wal
