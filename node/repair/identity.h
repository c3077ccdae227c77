#pragma once

#include <string>

#include "node/repair/damaged_log.h"
#include "node/repair/file_state.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"

namespace strata::node::repair {

// The damaged member's name, cluster and level (the etcd release that it
// emulates), as far as they can still be read. The new store keeps the name and
// the level.
struct Identity {
  // Takes the membership from `state` or from a newer .snap file, and applies
  // the log's later membership changes to it.
  static StatusOr<Identity> Read(Env* env, const std::string& snap_directory,
                                 const DamagedFile& file,
                                 const FileState& state, const DamagedLog& log);

  // This member. It has the default name and URL if its own are lost.
  snapshot::MemberRecord self = {.peer_urls = {"http://localhost:2380"},
                                 .name = "default"};
  bool has_other_voters = false;
  Level level = Level::V3_5();
  // Whether the log entries that Read has examined show that authentication was
  // in use.
  bool has_logins = false;
};

}  // namespace strata::node::repair
