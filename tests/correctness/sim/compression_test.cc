#include <gtest/gtest.h>

#include <string>

#include "tests/correctness/plants/planted.h"
#include "tests/correctness/sim/simulation.h"

namespace strata::sim {
namespace {

// Returns the first violation in a few runs, or "".
std::string SimulateCompression() {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    const Outcome outcome = Simulate({.seed = seed,
                                      .duration = std::chrono::seconds(20),
                                      .compression = true});
    if (outcome.violation.empty()) continue;
    return "seed " + std::to_string(seed) + ": " + outcome.violation;
  }
  return "";
}

TEST(SimulatedCompressionTest, MembersWithChangingSettingsAgree) {
  EXPECT_EQ(SimulateCompression(), "");
}

TEST(SimulatedCompressionTest, FindsInjectedBugs) {
  for (const char* name : {"compression/dictionary_not_stored",
                           "compression/snapshot_not_plain"}) {
    const planted::Scope bug(name);
    EXPECT_NE(SimulateCompression(), "") << name;
  }
}

}  // namespace
}  // namespace strata::sim
