// Clocks jump and members crash. All members must give the same answers about
// times, and no answer may be wrong.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "engine/read/stamps.h"
#include "engine/stamp.h"
#include "engine/store/pinned_reader.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {
namespace {

class ClockJumpTest : public testing::TestWithParam<uint64_t> {
 protected:
  // A true time, and the revision that was current then.
  struct Moment {
    Timestamp time;
    Revision revision;
    bool between_good_clocks = false;
  };

  static node::NodeOptions FrequentSnapshots() {
    node::NodeOptions options;
    options.snapshot_count = 10;
    options.snapshot_catch_up_entries = 2;
    return options;
  }

  void Write(Member* member, bool good_clock) {
    if (!moments_.empty() && !good_clock) {
      moments_.back().between_good_clocks = false;
    }
    const Revision revision = cluster_.Put(member, "k", "v").value();
    cluster_.RunFor(std::chrono::milliseconds(random_.Between(1, 1500)));
    moments_.push_back({engine::TimestampOf(SimOptions().wall_start_ns +
                                            cluster_.world().Now().count()),
                        revision, good_clock});
    cluster_.RunFor(std::chrono::milliseconds(1));
  }

  // A follower misses a round of writes, of which some have a wrong clock.
  void RunRound() {
    Member* const leader = cluster_.WaitForLeader();
    Member* const absent = cluster_.Follower();
    absent->LosePower(random_.Next());
    for (int i = 0; i < 8; ++i) Write(leader, /*good_clock=*/true);
    const Duration error = std::chrono::days(random_.Between(1, 5000));
    Member* const wrong = random_.OneIn(2) ? leader : cluster_.Follower();
    wrong->SetClockError(random_.OneIn(2) ? error : -error);
    for (uint64_t i = random_.Between(1, 4); i > 0; --i) Write(wrong, false);
    wrong->SetClockError({});
    for (int i = 0; i < 3; ++i) Write(leader, /*good_clock=*/true);
    ASSERT_EQ(absent->Start(), Status::Ok());
    cluster_.RunFor(std::chrono::seconds(3));
  }

  Random random_{GetParam()};
  Cluster cluster_{{.seed = GetParam(), .node = FrequentSnapshots()}};
  std::vector<Moment> moments_;
};
INSTANTIATE_TEST_SUITE_P(Seeds, ClockJumpTest, testing::Range<uint64_t>(1, 9));

TEST_P(ClockJumpTest, OnlyTheTimesOfAWrongClockAreRefused) {
  cluster_.network().HideClocks();
  ASSERT_EQ(cluster_.StartAll(), Status::Ok());
  cluster_.RunFor(std::chrono::seconds(3));
  for (int round = 0; round < 4; ++round) RunRound();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const auto reader = cluster_.member(i)->store()->Pin();
    engine::StampReader stamps(*reader->keyspace());
    std::string times = "revisions, and their seconds:";
    for (Revision at(2); at <= reader->revision(); ++at) {
      const int64_t nanos = stamps.At(at).value().micros * 1000;
      times +=
          " " + std::to_string(at.value()) + "=" +
          std::to_string(
              static_cast<double>(nanos - SimOptions().wall_start_ns) / 1e9);
    }
    SCOPED_TRACE(times);
    for (const Moment& moment : moments_) {
      const engine::TimeBounds bounds =
          engine::BoundsAt(*reader->keyspace(), moment.time).value();
      ASSERT_LE(bounds.earliest, moment.revision);
      ASSERT_GE(bounds.latest, moment.revision);
      ASSERT_EQ(bounds.Exact().status().reason(), moment.between_good_clocks
                                                      ? Reason::kNone
                                                      : Reason::kAmbiguousTime)
          << "at revision " << moment.revision;
    }
  }
}

}  // namespace
}  // namespace strata::sim
