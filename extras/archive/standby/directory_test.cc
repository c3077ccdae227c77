#include "extras/archive/standby/directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>

#include "base/testing/fake_env.h"
#include "extras/archive/format/records.h"
#include "node/testing/sim_node.h"
#include "node/testing/sim_primary.h"

namespace strata::archive {
namespace {

using ::testing::HasSubstr;

constexpr Revision kNewRevision(1000);

class StandbyDirectoryTest : public ::testing::TestWithParam<std::string> {
 protected:
  StandbyDirectoryTest() {
    primary_.Put("key", "value");
    primary_.TakeBase();
    options_ = node::SimNode(&env_).options();
    options_.wal_dir = GetParam();
  }

  StatusOr<std::unique_ptr<StandbyDirectory>> Open(Env* env) {
    primary_.standby_env = env;
    return StandbyDirectory::Open(env, options_, Logger::Null());
  }

  // Does all that is left of a standby's life.
  Status Live(Env* env) {
    ASSIGN_OR_RETURN(const auto dir, Open(env));
    if (dir->state().phase == StandbyState::Phase::kFollowing) {
      EXPECT_FALSE(committed_);
      if (!dir->HasDatabase()) RETURN_IF_ERROR(dir->Seed(&primary_));
      RETURN_IF_ERROR(dir->BeginPromotion(kNewRevision, /*entry_time=*/5));
      committed_ = true;
    }
    return dir->FinishPromotion();
  }

  // The revision of an ordinary member on the directory.
  StatusOr<Revision> OpenOrdinary(Env* env) {
    node::SimNode node(env);
    node.options() = options_;
    RETURN_IF_ERROR(node.Open());
    return node->store()->revision();
  }

  // An ordinary start finds the promoted data or fails, and never starts empty.
  void CheckRecovery(FakeEnv* env) {
    if (committed_) {
      const auto copy = env->AfterPowerLoss(PowerLoss::Mask(0));
      const StatusOr<Revision> revision = OpenOrdinary(copy.get());
      EXPECT_TRUE(!revision.ok() || *revision == kNewRevision);
    }
    ASSERT_EQ(Live(env), Status::Ok());
    EXPECT_EQ(*OpenOrdinary(env), kNewRevision);
    const Origin origin =
        ReadOrigin(env, options_.data_dir)->value_or(Origin());
    EXPECT_EQ(origin.timeline, TimelineId(0xaa));
    EXPECT_EQ(origin.position,
              (Position{primary_.store()->applied(), Revision(2), 5}));
    EXPECT_FALSE(env->Exists("data/standby/member"));
  }

