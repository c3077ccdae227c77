#ifndef STRATA_SERVER_REPAIR_IDENTITY_H_
#define STRATA_SERVER_REPAIR_IDENTITY_H_

#include <string>

#include "server/repair/damaged_log.h"
#include "server/repair/file_state.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"

namespace strata::server::repair {

// What is left of a damaged directory's place in its cluster.
struct Identity {
  // From `state`, or a newer .snap file, and the log after it.
  static StatusOr<Identity> Read(Env* env, const std::string& snap_directory,
                                 const DamagedFile& file,
                                 const FileState& state, const DamagedLog& log);

  // With the default name and URL if its own are lost.
  snapshot::MemberRecord self = {.peer_urls = {"http://localhost:2380"},
                                 .name = "default"};
  bool has_other_voters = false;
  Level level = Level::V3_5();
  bool has_logins = false;  // in those entries of the log
};

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_IDENTITY_H_
