#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "extras/archive/writer/testing/sim_fixture.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;

class RetentionTest : public testing::Test, protected ArchiveSim {
 protected:
  SimMember& StartWith(Duration retention, const SimLog* history = nullptr) {
    SimMember& member = AddAlone(history);
    member.options.base_interval = 10s;
    member.options.retention = retention;
    member.Start();
    Pass(0s);
    return member;
  }
};

TEST_F(RetentionTest, KeepsThePeriodRestorableAndLittleMore) {
  StartWith(30s);
  Load(30);
  for (int i = 0; i < 20; ++i) {
    Load(3);
    const auto first = static_cast<size_t>(std::stoi(Ranges()));
    EXPECT_EQ(Ranges(), std::to_string(first) + "-" + Last());
    EXPECT_GE(log.size() - first, 2U * 30);
    EXPECT_LE(log.size() - first, 2U * 46);
  }
}

TEST_F(RetentionTest, NeverDeletesTheLastChain) {
  StartWith(8s);
  Load(5);
  Pass(10min);
  EXPECT_EQ(Ranges(), "11-11");
}

TEST_F(RetentionTest, ZeroDeletesNothing) {
  StartWith(0s);
  Load(60);
  EXPECT_EQ(bucket.calls(StoreCall::kDelete), 0U);
}

TEST_F(RetentionTest, KeepsTheChainBeforeAnIncompleteBase) {
  SimMember& member = StartWith(30s);
  Load(12);
  const BaseName second = Timelines().front().bases.at(1);
  CHECK_OK(store->Delete(second.PartName(0)));
  member.damage = DataLossError("no further base");
  Pass(2min);
  EXPECT_EQ(Timelines().front().bases.size(), 2U);
}

TEST_F(RetentionTest, DeletesEndedAncestorsButNoOtherTimeline) {
  SimLog unrelated;
  Write(&unrelated);
  StartWith(0s, &unrelated).Stop();
  SimMember& member = StartWith(30s);
  Load(2);
  member.Stop();
  member.forced = true;
  member.Start();
  Pass(25s);
  EXPECT_EQ(Ranges(), "1-1 | 1-5 | 5-5");
  Pass(15s);
  EXPECT_EQ(Ranges(), "1-1 | 5-5");
}

TEST_F(RetentionTest, DeletesAnAbandonedRestoreOfItsAncestor) {
  SimMember& member = StartWith(30s);
  Load(2);
  member.Stop();
  CHECK_OK(reader.PutTimeline({.id = TimelineId(2),
                               .number = 2,
                               .parent = {.timeline = Timelines()[0].id()}}));
  member.forced = true;
  member.Start();
  Pass(25s);
  EXPECT_EQ(Timelines().size(), 3U);
  Pass(15s);
  EXPECT_EQ(Timelines().size(), 1U);
}

// A base has to wait for the worker.
TEST_F(RetentionTest, DeletesALongChainInShortSteps) {
  SimMember& member = AddAlone();
  member.options.interval = 500ms;
  member.options.base_interval = 600s;
  member.options.retention = 8s;
  member.Start();
  Load(600);
  ASSERT_TRUE(world.RunUntil(
      [&] { return bucket.calls(StoreCall::kDelete) > 0; }, 20s));
  EXPECT_LE(bucket.calls(StoreCall::kDelete), 500U);
  Pass(2s);
  EXPECT_LT(bucket.objects().size(), 20U);
}

TEST_F(RetentionTest, DeletesThePartsOfAnAbandonedBase) {
  bucket.Inject({.call = StoreCall::kPut, .name_part = ".base", .count = 2});
  SimMember& member = AddAlone();
  member.options.interval = 1h;
  member.Start();
  const auto parts = [&] {
    return store->List(PartFolder(Timelines().front().id()), "", 10)->size();
  };
  Pass(23h);
  EXPECT_EQ(parts(), 3U);
  Pass(4h);
  EXPECT_EQ(parts(), 1U);
  EXPECT_EQ(Ranges(), "1-1");
}

}  // namespace
}  // namespace strata::archive
