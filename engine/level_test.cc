#include "strata/level.h"

#include <gtest/gtest.h>

namespace strata::engine {
namespace {

TEST(LevelTest, NamesItself) {
  for (const std::string text : {"3.4", "3.5", "3.6", "3.7"}) {
    const StatusOr<Level> level = Level::Parse(text);
    ASSERT_TRUE(level.ok());
    EXPECT_EQ(level->ToString(), text);
    EXPECT_EQ(level->ClusterVersion(), text + ".0");
    EXPECT_TRUE(level->ServerVersion().starts_with(text + "."));
  }
  EXPECT_EQ(Level::Parse("3.8").status(),
            InvalidArgumentError(
                "invalid etcd level 3.8: expected 3.4, 3.5, 3.6 or 3.7"));
  EXPECT_LT(Level::V3_4(), Level::V3_5());
  EXPECT_LT(Level::V3_5(), Level::V3_6());
  EXPECT_LT(Level::V3_6(), Level::V3_7());
}

// kube-apiserver asks for progress from 3.4.31 and 3.5.13 on, kubeadm wants the
// newest of the releases before its own.
TEST(LevelTest, AnnouncesARealRelease) {
  EXPECT_EQ(Level::V3_4().ServerVersion(), "3.4.45");
  EXPECT_EQ(Level::V3_5().ServerVersion(), "3.5.33");
  EXPECT_EQ(Level::V3_6().ServerVersion(), "3.6.14");
  EXPECT_EQ(Level::V3_7().ServerVersion(), "3.7.1");
}

TEST(LevelTest, OfAClusterVersion) {
  EXPECT_EQ(*Level::OfClusterVersion("3.4.0"), Level::V3_4());
  EXPECT_EQ(*Level::OfClusterVersion("3.5.0"), Level::V3_5());
  EXPECT_EQ(*Level::OfClusterVersion("3.6.1"), Level::V3_6());
  EXPECT_EQ(*Level::OfClusterVersion("3.7.0"), Level::V3_7());
  EXPECT_EQ(*Level::OfClusterVersion("3.0.0"), Level::V3_4());
  EXPECT_EQ(*Level::OfClusterVersion("2.3.8"), Level::V3_4());
  for (const std::string later : {"3.8.0", "4.0.0"}) {
    EXPECT_EQ(Level::OfClusterVersion(later).status().code(),
              Code::kFailedPrecondition);
  }
  for (const std::string bad : {"", "3", "x.4.0", "3.x"}) {
    EXPECT_EQ(Level::OfClusterVersion(bad).status().code(),
              Code::kInvalidArgument)
        << bad;
  }
}

// The table of docs/levels.md.
TEST(LevelTest, Rules) {
  const Level levels[] = {Level::V3_4(), Level::V3_5(), Level::V3_6(),
                          Level::V3_7()};
  for (const Level level : levels) {
    const bool from_5 = level >= Level::V3_5();
    const bool from_6 = level >= Level::V3_6();
    EXPECT_EQ(level.StoresTerm(), from_5);
    EXPECT_EQ(level.RaisesAnyAlarm(), !from_5);
    EXPECT_EQ(level.StoresConfState(), from_5);
    EXPECT_EQ(level.StoresStorageVersion(), from_6);
    EXPECT_EQ(level.StoresLeaseCheckpoints(), from_6);
    EXPECT_EQ(level.AnswersAlarmHeader(), from_5);
    EXPECT_EQ(level.ExplainsHealth(), from_5);
    EXPECT_EQ(level.GatewayServesHashKv(), from_5);
    EXPECT_EQ(level.GatewayIsProtoJson(), from_6);
    EXPECT_EQ(level.RefusesAsFailedPrecondition(), from_6);
    EXPECT_EQ(level.NamesCorruptMember(), from_6);
    EXPECT_EQ(level.CompactionsLeaveHashes(), from_5);
    EXPECT_EQ(level.AllHashCompactRevision(), from_5);
    EXPECT_EQ(level.AnswersHashRevision(), from_6);
    EXPECT_EQ(level.ProposesV2Requests(), !from_6);
  }
}

}  // namespace
}  // namespace strata::engine
