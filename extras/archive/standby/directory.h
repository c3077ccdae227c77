#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/status.h"
#include "base/types.h"
#include "node/common/options.h"
#include "node/replication/entry_source.h"

namespace strata::archive {

// The content of DIR/standby/state: see README.md.
struct StandbyState {
  enum class Phase : uint8_t { kFollowing, kPromoting, kRestored, kPromoted };

  Phase phase = Phase::kFollowing;
  std::string timeline = {};  // empty: not chosen yet
  // From kPromoting on.
  Revision new_revision = {};  // 0: the revision is kept
  int64_t entry_time = 0;      // of the last entry from the archive
  std::string wal_dir = {};
  // From kRestored on: the primary's last revision that the standby has.
  Revision last_revision = {};
};

// The data directory of a member that runs with --standby-of, from its creation
// to the end of its promotion. Every step survives a crash. Used by one thread
// at a time.
class StandbyDirectory {
 public:
  // Changes nothing. A new directory has the default state; an ordinary
  // member's directory is an error.
  static StatusOr<StandbyState> ReadState(Env* env,
                                          const node::NodeOptions& member);
  // Opens or creates the directory, and locks it. `member` has the options of
  // the member after its promotion.
  static StatusOr<std::unique_ptr<StandbyDirectory>> Open(
      Env* env, const node::NodeOptions& member, Logger* logger);

  const StandbyState& state() const { return state_; }
  // NodeOptions::data_dir for the node that follows.
  const std::string& node_dir() const { return home_; }
  bool HasDatabase() const;
  // By FinishPromotion in this process: see node::ClearAlarms.
  const std::vector<std::string>& cleared_alarms() const { return alarms_; }

  // Fetches the first database, and binds the directory to source->history().
  // REQUIRES: !HasDatabase()
  Status Seed(node::EntrySource* source);

  // Commits to a promotion, unless FinishPromotion would predictably fail. The
  // node must have flushed what it has applied. The member continues at
  // `new_revision`, or at its own if that is 0.
  Status BeginPromotion(Revision new_revision, int64_t entry_time);
  // Makes this the directory of a new cluster with one member, or finishes an
  // interrupted attempt. REQUIRES: the phase is not kFollowing, and the node
  // that followed is stopped.
  Status FinishPromotion();

 private:
  StandbyDirectory(Env* env, node::NodeOptions member, Logger* logger);

  Status Save(const StandbyState& state);
  Status CheckSpace() const;
  Status Restore();
  Status MoveIntoPlace();

  Env* const env_;
  const node::NodeOptions member_;
  Logger* const logger_;
  const std::string home_;     // DIR/standby
  const std::string snap_;     // of the node that follows
  const std::string staging_;  // the data directory that a promotion restores
  std::unique_ptr<File> lock_;
  StandbyState state_;
  std::vector<std::string> alarms_;
};

// Fails unless `member` describes a cluster of one that a standby can become.
Status CheckStandbyOptions(const node::NodeOptions& member);

}  // namespace strata::archive
