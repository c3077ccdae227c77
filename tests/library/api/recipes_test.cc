#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <optional>
#include <string>

#include "strata/election.h"
#include "strata/lock.h"
#include "strata/session.h"
#include "strata/txn.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class RecipesTest : public ApiTest {
 protected:
  bool WriteIf(const Compare& fence) {
    return Txn()
        .If(fence)
        .Then(strata::Put("fenced", "1"))
        .Commit(db_)
        .value()
        .succeeded;
  }

  SessionKeeper keeper_;
  const std::unique_ptr<Session> here_ = Session::Open(db_, &keeper_).value();
  const std::unique_ptr<Session> there_ =
      Session::Open(store_.other(), &keeper_).value();
};
INSTANTIATE_TEST_SUITE_P(, RecipesTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(RecipesTest, ALockProtectsAReadAndAWrite) {
  Put("n", "0");
  const auto count = [](Db* db, const Session* session) {
    NamedLock lock(*session, "lock");
    for (int i = 0; i < 5; ++i) {
      ASSERT_EQ(lock.Lock(), Status::Ok());
      const std::string now(db->Get("n").value().value()->value);
      ASSERT_TRUE(db->Put("n", std::to_string(std::stoi(now) + 1)).ok());
      ASSERT_EQ(lock.Unlock(), Status::Ok());
    }
  };
  auto other =
      std::async(std::launch::async, count, store_.other(), there_.get());
  count(db_, here_.get());
  other.get();
  EXPECT_EQ(Text(db_->Get("n")), "n=10");
}

TEST_P(RecipesTest, ALockEndsWithItsLeaseAndFencesItsFormerHolder) {
  NamedLock first(*there_, "lock");
  NamedLock second(*here_, "lock");
  ASSERT_EQ(first.Lock(), Status::Ok());
  EXPECT_FALSE(second.TryLock().value());
  EXPECT_TRUE(WriteIf(first.StillHeld()));
  ASSERT_EQ(db_->RevokeLease(there_->lease()), Status::Ok());
  ASSERT_EQ(second.Lock(), Status::Ok());
  EXPECT_FALSE(WriteIf(first.StillHeld()));
  EXPECT_GT(second.revision(), first.revision());
}

TEST_P(RecipesTest, TheNextCandidateLeadsAfterAResignation) {
  const auto leaders = LeaderReader::Open(db_, "election").value();
  const auto next = [&] {
    std::optional<Leader> leader;
    EXPECT_TRUE(Eventually([&] {
      if (!leader) leader = leaders->Next(Duration::zero()).value();
      return leader.has_value();
    }));
    return leader.value_or(Leader()).value;
  };
  Election first(*there_, "election");
  Election second(*here_, "election");
  ASSERT_EQ(first.Campaign("first"), Status::Ok());
  EXPECT_EQ(GetLeader(db_, "election").value().value().value, "first");
  EXPECT_EQ(next(), "first");
  auto won =
      std::async(std::launch::async, [&] { return second.Campaign("second"); });
  EXPECT_EQ(first.Resign(), Status::Ok());
  ASSERT_EQ(won.get(), Status::Ok());
  EXPECT_EQ(next(), "second");
  EXPECT_TRUE(WriteIf(second.StillLeads()));
  EXPECT_EQ(second.Resign(), Status::Ok());
}

}  // namespace
}  // namespace strata::api_test
