#include <gtest/gtest.h>

#include <string>

#include "tests/correctness/plants/planted.h"
#include "tests/correctness/sim/simulation.h"

namespace strata::sim {
namespace {

constexpr uint64_t kSeeds = 12;

// Checks that the simulator detects injected bugs. These are found quickly; to
// search for all of them: bazel run -c opt //tests/correctness/sim:find_plants
class PlantsTest : public ::testing::TestWithParam<const char*> {};

TEST_P(PlantsTest, IsFound) {
  const planted::Scope mistake(GetParam());
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const SimulationOptions options{.seed = seed,
                                    .duration = std::chrono::seconds(20)};
    if (!Simulate(options).violation.empty()) return;
  }
  FAIL() << "not found in " << kSeeds << " seeds";
}

INSTANTIATE_TEST_SUITE_P(
    Soon, PlantsTest,
    ::testing::Values("raft/keep_conflicts", "raft/heartbeat_commits_all",
                      "wal/skip_file_sync", "wal/sync_late",
                      "server/answer_at_append", "server/skip_hard_state",
                      "server/snapshot_voters_from_table",
                      "server/read_locally", "server/replay_applied_entries",
                      "server/skip_entries_at_restart",
                      "server/expire_as_follower", "server/propose_again",
                      "damage/index_damage_hides_keys",
                      "damage/trust_verified_page", "server/refuse_after_apply",
                      "server/build_before_charge"));

}  // namespace
}  // namespace strata::sim
