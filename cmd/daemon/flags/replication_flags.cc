#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/format.h"
#include "cmd/daemon/flags/complete.h"
#include "cmd/daemon/flags/flag_groups.h"

namespace strata::daemon {
namespace {

// Unlike raft's, these snapshots copy the whole store.
constexpr uint64_t kReplicationSnapshotCount = 200'000;

// The flags that begin with `prefix`, apart from "experimental-".
struct Inapplicable {
  std::string_view prefix;
  std::string_view why;
};

constexpr std::string_view kNoPeers =
    "instances find each other through the database, and open no peer port";
constexpr std::string_view kNoRaft =
    "the database orders the writes, so there is no raft election or raft log";
constexpr std::string_view kNoMembership =
    "there is no raft membership to change or recover; an instance joins by "
    "starting, also with an empty directory";
constexpr std::string_view kNoComparison =
    "instances have no peer port to compare hashes through; run `stratactl "
    "endpoint hashkv --cluster`";
constexpr std::string_view kNoRestore =
    "restore the backup into a directory with stratautl, and start one "
    "instance on it with an empty database";
constexpr std::string_view kNoCheckpoints =
    "leases keep their remaining time through changes of the leader without "
    "them";

constexpr Inapplicable kInapplicable[] = {
    {"listen-peer-urls", kNoPeers},
    {"initial-advertise-peer-urls", kNoPeers},
    {"initial-cluster", kNoPeers},
    {"discovery", kNoPeers},
    {"peer-", kNoPeers},
    {"heartbeat-interval", kNoRaft},
    {"election-timeout", kNoRaft},
    {"initial-election-tick-advance", kNoRaft},
    {"pre-vote", kNoRaft},
    {"avoid-leadership", kNoRaft},
    {"raft-", kNoRaft},
    {"snapshot-catch", kNoRaft},
    {"snapshot-send-", kNoRaft},
    {"max-wals", kNoRaft},
    {"max-snapshots", kNoRaft},
    {"strict-reconfig-check", kNoMembership},
    {"max-learners", kNoMembership},
    {"auto-promote-learners", kNoMembership},
    {"auto-rejoin", kNoMembership},
    {"force-new-cluster", kNoMembership},
    {"recover", kNoMembership},
    {"downgrade-check-time", "the database's etcd level is fixed"},
    {"divergence-check", kNoComparison},
    {"initial-corrupt-check", kNoComparison},
    {"corrupt-check-time", kNoComparison},
    {"compact-hash-check-", kNoComparison},
    {"restore-", kNoRestore},
    {"standby-", "a standby follows an archive, not a database"},
    {"enable-lease-checkpoint", kNoCheckpoints},
};

Status RefuseInapplicable(const line::Flags& flags) {
  constexpr std::string_view kExperimental = "experimental-";
  std::string refusals;
  for (const line::Flag& flag : flags.all()) {
    std::string_view name = flag.name;
    if (name.starts_with(kExperimental)) {
      name.remove_prefix(kExperimental.size());
    }
    const auto* const found = std::ranges::find_if(
        kInapplicable,
        [&](const Inapplicable& one) { return name.starts_with(one.prefix); });
    if (!flag.has_value || found == std::end(kInapplicable)) continue;
    refusals += Format("--{} does not apply with --replication-url: {}.\n",
                       flag.name, found->why);
  }
  if (refusals.empty()) return Status::Ok();
  return InvalidArgumentError(
      Format("{}Remove each from the command line, the ETCD_ variables or the "
             "configuration file.",
             refusals));
}

}  // namespace

void AddReplicationFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Replication through PostgreSQL (Strata only)");
  // Not as text, whose value a warning may quote.
  flags->AddCustom(
      "replication-url", "",
      "Keep the data in this PostgreSQL database instead of using raft: "
      "postgres://user@host/database, or any libpq connection string. "
      "--data-dir is then a copy that can be thrown away. Give the password in "
      "PGPASSWORD or ~/.pgpass.",
      line::Store(&options->replication_url,
                  [](const std::string& url) { return url; }));
  flags->Add("replication-name", &options->replication_name,
             "Prefix of the tables. Instances with the same name share a "
             "store; other names in the database are independent.");
  flags->Add("replication-timeout", &options->node.replication_timeout,
             "How long a request waits for the database, from 100ms to 1h.");
}

Status CompleteReplication(const line::Flags& flags, StratadOptions* options) {
  node::NodeOptions* const node = &options->node;
  if (options->replication_url.empty()) {
    // A secret that expands to nothing must not start a separate, empty store.
    for (const char* name : {"replication-name", "replication-timeout"}) {
      if (!HasValue(flags, name)) continue;
      return InvalidArgumentError(
          Format("--{} requires --replication-url", name));
    }
    if (!flags.Given("replication-url")) return Status::Ok();
    return InvalidArgumentError(
        "--replication-url is empty; name the database, or omit the flag to "
        "keep the data in --data-dir");
  }
  RETURN_IF_ERROR(RefuseInapplicable(flags));
  if (node->lease_checkpoints || node->corruption_check.compactions ||
      options->initial_corrupt_check) {
    return InvalidArgumentError(
        "the --feature-gates for lease checkpoints and corruption checks do "
        "not apply with --replication-url; remove them");
  }
  if (options->archive_bootstrap == server::ArchiveBootstrap::kRestore) {
    return InvalidArgumentError(Format(
        "--archive-bootstrap=restore does not apply with --replication-url: {}",
        kNoRestore));
  }
  if (node->backend != BackendKind::kBtree) {
    return InvalidArgumentError("--replication-url requires --backend=btree");
  }
  if (node->replication_timeout < std::chrono::milliseconds(100) ||
      node->replication_timeout > std::chrono::hours(1)) {
    return InvalidArgumentError(
        "--replication-timeout must be from 100ms to 1h");
  }
  if (node->snapshot_bytes == 0) node->snapshot_bytes = UINT64_MAX;
  if (!HasValue(flags, "snapshot-count") || node->snapshot_count == 0) {
    node->snapshot_count = kReplicationSnapshotCount;
  }
  return Status::Ok();
}

}  // namespace strata::daemon