  FakeEnv env_;
  node::SimPrimary primary_;
  node::NodeOptions options_;
  bool committed_ = false;
};

TEST_P(StandbyDirectoryTest, PromotionSurvivesAPowerLossAtEveryOperation) {
  for (uint64_t point = 1;; ++point) {
    SCOPED_TRACE(point);
    FakeEnv env;
    committed_ = false;
    env.PowerOffAt(point);
    Live(&env).IgnoreError();
    if (!env.powered_off()) {
      EXPECT_GT(point, 40U);
      break;
    }
    env.Crash(PowerLoss::Random(point));
    ASSERT_NO_FATAL_FAILURE(CheckRecovery(&env));
  }
}

TEST_P(StandbyDirectoryTest, AnOrdinaryMemberAndAStandbyRefuseEachOther) {
  ASSERT_EQ((*Open(&env_))->Seed(&primary_), Status::Ok());
  EXPECT_THAT(OpenOrdinary(&env_).status().message(),
              HasSubstr("--standby-of"));

  FakeEnv ordinary;
  ASSERT_TRUE(OpenOrdinary(&ordinary).ok());
  const uint64_t operations = ordinary.operations();
  EXPECT_THAT(Open(&ordinary).status().message(), HasSubstr("ordinary member"));
  EXPECT_EQ(ordinary.operations(), operations);
}

TEST_P(StandbyDirectoryTest, NoErrorAdvisesEmptyingAPromotedDirectory) {
  ASSERT_EQ(Live(&env_), Status::Ok());
  const auto advice = AllOf(HasSubstr("another"), Not(HasSubstr("empty")));
  ASSERT_EQ(env_.Rename("data/member", "moved"), Status::Ok());
  EXPECT_THAT(Open(&env_).status().message(), advice);
  ASSERT_EQ(env_.Rename("moved", "data/member"), Status::Ok());
  ASSERT_EQ(env_.RemoveAll("data/standby"), Status::Ok());
  EXPECT_THAT(Open(&env_).status().message(), advice);
}

TEST_P(StandbyDirectoryTest, IsLockedWhileOpen) {
  const auto first = Open(&env_);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(Open(&env_).status().code(), Code::kUnavailable);
}

TEST_P(StandbyDirectoryTest, DoesNotCommitToAPromotionThatCannotFit) {
  const auto dir = *Open(&env_);
  ASSERT_EQ(dir->Seed(&primary_), Status::Ok());
  env_.SetCapacity(env_.UsedBytes() + 4096);
  EXPECT_EQ(dir->BeginPromotion(kNewRevision, 0).code(),
            Code::kResourceExhausted);
  EXPECT_EQ(StandbyDirectory::ReadState(&env_, options_)->phase,
            StandbyState::Phase::kFollowing);
}

TEST_P(StandbyDirectoryTest, NeverRemovesAnotherLog) {
  {
    const auto dir = *Open(&env_);
    ASSERT_EQ(dir->Seed(&primary_), Status::Ok());
    ASSERT_EQ(dir->BeginPromotion(kNewRevision, 0), Status::Ok());
  }
  options_.wal_dir = "other";
  ASSERT_EQ(env_.MakeDirs("other/log"), Status::Ok());
  EXPECT_THAT(Open(&env_).status().message(), HasSubstr("--wal-dir"));
  options_.data_dir = "new";
  EXPECT_THAT(Open(&env_).status().message(), HasSubstr("is not empty"));
}

TEST_P(StandbyDirectoryTest, DoesNotCommitToALogThatCannotBeCreated) {
  options_.wal_dir = "mount";
  const auto dir = *Open(&env_);
  ASSERT_EQ(dir->Seed(&primary_), Status::Ok());
  env_.Inject({.operation = DiskOperation::kRename, .path_part = "mount"});
  EXPECT_THAT(dir->BeginPromotion(kNewRevision, 0).message(),
              HasSubstr("--wal-dir mount"));
  EXPECT_EQ(dir->state().phase, StandbyState::Phase::kFollowing);
}

TEST_P(StandbyDirectoryTest, AFailedPromotionContinuesWithAnotherWalDir) {
  options_.wal_dir = "broken";
  {
    const auto dir = *Open(&env_);
    ASSERT_EQ(dir->Seed(&primary_), Status::Ok());
    ASSERT_EQ(dir->BeginPromotion(kNewRevision, 5), Status::Ok());
    env_.Inject({.operation = DiskOperation::kRemove, .path_part = "broken"});
    ASSERT_FALSE(dir->FinishPromotion().ok());
  }
  options_.wal_dir = GetParam();
  CheckRecovery(&env_);
}

TEST_P(StandbyDirectoryTest, ReportsADamagedStateFile) {
  ASSERT_EQ((*Open(&env_))->Seed(&primary_), Status::Ok());
  env_.FlipBit("data/standby/state", 20, 1);
  EXPECT_THAT(Open(&env_).status().message(),
              HasSubstr("data/standby/state is damaged"));
}

INSTANTIATE_TEST_SUITE_P(WalDir, StandbyDirectoryTest,
                         ::testing::Values("", "log"));

}  // namespace
}  // namespace strata::archive
