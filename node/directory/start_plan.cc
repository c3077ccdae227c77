#include "node/directory/start_plan.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/state/removed.h"

namespace strata::node {
namespace {

using Action = StartPlan::Action;
using Cause = StartPlan::Cause;
using Peer = StartFacts::Peer;

constexpr char kDiscardAdvice[] =
    ", or give those writes up with --recovery-discard-later-commits";

StartPlan WaitBecause(Cause cause, std::string why) {
  return {Action::kWait, cause, UnavailableError(std::move(why))};
}

// --recovery-discard-later-commits overrides it.
StartPlan RefuseRecovery(Cause cause, const std::string& why) {
  return {
      Action::kWait, cause,
      Status(Code::kFailedPrecondition, Format("refusing to recover: {}", why),
             Reason::kLaterCommits)};
}

bool HasOtherLineage(const Peer& peer, const StartFacts::Disk& own) {
  return peer.data && own.data &&
         LineagesDiffer(peer.data->lineage, own.data->lineage);
}

// The log alone does not tell: restored data was never written to it.
bool HasNothingToLose(const std::optional<LogSummary>& log,
                      const std::optional<DataSummary>& data) {
  return log && log->write.index == LogIndex() && data &&
         data->lineage.origin == Origin::kFounded;
}

// A peer with data of another lineage, which no recovery has given up yet.
const Peer* PeerWithOtherData(const StartFacts& facts) {
  for (const Peer& peer : *facts.peers) {
    if (HasOtherLineage(peer, facts.disk) &&
        !HasNothingToLose(peer.log, peer.data) &&
        !WasRecoveredFrom(facts.disk.data->lineage, peer.data->lineage)) {
      return &peer;
    }
  }
  return nullptr;
}

StartPlan OtherLineagePlan(const StartFacts& facts, const Peer& peer,
                           const std::string& advice) {
  return RefuseRecovery(
      Cause::kOtherLineage,
      Format("the logs of different lineages cannot be compared. Member {} has "
             "{}, and member {} has {}. {}",
             facts.flags.name, facts.disk.data->Text(), peer.name,
             peer.data->Text(), advice));
}

// The peer with the latest log, of those that have commits that `own` lacks.
const Peer* PeerWithLaterCommits(const std::vector<Peer>& peers,
                                 const StartFacts::Disk& own) {
  const Peer* latest = nullptr;
  for (const Peer& peer : peers) {
    if (!own.log || !peer.log || HasOtherLineage(peer, own) ||
        !HasLaterCommits(*peer.log, *own.log))
      continue;
    if (latest == nullptr || peer.log->last > latest->log->last) latest = &peer;
  }
  return latest;
}

// The peers whose writes cannot be compared, for people.
std::string PeersWithoutLog(const std::vector<Peer>& peers, bool only_silent) {
  std::vector<std::string> names;
  for (const Peer& peer : peers) {
    if (!peer.log && !(only_silent && peer.responds))
      names.push_back(peer.name);
  }
  return Join(names, ",");
}

// For the member that --recover-from names, if no other can elect a leader.
StartPlan PlanForcing(const StartFacts& facts) {
  const std::vector<Peer>& peers = *facts.peers;
  if (!facts.disk.damage.empty()) {
    return {
        Action::kRefuse, Cause::kNamedIsDamaged,
        FailedPreconditionError(Format(
            "--recover-from names a damaged member ({})", facts.disk.damage))};
  }
  const Peer* const later = PeerWithLaterCommits(peers, facts.disk);
  const Peer* const other = PeerWithOtherData(facts);
  if (!facts.flags.discard_later_commits) {
    if (later != nullptr) {
      return RefuseRecovery(
          Cause::kLaterCommits,
          Format("member {} has later writes than {}: its log ends at {}, and "
                 "this one at {}. Start all members with --recover-from {}{}",
                 later->name, facts.flags.name, PointText(later->log->last),
                 PointText(facts.disk.log->last), later->name, kDiscardAdvice));
    }
    if (other != nullptr) {
      return OtherLineagePlan(
          facts, *other,
          "Choose one: start all members with --recover-from and its name, and "
          "with --recovery-discard-later-commits, which sets the other's files "
          "aside");
    }
    if (const auto old = std::ranges::find_if(peers, &Peer::hides_log);
        old != peers.end()) {
      return RefuseRecovery(
          Cause::kUnknownLog,
          Format(
              "member {} runs etcd or Strata 1.0, and may have later writes. "
              "Start it with this release, so that the logs are compared{}",
              old->name, kDiscardAdvice));
    }
    const std::string silent = PeersWithoutLog(peers, /*only_silent=*/true);
    if (!silent.empty() && !facts.peers_had_time) {
      return WaitBecause(Cause::kSilentPeers,
                         Format("--recover-from: {} may have later writes; "
                                "waiting briefly to compare the logs",
                                silent));
    }
  }
  StartPlan plan{Action::kForce, Cause::kRecovery};
  const std::string unknown = PeersWithoutLog(peers, /*only_silent=*/false);
  if (later != nullptr) {
    plan.status = FailedPreconditionError(Format(
        "the recovery discards the later writes of member {}", later->name));
  } else if (other != nullptr) {
    plan.status = FailedPreconditionError(
        Format("the recovery gives up the data of member {}, {}", other->name,
               other->data->Text()));
  } else if (!unknown.empty()) {
    plan.status = FailedPreconditionError(
        Format("the recovery loses any writes that reached only {}", unknown));
  }
  return plan;
}

// Whether a cluster that has moved did so from another lineage than `own`.
bool IsUnrelated(const Lineage& moved, const Lineage& own) {
  return moved.parent != 0 && !WasRecoveredFrom(moved, own);
}

// For a member that the recovered cluster does not have. A move gives no member
// up, so one that starts late is compared too.
StartPlan PlanYielding(const StartFacts& facts) {
  for (const Peer& peer : *facts.peers) {
    if (facts.flags.discard_later_commits || !facts.disk.log ||
        !peer.used_recovery_id || !peer.moved_log ||
        HasNothingToLose(facts.disk.log, facts.disk.data)) {
      continue;
    }
    if (HasOtherLineage(peer, facts.disk) &&
        IsUnrelated(peer.data->lineage, facts.disk.data->lineage)) {
      return OtherLineagePlan(
          facts, peer,
          "The cluster is recovered from that one. To give this member's data "
          "up, start it with --recovery-discard-later-commits. To keep it "
          "instead, give all members that flag, its name in --recover-from, "
          "and a new --recovery-id");
    }
    if (!HasLaterCommits(*facts.disk.log, *peer.moved_log)) continue;
    return RefuseRecovery(
        Cause::kLaterCommits,
        Format("member {} has later writes than {} had when it recovered the "
               "cluster: its log ends at {}, and that one ended at {}. Start "
               "all members with --recover-from {}, a new --recovery-id and "
               "--recovery-discard-later-commits, which loses the writes since "
               "that recovery. Or give this member's writes up, by starting it "
               "with only that last flag added",
               facts.flags.name, peer.name, PointText(facts.disk.log->last),
               PointText(peer.moved_log->last), facts.flags.name));
  }
  return {Action::kJoin, Cause::kSuperseded};
}

// Nothing if the cluster needs no recovery, or already has this member.
std::optional<StartPlan> PlanRecovery(const StartFacts& facts) {
  if (!facts.peers) return StartPlan{Action::kWait, Cause::kNeedsPeers};
  const std::optional<LogSummary>& log = facts.disk.log;
  bool needless = false;
  bool electing = false;
  for (const Peer& peer : *facts.peers) {
    if (peer.cluster == ClusterId()) continue;
    if (log && peer.cluster != log->cluster) {
      return WaitBecause(
          Cause::kOtherCluster,
          Format("--recover-from: peer {} belongs to cluster {}, but this "
                 "directory to {}; correct --initial-cluster, or empty the "
                 "wrong directory",
                 peer.name, HexId(peer.cluster.value()),
                 HexId(log->cluster.value())));
    }
    if (peer.leads && peer.used_recovery_id && !peer.has_this_member) {
      return PlanYielding(facts);
    }
    needless |= peer.leads || (peer.used_recovery_id && peer.has_this_member);
    electing |= peer.used_recovery_id || peer.may_elect;
  }
  if (needless) return std::nullopt;
  if (facts.flags.recover_from != facts.flags.name) {
    return WaitBecause(
        Cause::kNotNamed,
        Format(
            "--recover-from: member {} has not recovered the cluster yet; "
            "start it on its data, with the same --recovery-id, or see its log",
            facts.flags.recover_from));
  }
  if (!electing) return PlanForcing(facts);
  return WaitBecause(
      Cause::kMayElect,
      "--recover-from: the other members may yet elect a leader; stop them, or "
      "give all members a new --recovery-id");
}

// The warning for a member that ignores its --restore-* flags, if it has any.
Status NotRestoring(const StartFacts::Flags& flags, const std::string& why) {
  if (!flags.restore_flags) return Status::Ok();
  return FailedPreconditionError(Format(
      "not restoring, because {}. The --restore-* flags act only when all "
      "members of a new cluster are empty; remove them once it is restored",
      why));
}

StartPlan PlanWithLog(const StartFacts& facts) {
  const StartFacts::Disk& disk = facts.disk;
  if (facts.flags.force) {
    if (!disk.failure.ok())
      return {Action::kRefuse, Cause::kFailed, disk.failure};
    return {Action::kForce, Cause::kForceFlag,
            FailedPreconditionError(
                "--force-new-cluster compares no logs, and loses any writes "
                "that only other members have")};
  }
  StartPlan plan{Action::kOpen, Cause::kHasData,
                 NotRestoring(facts.flags, "this member has data")};
  if (facts.flags.new_recovery_id && disk.failure.ok()) {
    if (std::optional<StartPlan> recovery = PlanRecovery(facts)) {
      return *std::move(recovery);
    }
    plan = {Action::kOpen, Cause::kNoRecoveryNeeded,
            FailedPreconditionError("--recover-from has no effect, because the "
                                    "cluster needs no recovery")};
  }
  if (disk.failure.ok() && !disk.replacement_agreed && !disk.forgetful) {
    return plan;
  }
  return {Action::kJoin, disk.superseded ? Cause::kSuperseded : Cause::kDamaged,
          plan.status};
}

// With --auto-rejoin a member waits for the operator, and others fail.
StartPlan StopBecause(const StartFacts& facts, Cause cause, Status why) {
  return {facts.flags.auto_rejoin ? Action::kWait : Action::kRefuse, cause,
          std::move(why)};
}

// Only one member restores, so members never have to agree on a point.
StartPlan PlanRestoring(const StartFacts::Flags& flags, Cause cause) {
  if (flags.restorer == flags.name) return {Action::kRestore, cause};
  return WaitBecause(
      Cause::kNotRestorer,
      Format("member {} has yet to restore the cluster, and needs the same "
             "flags and backup for that; see its log",
             flags.restorer));
}

// For a new cluster whose archive has data, and is not what the flags name.
StartPlan PlanWithArchivedData(const StartFacts& facts) {
  const StartFacts::Flags& flags = facts.flags;
  if (flags.restore_archive && !flags.restore_flags) {
    return PlanRestoring(flags, Cause::kOwnArchive);
  }
  // A founder that starts late finds what the others have archived.
  if (facts.archive->peer_runs) return {Action::kFound, Cause::kLateFounder};
  if (flags.restore_flags) {
    return StopBecause(
        facts, Cause::kRestoreFlagsOutdated,
        Status(Code::kAlreadyExists,
               Format("the --restore-* flags may be outdated: the archive {} "
                      "may have later data. To restore its latest state, "
                      "replace them with --archive-bootstrap=restore. To "
                      "restore what they name, set --archive-bootstrap=ignore",
                      flags.archive)));
  }
  return StopBecause(
      facts, Cause::kArchiveHasData,
      Status(Code::kAlreadyExists,
             Format("refusing to found an empty cluster: the archive {} has "
                    "data. To restore it, set --archive-bootstrap=restore (in "
                    "a program: restore_from_archive), or stop the members, "
                    "empty their directories and run `stratautl archive "
                    "restore {}` (docs/recovery.md). To start without that "
                    "data, use another archive, or set "
                    "--archive-bootstrap=ignore (ignore_archived_data)",
                    flags.archive, flags.archive)));
}

StartPlan PlanWithUnreadableArchive(const StartFacts& facts) {
  return StopBecause(
      facts, Cause::kArchiveUnreadable,
      UnavailableError(Format(
          "cannot tell whether the archive has data to restore: {}. Make it "
          "readable, or start empty with --archive-bootstrap=ignore (in a "
          "program: ignore_archived_data)",
          facts.archive->error.message())));
}

// For a member of a cluster that has no data yet.
StartPlan PlanFirstData(const StartFacts& facts) {
  const StartFacts::Flags& flags = facts.flags;
  if (facts.peers_founded) {
    if (!flags.restore_flags) return {Action::kFound, Cause::kLateFounder};
    return WaitBecause(Cause::kPeersFounded,
                       "this member is set to restore, but its peers have "
                       "founded an empty cluster. To restore, stop them, move "
                       "their directories away, and give all members the same "
                       "--restore-* flags. To join them, remove those flags");
  }
  if (!flags.archive.empty()) {
    if (!facts.archive) return {Action::kWait, Cause::kNeedsArchive};
    if (!facts.archive->error.ok()) return PlanWithUnreadableArchive(facts);
    if (facts.archive->has_data && !facts.archive->is_named) {
      return PlanWithArchivedData(facts);
    }
  }
  if (flags.restore_flags) return PlanRestoring(flags, Cause::kRestoreFlags);
  if (!facts.restoring_peers.empty()) {
    return WaitBecause(
        Cause::kPeerRestores,
        Format("not founding an empty cluster while {} may have a backup to "
               "restore. If this lasts, give all members the same --restore-* "
               "and --archive-* flags",
               Join(facts.restoring_peers, ",")));
  }
  if (flags.recover_from.empty()) return {Action::kFound, Cause::kNoBackup};
  return StopBecause(
      facts, Cause::kNothingToRecover,
      UnavailableError(
          Format("--recover-from is set, but all members are empty; give {} "
                 "its data, or remove the flag to found an empty cluster",
                 flags.recover_from)));
}

}  // namespace

StartPlan DecideStart(const StartFacts& facts) {
  const StartFacts::Flags& flags = facts.flags;
  const StartFacts::Disk& disk = facts.disk;
  // Only a member that has asked for its removal may come back after it.
  if (!disk.failure.ok() &&
      (!flags.auto_rejoin ||
       (IsMemberRemoved(disk.failure) && !disk.replacement_agreed))) {
    return {Action::kRefuse, Cause::kFailed, disk.failure};
  }
  if (disk.has_new_id) return {Action::kJoin, Cause::kHasNewId};
  if (disk.contents == Contents::kLog) return PlanWithLog(facts);
  if (flags.auto_rejoin) {
    if (disk.contents == Contents::kRemains || disk.had_id) {
      return {Action::kJoin, Cause::kDamaged,
              NotRestoring(flags, "this member has had data")};
    }
  } else if (flags.has_source) {
    return {Action::kOpen, Cause::kHasSource};
  } else if (disk.contents == Contents::kRemains) {
    return {Action::kOpen, Cause::kIncomplete};
  }
  if (flags.join_existing) {
    return {Action::kJoin, Cause::kEmpty,
            NotRestoring(flags, "this member joins an existing cluster")};
  }
  if (flags.auto_rejoin && !facts.all_empty) {
    return {Action::kJoin, Cause::kEmpty};
  }
  return PlanFirstData(facts);
}

}  // namespace strata::node
