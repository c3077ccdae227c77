// The part of PeerGate that judges this member, and explains its situation.

#include <algorithm>
#include <chrono>
#include <string>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/cluster/members/peer_gate.h"
#include "node/state/removed.h"

namespace strata::node {
namespace {

// Longer than a peer takes to notice that this member's last process has died.
constexpr Duration kCopyPatience = std::chrono::seconds(10);
// A member that had a leader stops only after this many election timeouts
// without one: an election must not let a foreign peer end a working cluster.
constexpr int kLeaderlessTimeouts = 5;
constexpr Duration kReportLogInterval = std::chrono::seconds(30);

constexpr char kOnlyCopyWarning[] =
    ". Keep this member's data directory, because it may hold the only copy of "
    "acknowledged writes";
constexpr char kReplaceAdvice[] =
    ". Its data is unchanged. If the peers have the right data, move this "
    "member's data directory away and "
    "replace the member; with --auto-rejoin a restart then does that. "
    "Otherwise see docs/recovery.md";
constexpr char kCopyAdvice[] =
    "To run copied volumes as a cluster of their own, use --recover-from and "
    "--recovery-id (docs/recovery.md#copied-volumes)";
constexpr char kTwoClustersAdvice[] =
    ". Both accept writes. Choose one, stop the members of the other, move "
    "their data directories away and replace them "
    "(docs/recovery.md#two-clusters)";

std::string NameOfMember(const Cluster& cluster, MemberId id) {
  const auto record = cluster.Find(id);
  return record && !record->name.empty() ? record->name : HexId(id.value());
}

}  // namespace

bool PeerGate::IsRecent(Time heard) const {
  return member_->world.loop->Now() - heard <= kGreetingLifetime;
}

bool PeerGate::HasLeftBehind(const Process& process) const {
  if (process.relation != Relation::kForeign || !IsRecent(process.heard))
    return false;
  const Lineage& theirs = process.greeting.history.lineage;
  const Lineage own = member_->history.history().lineage;
  if (own.id != 0) return Supersedes(theirs, own);
  return theirs.origin == Origin::kForced &&
         process.greeting.removed != MemberId();
}

Status PeerGate::CheckForcings() {
  const Time now = member_->world.loop->Now();
  for (const auto& [id, process] : processes_) {
    if (!HasLeftBehind(process)) continue;
    const uint64_t lineage = process.greeting.history.lineage.id;
    // To force the stray member again gives up none of this side's members.
    const uint64_t parent = process.greeting.history.lineage.parent;
    if (parent != 0 && witness_->HasDisproved(parent))
      witness_->Disprove(lineage);
    // This member may have been down, while a majority continued without it.
    for (const auto& [other, peer] : processes_) {
      if (peer.relation == Relation::kSame &&
          peer.greeting.disproved == lineage)
        witness_->Disprove(lineage);
    }
    const QuorumWitness::Verdict verdict =
        witness_->Judge(lineage, now - process.forced.value_or(now));
    if (verdict != QuorumWitness::Verdict::kYield) continue;
    return SupersededError(
        Format("a peer was forced into a new cluster without this member: {}{}",
               DescribeMismatch(id, process.greeting), kReplaceAdvice));
  }
  return Status::Ok();
}

Status PeerGate::CheckBelonging() const {
  const bool leaderless =
      !leader_seen_ ||
      member_->world.loop->Now() - *leader_seen_ >=
          kLeaderlessTimeouts * member_->options.election_timeout;
  const std::vector<MemberId> voters = member_->cluster.conf_state().voters;
  size_t foreign_voters = 0;
  std::string working_cluster;
  for (const auto& [id, process] : processes_) {
    if (!IsRecent(process.heard)) continue;
    const auto self = [this] { return HexId(member_->self.value()); };
    if (process.greeting.outdated_process == member_->history.process()) {
      return ForeignHistoryError(
          Format("another process has run as member {} on a copy of {}, and "
                 "has voted or acknowledged entries that this one lacks. Stop "
                 "that process if it is a mistake{}",
                 self(), member_->options.data_dir, kReplaceAdvice));
    }
    if (!leaderless) continue;
    if (process.sees_other_since &&
        process.heard - *process.sees_other_since > kCopyPatience) {
      return ForeignHistoryError(
          Format("another process runs as member {}, so {} is a copy. Its data "
                 "is unchanged. {}",
                 self(), member_->options.data_dir, kCopyAdvice));
    }
    if (process.relation != Relation::kForeign || HasLeftBehind(process))
      continue;
    if (std::ranges::count(voters, id) > 0) ++foreign_voters;
    if (process.greeting.has_leader)
      working_cluster = DescribeMismatch(id, process.greeting);
  }
  // While the other voters could form a quorum, the peer may be the stray one.
  if (working_cluster.empty() || 2 * foreign_voters < voters.size())
    return Status::Ok();
  return ForeignHistoryError(working_cluster + kOnlyCopyWarning +
                             kReplaceAdvice);
}

std::string PeerGate::DescribeTwoClusters() const {
  const auto revisions = [this](Revision theirs) {
    return Format(". This side is at revision {}, and the other at {}{}",
                  member_->history.history().revision, theirs,
                  kTwoClustersAdvice);
  };
  if (rival_ && IsRecent(rival_->heard)) {
    return Format(
        "there are two clusters: this one was forced or recovered while a "
        "majority of the old one kept working, including member {}{}",
        HexId(rival_->member.value()), revisions(rival_->revision));
  }
  for (const auto& [id, process] : processes_) {
    const History& theirs = process.greeting.history;
    if (theirs.lineage.id != disproved_ || !HasLeftBehind(process)) continue;
    return Format(
        "there are two clusters: member {} was forced into a new one while "
        "this one kept working{}",
        NameOfMember(member_->cluster, id), revisions(theirs.revision));
  }
  return "";
}

std::string PeerGate::DescribeRefusal(MemberId member,
                                      const Process& process) const {
  if (process.relation == Relation::kForeign)
    return DescribeMismatch(member, process.greeting);
  if (process.relation == Relation::kUnproven)
    return "the members are comparing their keys";
  if (process.sees_other_since) return "another process runs as this member";
  if (ListsOtherCluster()) {
    return Format(
        "it cannot reach this member, whose --initial-cluster lists only peers "
        "that are not in the cluster. If this member has moved, correct that "
        "flag. {}",
        kCopyAdvice);
  }
  return "it has not admitted this member; its log says why";
}

PeerReport PeerGate::MakeReport() const {
  PeerReport report{.two_clusters = DescribeTwoClusters()};
  for (const MemberId id : stand_ins_.Lasting(member_->world.loop->Now())) {
    const auto record = member_->cluster.Find(id);
    if (!record) continue;
    report.unreachable.push_back(Format(
        "member {} works, but cannot be reached at {}, so it can receive no "
        "snapshot. If it has moved, run `stratactl member update`",
        NameOfMember(member_->cluster, id), Join(record->peer_urls, ",")));
  }
  return report;
}

PeerReport PeerGate::Report() const {
  const MutexLock lock(&mutex_);
  PeerReport report = MakeReport();
  for (const auto& [id, process] : processes_) {
    const auto stream = connected_.find(id);
    // A greeting that no stream has followed came with a refusal.
    const bool admitted = stream != connected_.end() &&
                          (IsConnected(id) || stream->second >= process.heard);
    if (IsRecent(process.heard) && !admitted)
      report.refusals[id] = DescribeRefusal(id, process);
  }
  return report;
}

void PeerGate::LogReport() {
  const Time now = member_->world.loop->Now();
  if (reported_ && now - *reported_ < kReportLogInterval) return;
  const PeerReport report = MakeReport();
  Logger* const logger = member_->world.logger;
  if (!report.two_clusters.empty()) logger->Error(report.two_clusters);
  for (const std::string& text : report.unreachable) logger->Warn(text);
  if (!report.two_clusters.empty() || !report.unreachable.empty())
    reported_ = now;
}

}  // namespace strata::node
