#include "strata/election.h"

#include <gtest/gtest.h>

#include <future>
#include <thread>
#include <vector>

#include "recipes/testing/exclusion.h"
#include "recipes/testing/make_db.h"
#include "recipes/testing/troubled_db.h"
#include "strata/txn.h"

namespace strata {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ElectionTest : public testing::Test {
 protected:
  std::unique_ptr<Session> NewSession() {
    auto session = Session::Open(&troubled_, &keeper_);
    EXPECT_TRUE(session.ok()) << session.status();
    return *std::move(session);
  }
  std::string LeaderNow() {
    const auto leader = GetLeader(db_.get(), "e");
    if (!leader.ok()) return leader.ToString();
    return *leader ? (*leader)->value : "(nobody)";
  }
  // Returns the next leader that `reader` reports.
  static std::string Next(LeaderReader* reader) {
    for (int i = 0; i < 100; ++i) {
      const auto leader = reader->Next(seconds(1));
      if (!leader.ok()) return leader.ToString();
      if (leader->has_value()) return (*leader)->value;
    }
    return "(nothing)";
  }
  void AwaitCandidates(int64_t count) {
    const auto now = [&] {
      return db_->Range({.range = {"e/", "e0"}, .count_only = true})->count;
    };
    const Time end = keeper_.loop()->Now() + seconds(20);
    while (now() != count && keeper_.loop()->Now() < end) {
      std::this_thread::yield();
    }
    EXPECT_EQ(now(), count);
  }

