#include "extras/archive/standby/archive_source.h"

#include <gtest/gtest.h>

#include <chrono>

#include "extras/archive/standby/catch_up.h"
#include "extras/archive/writer/testing/sim_fixture.h"

namespace strata::archive {
namespace {

TEST(ArchiveSourceTest, BacksOffWhileIdleUntilItIsHurried) {
  using namespace std::chrono_literals;
  ArchiveSim sim;
  SimMember& primary = sim.AddAlone();
  primary.options.interval = 30s;
  primary.Start();
  sim.Pass(1s);
  primary.Stop();
  const auto clock = sim.world.NewLoop("standby");
  const auto source = *ArchiveSource::New(
      sim.bucket.NewStore(), {.env = &primary.env, .clock = clock.get()});
  ASSERT_EQ(source->Choose(), Status::Ok());
  EXPECT_EQ(QuietTime(*source->PrimaryInterval()), 34s);
  const auto requests_in_an_hour = [&] {
    const uint64_t before = sim.bucket.calls();
    for (int i = 0; i < 7200; ++i) {
      sim.Pass(500ms);
      if (source->IsReadDue()) CHECK_OK(source->Read(LogIndex(1)));
    }
    return sim.bucket.calls() - before;
  };
  requests_in_an_hour();
  EXPECT_EQ(requests_in_an_hour(), 6U * 60);
  CHECK_OK(source->Read(LogIndex(1)));
  EXPECT_FALSE(source->IsReadDue());
  source->Hurry();
  EXPECT_TRUE(source->IsReadDue());
}

}  // namespace

}  // namespace strata::archive
