#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "base/status.h"
#include "snapshot/snap_file.h"
#include "strata/raft.h"
#include "wal/wal.h"

namespace strata::raft {

// Identifies the member and the group that a data directory belongs to.
struct Identity {
  std::string name = {};
  // A random number that is drawn when the directory is created.
  uint64_t incarnation = 0;
  // Identifies the group. It is 0 until the member has founded or joined one,
  // and until then the member exchanges no message with any other.
  uint64_t group = 0;
};

// The directory of a group's member, opened and locked.
struct GroupDirectory {
  // Opens the directory, and creates it if it is new. `incarnation` is used
  // only for a new directory. `background` runs the log's background work, and
  // must outlive the log.
  static StatusOr<GroupDirectory> Open(const std::string& path,
                                       const RaftGroupOptions& options,
                                       uint64_t incarnation, Loop* background);

  // Durably records the group that the member now belongs to.
  Status SaveGroup(uint64_t group);
  std::string SnapPath() const;

  Env* env = nullptr;
  std::string path = {};
  std::unique_ptr<File> lock = {};
  Identity identity = {};
  // The newest snapshot. Its index is 0 if there is none.
  snapshot::RaftSnapshot snapshot = {};
  std::unique_ptr<Wal> wal = {};
  WalContent log = {};  // after the snapshot
};

}  // namespace strata::raft