  const std::unique_ptr<Db> db_ = MakeDb();
  TroubledDb troubled_{db_.get()};
  SessionKeeper keeper_;
};

TEST_F(ElectionTest, OneLeadsAndTheNextFollows) {
  const auto one = NewSession();
  const auto two = NewSession();
  Election first(*one, "e");
  Election second(*two, "e");
  EXPECT_EQ(LeaderNow(), "(nobody)");
  EXPECT_EQ(first.Proclaim("x").code(), Code::kFailedPrecondition);
  ASSERT_EQ(first.Campaign("one"), Status::Ok());
  EXPECT_TRUE(first.leads());
  auto waits =
      std::async(std::launch::async, [&] { return second.Campaign("two"); });
  AwaitCandidates(2);
  EXPECT_EQ(LeaderNow(), "one");
  EXPECT_EQ(first.Proclaim("still one"), Status::Ok());
  EXPECT_EQ(LeaderNow(), "still one");
  EXPECT_EQ(first.Campaign("one again"), Status::Ok());
  EXPECT_EQ(LeaderNow(), "one again");
  EXPECT_TRUE(Txn().If(first.StillLeads()).Commit(db_.get())->succeeded);
  ASSERT_EQ(first.Resign(), Status::Ok());
  EXPECT_FALSE(Txn().If(first.StillLeads()).Commit(db_.get())->succeeded);
  EXPECT_EQ(waits.get(), Status::Ok());
  EXPECT_EQ(LeaderNow(), "two");
  EXPECT_EQ(GetLeader(db_.get(), "e")->value().key, second.key());
  EXPECT_EQ(GetLeader(db_.get(), "e")->value().created, second.revision());
  EXPECT_EQ(first.Resign(), Status::Ok());
}

TEST_F(ElectionTest, WhoseKeyIsGoneLeadsNoMore) {
  const auto session = NewSession();
  Election election(*session, "e");
  ASSERT_EQ(election.Campaign("one"), Status::Ok());
  ASSERT_TRUE(db_->Delete(election.key()).ok());
  EXPECT_EQ(election.Proclaim("two").ToString(),
            "FailedPrecondition: election e: its key has been deleted");
  EXPECT_FALSE(election.leads());
  EXPECT_EQ(LeaderNow(), "(nobody)");
  ASSERT_EQ(election.Campaign("three"), Status::Ok());
  EXPECT_EQ(LeaderNow(), "three");
}

// An earlier session with this lease was a candidate, and its process exited.
TEST_F(ElectionTest, GoesOnAfterARestart) {
  const auto session = NewSession();
  const auto other = NewSession();
  Election next(*other, "e");
  Revision created;
  {
    Election election(*session, "e");
    const auto put = db_->Put(
        {.key = election.key(), .value = "before", .lease = session->lease()});
    created = put->revision;
  }
  EXPECT_EQ(next.Campaign("next", milliseconds(20)).code(),
            Code::kDeadlineExceeded);
  Election election(*session, "e");
  ASSERT_EQ(election.Campaign("after"), Status::Ok());
  EXPECT_EQ(election.revision(), created);
  EXPECT_EQ(LeaderNow(), "after");
}

TEST_F(ElectionTest, ReadersHearOfEachLeaderAndItsWords) {
  const auto one = NewSession();
  const auto two = NewSession();
  Election first(*one, "e");
  Election second(*two, "e");
  auto early = LeaderReader::Open(db_.get(), "e");
  ASSERT_TRUE(early.ok()) << early.status();
  const auto nobody = (*early)->Next(milliseconds(1));
  ASSERT_TRUE(nobody.ok());
  EXPECT_FALSE(nobody->has_value());
  ASSERT_EQ(first.Campaign("one"), Status::Ok());
  auto late = LeaderReader::Open(db_.get(), "e");
  ASSERT_TRUE(late.ok()) << late.status();
  ASSERT_EQ(first.Proclaim("uno"), Status::Ok());
  auto waits =
      std::async(std::launch::async, [&] { return second.Campaign("two"); });
  AwaitCandidates(2);
  for (LeaderReader* reader : {early->get(), late->get()}) {
    EXPECT_EQ(Next(reader), "one");
    EXPECT_EQ(Next(reader), "uno");
  }
  ASSERT_EQ(first.Resign(), Status::Ok());
  EXPECT_EQ(waits.get(), Status::Ok());
  EXPECT_EQ(Next(early->get()), "two");
  // The reader's unread events may be compacted.
  ASSERT_EQ(second.Proclaim("due"), Status::Ok());
  ASSERT_EQ(second.Proclaim("deux"), Status::Ok());
  ASSERT_EQ(db_->Compact(db_->revision()), Status::Ok());
  std::string heard;
  while (heard != "deux") {
    heard = Next(late->get());
    ASSERT_TRUE(heard == "two" || heard == "due" || heard == "deux") << heard;
  }
}

TEST_F(ElectionTest, StopEndsAReader) {
  auto reader = LeaderReader::Open(db_.get(), "e");
  ASSERT_TRUE(reader.ok()) << reader.status();
  std::thread stopper([&] { (*reader)->Stop(); });
  const auto next = (*reader)->Next(std::chrono::hours(1));
  stopper.join();
  ASSERT_TRUE(next.ok());
  EXPECT_FALSE(next->has_value());
}

TEST_F(ElectionTest, OneLeaderAtATime) {
  troubled_.LoseAnswers(10);
  Exclusion exclusion;
  std::vector<std::thread> threads;
  threads.reserve(5);
  for (int t = 0; t < 5; ++t) {
    threads.emplace_back([&, t] {
      const auto session = NewSession();
      Election election(*session, "e");
      for (int i = 0; i < 20; ++i) {
        ASSERT_EQ(election.Campaign(std::to_string(t)), Status::Ok());
        exclusion.Enter(election.revision());
        EXPECT_EQ(LeaderNow(), std::to_string(t));
        exclusion.Leave();
        ASSERT_EQ(election.Resign(), Status::Ok());
      }
      EXPECT_EQ(session->Close(), Status::Ok());
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(exclusion.problems(), std::vector<std::string>());
  EXPECT_EQ(exclusion.entries(), 100);
}

}  // namespace
}  // namespace strata
