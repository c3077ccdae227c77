#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {

// The kinds of fault. The seed selects a subset for each run.
enum class Fault {
  kBadNetwork,   // messages are lost, late, repeated
  kIsolate,      // one member is partitioned
  kSplit,        // two halves
  kOneWay,       // one member can only send, or only receive
  kFlap,         // cut and healed many times
  kKill,         // kill -9
  kPowerLoss,    // some unsynced data is lost
  kPowerAtDisk,  // the same in the middle of a disk operation
  kAllLose,      // all members lose power
  kPause,        // a process is paused
  kSlowDisk,
  kStalledDisk,
  kFullDisk,
  kTransfer,  // leadership is transferred
  kAddMember,
  kRemoveMember,
  kPromote,
  kLongDown,  // a member is down until it needs a snapshot
  kRot,       // a bit flips on a member's disk
  // Targeted combinations, timed to do the most harm (aimed.cc).
  kLongCut,     // a member is partitioned until it needs a snapshot
  kInstall,     // the same, and it loses power while installing it
  kElections,   // leaders, and members that just voted, crash repeatedly
  kOldMail,     // a paused leader is deposed, and gets only old messages
  kOldLeases,   // the same, until leases expire that were renewed elsewhere
  kCrashLoop,   // repeated power losses in the middle of a write
  kLoseLeader,  // the leader crashes with entries that its disk lacks
  // Injected before a start, in addition to other faults, in some runs.
  kStaleTable,  // members as etcd 3.5.1 to 3.5.19 leave them in the database
  kGhosts,      // as etcdctl 3.4 does: with those of another cluster
  // A bit flips in a file that is open and verified; in some runs, often.
  kIndexRot,
  kDatabaseRot,
  // Only with auto_rejoin (losses.cc).
  kWipe,         // a member loses its disk
  kCrashRejoin,  // a member that is rejoining crashes
  kEmptyMember,  // a new member starts, and no operator adds it
  // The next two faults stall all members together. Some runs inject them in
  // addition to the other faults.
  kAllPause,       // as when their host takes a snapshot
  kAllDisksStall,  // as when their storage network hangs
  // One file of a member's log is damaged while a minority lags (aimed.cc).
  // Some runs without auto_rejoin inject it in addition to the other faults.
  kBareMajority,
};
inline constexpr size_t kFaults = 36;
// The number of faults that are scheduled on their own.
inline constexpr size_t kStrikes = 26;
std::string_view FaultName(Fault fault);

// Injects faults into a cluster, and heals them.
class Nemesis {
 public:
  // `goes_down` is called before a member is killed.
  Nemesis(Cluster* cluster, uint64_t seed,
          std::function<void(Member*)> goes_down);

  // Call before Start() for clients that cannot expect DataLoss.
  void SpareOpenDatabases() { spares_databases_ = true; }
  // Call before Start() to leave out the faults for which `allows` is false.
  void Allow(const std::function<bool(Fault)>& allows);
  void Start();
  // Cuts the power of a member that is up, and starts it again soon.
  void Reboot(Member* member);
  // Stops injecting faults, heals all that can be healed, and starts the
  // members.
  void Recover();
  // A message was delivered.
  void Heard(const raft::Message& message);
  // A snapshot is about to arrive.
  void SnapshotComes(MemberId to);
  // Handles members that stopped themselves or lost power. Call it often.
  // Returns a violation, or "".
  std::string Attend();

  // Whether the operator has tried to remove this id.
  bool WasRemoved(MemberId id) const { return removed_.contains(id); }

  const std::array<uint64_t, kFaults>& counts() const { return counts_; }
  std::string LastLines() const;
  // Called with each line of the trace.
  using OnLine = std::function<void(Time, const std::string&)>;
  void SetOnLine(OnLine on_line) { on_line_ = std::move(on_line); }

 private:
  void Schedule();
  void Strike();
  void Bring(Fault fault);
  void BringNetwork(Fault fault);
  void BringMember(Fault fault, Member* member);
  void BringMembership(Fault fault);
  Ways WaysOf(Fault fault, size_t a) const;
  // Cuts the links, and heals them after `time`.
  void CutFor(const Ways& ways, Duration time);
  void Flap(int times, const Ways& cut);
  void BringAimed(Fault fault);
  void CutLong(bool power_loss_at_install);
  void Elections(int times);
  void OldMail();
  void OldLeases();
  void CrashLoop(Member* member);
  void LoseLeader();
  void LagMinorityLater();
  // Takes all members but `lagging` down, and damages the log of `victim`.
  void DamageBareMajority(Member* victim, const DirectoryImage& older,
                          const std::vector<Member*>& lagging);
  Member* Find(MemberId id);
  Member* AnyUpBut(const Member* member);
  void AddMember();
  void RemoveMember();
  void Promote();
  Member* AnyUp() { return AnyUpBut(nullptr); }
  size_t CountUp() const;
  void Down(Member* member, bool power_loss);
  void StartLater(Member* member, Duration delay);
  void SpoilTable(Member* member);
  void RotOpenFiles(Fault fault);
  // Injects `fault` into all members together, every few seconds.
  void StallAllLater(Fault fault);
  // Restarts a member that has found damage. Returns a violation, or "".
  std::string AttendDamage(Member* member);
  bool rejoins() const { return cluster_->member(0).options().auto_rejoin; }
  void StrikeRejoin();
  void Wipe();
  bool SurvivesLossOf(const Member& victim);
  // Also records the time, if it returns true.
  bool OperatorMayChangeMembers();
  size_t CountImpaired() const;
  std::string AttendRejoin(Member* member);
  void Later(Duration delay, std::function<void()> function);
  Duration Draw(int64_t ms_min, int64_t ms_max);
  void Trace(const std::string& line);

  Cluster* const cluster_;
  Random random_;
  const std::function<void(Member*)> goes_down_;
  std::unique_ptr<SimLoop> loop_;
  std::vector<Fault> chosen_;
  Random tables_;  // a separate generator
  std::optional<Fault> spoils_;
  Random rot_;  // for the open files
  Random stalls_;
  std::optional<Fault> stalls_all_;
  Random files_;  // for kBareMajority
  bool damages_logs_ = false;
  // Until when a member that has raised the CORRUPT alarm keeps running.
  std::map<Member*, Time> damaged_until_;
  double mean_seconds_ = 3;
  bool recovering_ = false;
  bool spares_databases_ = false;
  bool spares_indexes_ = false;
  bool changing_members_ = false;
  size_t added_ = 0;
  std::vector<Member*> starting_;  // to be started later
  // The remaining number of power losses soon after a start, by member.
  std::map<Member*, int> crash_loops_;
  bool killing_voters_ = false;
  bool crash_at_install_ = false;
  // Each member's last known configuration, and for how long it has had that.
  struct Seen {
    raft::ConfState members = {};
    Time since = {};
    Time until = {};
  };
  std::map<const Member*, Seen> seen_;
  std::map<const Member*, Time> impaired_since_;
  std::set<MemberId> removed_;
  Time no_wipe_until_ = {};
  OnLine on_line_;
  std::string unable_;  // why a member does not start
  std::array<uint64_t, kFaults> counts_{};
  std::vector<std::string> lines_;
};

}  // namespace strata::sim
