// Simulates a power loss at every disk operation of a node: creating the
// directory, puts, backend commits, rotations, raft snapshots and restarts.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "base/testing/fake_env.h"
#include "node/testing/sim_node.h"

namespace strata::node {
namespace {

constexpr size_t kMaskedThings = 3;     // every subset of these
constexpr uint64_t kRandomSubsets = 4;  // of all

std::string KeyOf(int64_t i) { return "key" + std::to_string(i % 7); }
std::string ValueOf(int64_t i) {
  return "value " + std::to_string(i) + std::string(i % 5 * 300, '.');
}
// The i-th put, from 0, of this test has this revision.
Revision RevisionOf(int64_t i) { return Revision(i + 2); }

void Configure(SimNode* node, BackendKind backend) {
  NodeOptions& options = node->options();
  options.snapshot_count = 12;
  options.snapshot_catch_up_entries = 3;
  options.max_wals = 1;
  options.max_snapshots = 1;
  options.wal_segment_bytes = 8 << 10;
  options.batch_changes = 9;
  options.backend = backend;
}

// Puts until one fails. Returns the total number acknowledged.
int64_t Work(SimNode* node, int64_t begin, int64_t end) {
  for (int64_t i = begin; i < end; ++i) {
    const StatusOr<Revision> put = node->Put(KeyOf(i), ValueOf(i));
    if (!put.ok()) return i;
    EXPECT_EQ(*put, RevisionOf(i));
    if (i % 6 == 5) node->RunFor(std::chrono::milliseconds(150));
  }
  return end;
}

// The workload: open, write, kill, open and write again. Returns the number of
// acknowledged puts.
int64_t Live(FakeEnv* env, BackendKind backend, bool fsync) {
  SimNode node(env);
  Configure(&node, backend);
  node.options().fsync = fsync;
  if (!node.Open().ok()) return 0;
  const int64_t first = Work(&node, 0, 30);
  if (first < 30 || !node.Open().ok()) return first;
  return Work(&node, 30, 40);
}

// Returns "" if all acknowledged puts are intact, at most the put in flight was
// added, and the node can continue.
std::string Violation(FakeEnv* env, BackendKind backend, int64_t acknowledged) {
  SimNode node(env);
  Configure(&node, backend);
  if (const Status opened = node.Open(); !opened.ok()) {
    return "does not open: " + opened.ToString();
  }
  const int64_t there = node->store()->revision() - RevisionOf(0) + 1;
  if (there < acknowledged || there > acknowledged + 1) {
    return std::to_string(there) + " puts are there";
  }
  for (int64_t i = 0; i < there; ++i) {
    if (node.Get(KeyOf(i), RevisionOf(i)) != ValueOf(i)) {
      return "put " + std::to_string(i) + " is not as it was";
    }
  }
  if (Work(&node, there, there + 2) != there + 2) return "takes no puts";
  if (!node.Open().ok()) return "does not open again";
  if (node.Get(KeyOf(there + 1)) != ValueOf(there + 1)) return "lost a new put";
  if (node->membership().members.size() != 1) return "forgot its member";
  return "";
}

// Returns the first violation among all outcomes of the power loss.
std::string ViolationAfter(const FakeEnv& env, BackendKind backend,
                           int64_t acknowledged) {
  const size_t things = std::min(env.UnsyncedThings(), kMaskedThings);
  for (uint64_t mask = 0; mask < (uint64_t{1} << things); ++mask) {
    const std::string found = Violation(
        env.AfterPowerLoss(PowerLoss::Mask(mask)).get(), backend, acknowledged);
    if (!found.empty()) return found + " (mask " + std::to_string(mask) + ")";
  }
  for (uint64_t seed = 0; seed < kRandomSubsets; ++seed) {
    const std::string found =
        Violation(env.AfterPowerLoss(PowerLoss::Random(seed)).get(), backend,
                  acknowledged);
    if (!found.empty()) return found + " (seed " + std::to_string(seed) + ")";
  }
  return "";
}

struct Outcome {
  uint64_t points = 0;
  std::string violation;
};

// At every `stride`-th operation.
Outcome LosePowerEverywhere(BackendKind backend, bool fsync,
                            uint64_t stride = 1) {
  for (uint64_t point = 1;; point += stride) {
    FakeEnv env;
    env.PowerOffAt(point);
    const int64_t acknowledged = Live(&env, backend, fsync);
    if (!env.powered_off()) return {point - 1, ""};
    const std::string violation = ViolationAfter(env, backend, acknowledged);
    if (violation.empty()) continue;
    return {point, "power off at operation " + std::to_string(point) + ", " +
                       std::to_string(acknowledged) +
                       " puts acknowledged: " + violation};
  }
}

TEST(NodeCrash, NothingAcknowledgedIsLostAtAnyDiskOperation) {
  const Outcome outcome =
      LosePowerEverywhere(BackendKind::kBtree, /*fsync=*/true);
  EXPECT_EQ(outcome.violation, "");
  EXPECT_GT(outcome.points, 100u);  // commits, rotations, snapshots, restarts
  RecordProperty("crash_points", static_cast<int>(outcome.points));
}

TEST(NodeCrash, NothingAcknowledgedIsLostOverLeveldb) {
  const Outcome outcome =
      LosePowerEverywhere(BackendKind::kLevelDb, /*fsync=*/true, /*stride=*/3);
  EXPECT_EQ(outcome.violation, "");
  EXPECT_GT(outcome.points, 100u);
}

// An injected bug: acknowledged writes are never synced.
TEST(NodeCrash, FindsAnAcknowledgementBeforeTheSync) {
  EXPECT_NE(LosePowerEverywhere(BackendKind::kBtree, /*fsync=*/false).violation,
            "");
  EXPECT_NE(
      LosePowerEverywhere(BackendKind::kLevelDb, /*fsync=*/false).violation,
      "");
}

}  // namespace
}  // namespace strata::node
