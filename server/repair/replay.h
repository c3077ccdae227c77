#ifndef STRATA_SERVER_REPAIR_REPLAY_H_
#define STRATA_SERVER_REPAIR_REPLAY_H_

#include <string>

#include "server/repair/attempt.h"
#include "server/repair/key_table.h"
#include "strata/level.h"

namespace strata::server::repair {

struct Replayed {
  Revision revision = {};
  uint64_t keys = 0;  // without the lost ones
};

// Opens the draft as a store, applies the entries that it lacks, and adds the
// lost and the uncertain keys to the findings. The store's index files go into
// `index_directory`. No timer runs, so nothing expires.
StatusOr<Replayed> ReplayLog(const CopiedKeys& keys, Level level,
                             const std::string& index_directory,
                             Attempt* attempt);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_REPLAY_H_
