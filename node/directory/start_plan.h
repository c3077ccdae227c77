#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/lineage/data_summary.h"
#include "node/directory/log_summary.h"

// What the start of a member does with its data directory. The rule: data is
// set aside only if it is damaged, or if an operator's command gave it up.
namespace strata::node {

enum class Contents { kNothing, kRemains, kLog };  // kRemains: data, but no log

// All that the decision depends on. The optional facts cost requests, so they
// are gathered only when a plan asks for them.
struct StartFacts {
  struct Flags {
    std::string name = {};
    bool auto_rejoin = false;
    bool join_existing = false;
    bool has_source = false;  // it is a standby, or copies a plug-in's log
    bool force = false;       // --force-new-cluster, unless it has acted
    std::string recover_from = {};
    bool new_recovery_id = false;  // this directory has not seen it
    bool discard_later_commits = false;
    std::string archive = {};      // its own URL; empty: none, or to be ignored
    bool restore_archive = false;  // --archive-bootstrap=restore
    bool restore_flags = false;    // --restore-snapshot or --restore-archive
    std::string restorer = {};     // the listed name that sorts first
  };

  struct Disk {
    Contents contents = Contents::kNothing;
    // Why the previous node of this process ended; OK if there was none.
    Status failure = {};
    // The rest is from the record of --auto-rejoin
    // (node/cluster/rejoin/record.h).
    bool had_id = false;
    bool has_new_id = false;  // and has not used it yet
    bool replacement_agreed = false;
    bool forgetful = false;
    bool superseded = false;  // a recovery or a forcing has left it behind
    std::string damage = {};  // found earlier; empty: none
    // Needed only for a new recovery ID. Unset: unreadable.
    std::optional<LogSummary> log = {};
    std::optional<DataSummary> data = {};
  };

  // A member of --initial-cluster, as it responds during a recovery.
  struct Peer {
    std::string name = {};
    bool responds = false;
    ClusterId cluster = {};  // 0 unless it runs
    bool leads = false;
    bool used_recovery_id = false;
    bool has_this_member = false;  // with its present id and URL
    bool may_elect = false;        // most of its voters run
    std::optional<LogSummary> log = {};
    std::optional<DataSummary> data = {};
    bool hides_log = false;  // it runs a release that does not describe it
    // The log with which it has moved the cluster to other addresses.
    std::optional<LogSummary> moved_log = {};
  };

  struct Archive {
    Status error = {};  // not OK: it cannot be read
    bool has_data = false;
    // The --restore-* flags name it, and a point that was not restored before.
    bool is_named = false;
    // A listed peer runs. Needed only if it has data, without --auto-rejoin.
    bool peer_runs = false;
  };

  Flags flags = {};
  Disk disk = {};
  std::optional<std::vector<Peer>> peers = {};
  bool peers_had_time = false;  // those that do not respond are not starting
  // With --auto-rejoin: all listed members were empty at one moment.
  bool all_empty = false;
  // Those of them that are set to restore, and have not ruled that out.
  std::vector<std::string> restoring_peers = {};
  bool peers_founded = false;  // an empty cluster, since that moment
  std::optional<Archive> archive = {};
};

struct StartPlan {
  enum class Action {
    kOpen,     // runs on the data that it has
    kFound,    // founds an empty cluster
    kJoin,     // gets an id and its data from a running cluster
    kRestore,  // installs a backup, as a cluster of one
    kForce,    // keeps its data, and removes all other members
    kWait,     // changes nothing, and decides again with newer facts
    kRefuse,   // changes nothing, and fails with `status`
  };
  enum class Cause {
    // kOpen
    kHasData,
    kNoRecoveryNeeded,
    kHasSource,
    kIncomplete,  // the node reports what is missing
    // kFound
    kNoBackup,
    kLateFounder,
    // kJoin
    kEmpty,  // may end with all_empty instead
    kHasNewId,
    kDamaged,     // its files are set aside, once the leader agrees
    kSuperseded,  // the same
    // kRestore
    kRestoreFlags,
    kOwnArchive,
    // kForce
    kForceFlag,
    kRecovery,
    // kWait
    kNeedsPeers,    // StartFacts::peers
    kNeedsArchive,  // StartFacts::archive
    kOtherCluster,
    kNotNamed,
    kMayElect,
    kSilentPeers,
    kLaterCommits,
    kOtherLineage,
    kUnknownLog,
    kNotRestorer,
    kPeerRestores,
    kPeersFounded,
    // kWait with --auto-rejoin, and otherwise kRefuse
    kArchiveUnreadable,
    kArchiveHasData,
    kRestoreFlagsOutdated,
    kNothingToRecover,
    // kRefuse
    kFailed,
    kNamedIsDamaged,
  };

  Action action = Action::kOpen;
  Cause cause = Cause::kHasData;
  // For kWait and kRefuse, why, and what an operator can do. For other actions,
  // a warning. OK if there is nothing to say.
  Status status = {};
};

// A pure function. start_plan_test.cc has the table of its cases.
StartPlan DecideStart(const StartFacts& facts);

}  // namespace strata::node
