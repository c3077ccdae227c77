#include <chrono>
#include <cstdint>

#include "base/cli/numbers.h"
#include "cmd/daemon/flags/bootstrap_flags.h"
#include "cmd/daemon/flags/flag_groups.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

Status TakeMilliseconds(uint64_t count, Duration* duration) {
  if (count > UINT32_MAX) return line::RangeError();
  *duration = std::chrono::milliseconds(count);
  return Status::Ok();
}

void AddAutomationFlags(node::NodeOptions* node, line::Flags* flags) {
  flags->Add("auto-promote-learners", &node->auto_promote_learners,
             "Strata only: as the leader, promote a learner as soon as it has "
             "caught up.");
  flags->Add("auto-rejoin", &node->auto_rejoin,
             "Strata only: if this member's data is lost or damaged, set it "
             "aside and rejoin the cluster under a new ID. Set it on all "
             "members.");
  flags->Add("avoid-leadership", &node->avoid_leadership,
             "Strata only: lead only while no other member can, and transfer "
             "leadership as soon as one has caught up.");
}

}  // namespace

void AddClusteringFlags(StratadOptions* options, line::Flags* flags) {
  node::NodeOptions* const node = &options->node;
  flags->Group("Clustering");
  AddUrls("initial-advertise-peer-urls", &node->initial_advertise_peer_urls,
          "Peer URLs that a new member advertises; they determine its ID.",
          flags);
  flags->AddCustom(
      "initial-cluster", "",
      "Initial members, as name=url,...; by default only this member.",
      line::Store(&node->initial_cluster, TidyInitialCluster));
  flags->Add("initial-cluster-token", &node->initial_cluster_token,
             "Token that makes a new cluster's cluster and member IDs unique.");
  flags->AddCustom(
      "initial-cluster-state", "new",
      "new, or existing to join a cluster that has added this "
      "member. Ignored once the member has data.",
      line::Store(&options->join_existing,
                  OneOf<bool>({{"new", false}, {"existing", true}})));
  AddBootstrapFlags(&options->bootstrap, flags);
  AddUrls("advertise-client-urls", &node->advertise_client_urls,
          "Client URLs that this member advertises.", flags);
  AddUrls("listen-peer-urls", &options->listen_peer_urls,
          "Comma-separated URLs to listen on for peer traffic. Without this or "
          "--initial-cluster, the member runs as a single node and opens no "
          "peer port.",
          flags);
  AddChecked("heartbeat-interval", &node->heartbeat_interval, "100",
             "Milliseconds between a leader's heartbeats.", TakeMilliseconds,
             flags);
  AddChecked("election-timeout", &node->election_timeout, "1000",
             "Milliseconds without a heartbeat before a follower starts an "
             "election; randomized up to twice this value.",
             TakeMilliseconds, flags);
  flags->Add("initial-election-tick-advance",
             &node->initial_election_tick_advance,
             "Shorten the first election timeout at startup if enough members "
             "are up and there is no leader.");
  flags->Add("pre-vote", &node->pre_vote,
             "Run raft's pre-vote phase, so that a rejoining member does not "
             "disrupt the cluster.");
  flags->Add("strict-reconfig-check", &node->strict_reconfig_check,
             "Reject membership changes that could cause a loss of quorum.");
  flags->Add("max-learners", &node->max_learners,
             "Maximum number of learners; use the same value on all members.");
  for (const char* flag :
       {"experimental-downgrade-check-time", "downgrade-check-time"}) {
    flags->Add(flag, &node->downgrade_check_period,
               "Interval at which the leader checks the members' versions.");
  }
  AddAutomationFlags(node, flags);
  flags->AddCustom(
      "etcd-level", "3.5",
      "Strata only: etcd release to be compatible with: 3.4, 3.5, 3.6 or 3.7. "
      "If unset, an existing directory or restored backup keeps its level, and "
      "a new member uses its cluster's.",
      line::Store(&node->level, Level::Parse));
}

void AddSnapshotSendFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Snapshot transfer");
  node::NodeOptions* const node = &options->node;
  line::Flag* const rate = flags->AddSize(
      "snapshot-send-bytes-per-second", &node->snapshot_send.bytes_per_second,
      "Strata only: rate limit for sending a snapshot to a member (0: no "
      "limit; auto: as fast as keeps writes quick). Exceeded if the leader "
      "would otherwise compact the log that follows the snapshot.");
  rate->shown_default = "auto";
  rate->set = [options, set_size = rate->set](const std::string& value) {
    options->adapt_snapshot_rate = value == "auto";
    return options->adapt_snapshot_rate ? Status::Ok() : set_size(value);
  };
  flags->Add("snapshot-send-compressed", &node->snapshot_send.compress,
             "Strata only: use zstd between Strata members.");
}

void AddCorruptionFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Corruption checks");
  node::CorruptionCheckOptions* const check = &options->node.corruption_check;
  flags->Add(
      "divergence-check", &check->divergence,
      "Strata only: raise the CORRUPT alarm if the members' running checksums "
      "differ, or their key hashes after a start.");
  flags->Add("experimental-initial-corrupt-check",
             &options->initial_corrupt_check,
             "Compare the key hash with peers before serving clients, and exit "
             "if it differs.");
  for (const char* name :
       {"corrupt-check-time", "experimental-corrupt-check-time"}) {
    flags->Add(name, &check->period,
               "Interval at which the leader compares the key hashes of all "
               "members (0: never).");
  }
  flags->Add("experimental-compact-hash-check-enabled", &check->compactions,
             "As the leader, compare the key hashes of all members after each "
             "compaction.");
  for (const char* name :
       {"compact-hash-check-time", "experimental-compact-hash-check-time"}) {
    flags->Add(name, &check->compaction_period,
               "Interval between checks for new compactions.");
  }
}

void AddLeaseFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Leases");
  flags->Add(
      "experimental-enable-lease-checkpoint", &options->node.lease_checkpoints,
      "As the leader, replicate the remaining TTL of long leases every five "
      "minutes, so that leader changes do not extend them indefinitely.");
  flags->Add("experimental-enable-lease-checkpoint-persist",
             &options->node.persist_lease_checkpoints,
             "Keep lease checkpoints across restarts (always on from level "
             "3.6); requires --experimental-enable-lease-checkpoint.");
}

}  // namespace strata::daemon
