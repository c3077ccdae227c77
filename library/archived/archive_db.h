#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "library/archived/options.h"
#include "strata/db.h"

namespace strata::archived {

class Replays;

// A timeline and its ancestors as one store that was never compacted, for the
// commands that read the past. It replays what a read needs, and keeps the last
// few scratch stores. Unlike other kinds of Db:
//  - it is used by one thread, and must outlive its views and iterators;
//  - Changes skips what the archive lacks after its first base, with a warning;
//  - History goes back only as far as the last base before its revision does;
//  - it has no writes, watches or leases.
StatusOr<std::unique_ptr<Db>> OpenArchiveDb(Options options,
                                            const std::string& timeline);
StatusOr<std::unique_ptr<Db>> OpenArchiveDb(std::unique_ptr<Replays> replays,
                                            const std::string& timeline);

}  // namespace strata::archived
