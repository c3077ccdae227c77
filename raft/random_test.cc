#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>

#include "gtest/gtest.h"
#include "raft/testing/random_schedule_testing.h"
#include "tests/correctness/plants/planted.h"

// bazel run //raft:random_test -- --first=N --seeds=N --steps=N
namespace strata::raft {
namespace {

uint64_t first_seed = 1;
uint64_t seeds = 150;
uint64_t plant_seeds = 50;
int steps = 3000;

void Add(const RandomSchedule::Counts& one, RandomSchedule::Counts* all) {
  all->committed += one.committed;
  all->elections += one.elections;
  all->crashes += one.crashes;
  all->changes += one.changes;
  all->snapshots += one.snapshots;
  all->reads += one.reads;
}

TEST(RandomTest, TheInvariantsHoldAndTheClusterRecovers) {
  RandomSchedule::Counts all;
  for (uint64_t seed = first_seed; seed < first_seed + seeds; ++seed) {
    RandomSchedule schedule(seed);
    const std::string violated = schedule.Run(steps);
    ASSERT_EQ(violated, "")
        << "seed=" << seed
        << "\nbazel run //raft:random_test -- --first=" << seed
        << " --seeds=1 --steps=" << steps << "\n"
        << schedule.LastLines();
    Add(schedule.counts(), &all);
  }
  std::cout << seeds << " seeds of " << steps << " steps: " << all.committed
            << " entries committed, " << all.elections << " terms, "
            << all.crashes << " crashes, " << all.changes << " changes, "
            << all.snapshots << " snapshots, " << all.reads << " reads\n";
  // Guard against schedules in which nothing happens. A few seeds, such as the
  // one that repeats a failure, may well have no crash.
  if (seeds < 50) return;
  EXPECT_GT(all.committed, 20 * seeds);
  EXPECT_GT(all.crashes, seeds);
}

TEST(RandomTest, ACandidateThatAppliesItsOwnRemovalDoesNotLead) {
  EXPECT_EQ(RandomSchedule(1939314116).Run(3000), "");
}

TEST(RandomTest, ALeaderThatGetsNoVoteRequestLearnsTheNewerTerm) {
  EXPECT_EQ(RandomSchedule(894973160).Run(3000), "");
}

TEST(RandomTest, TheSameSeedGivesTheSameRun) {
  RandomSchedule one(7);
  RandomSchedule two(7);
  EXPECT_EQ(one.Run(1000), two.Run(1000));
  EXPECT_EQ(one.counts().committed, two.counts().committed);
  EXPECT_EQ(one.counts().elections, two.counts().elections);
}

// Bugs that need a rare order of events are skipped in the quick run; a
// transcript covers each of them (raft/testdata: "mistake="). To see how many
// seeds each needs, pass --plants=2000 --gtest_filter='*IsFound*'.
bool IsRare(std::string_view name) {
  return name == "raft/commit_old_term" || name == "raft/any_read_round" ||
         name == "raft/persist_replaced" || name == "raft/reader_is_quorum";
}

// These bugs matter only after a member has lost acknowledged entries, which
// happens only in the transcripts.
bool NeedsLostEntries(std::string_view name) {
  return name.contains("doubt") || name.starts_with("raft/trust_") ||
         name == "raft/check_only_previous";
}

class PlantedTest : public testing::TestWithParam<planted::Mistake> {};

TEST_P(PlantedTest, IsFound) {
  const planted::Scope mistake(GetParam().name);
  if (NeedsLostEntries(GetParam().name))
    GTEST_SKIP() << "not applicable: no schedule loses acknowledged entries";
  if (IsRare(GetParam().name) && plant_seeds <= 50)
    GTEST_SKIP() << "not applicable: too few seeds for this bug";
  for (uint64_t seed = first_seed; seed < first_seed + plant_seeds; ++seed) {
    RandomSchedule schedule(seed);
    const std::string violated = schedule.Run(steps);
    if (violated.empty()) continue;
    if (seed == first_seed) std::cout << schedule.LastLines();
    std::cout << "| " << GetParam().what << " | " << seed - first_seed + 1
              << " | " << violated << " |\n";
    return;
  }
  FAIL() << "not found";
}

INSTANTIATE_TEST_SUITE_P(Plants, PlantedTest, testing::ValuesIn(planted::All()),
                         [](const auto& info) {
                           return std::string(
                               info.param.name.substr(sizeof "raft"));
                         });

}  // namespace
}  // namespace strata::raft

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  for (int i = 1; i < argc; ++i) {
    const std::string flag = argv[i];
    const size_t equals = flag.find('=');
    if (equals == std::string::npos) continue;
    const uint64_t value = std::stoull(flag.substr(equals + 1));
    if (flag.starts_with("--first=")) strata::raft::first_seed = value;
    if (flag.starts_with("--seeds=")) strata::raft::seeds = value;
    if (flag.starts_with("--plants=")) strata::raft::plant_seeds = value;
    if (flag.starts_with("--steps=")) {
      strata::raft::steps = static_cast<int>(value);
    }
  }
  return RUN_ALL_TESTS();
}
