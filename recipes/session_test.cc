#include "strata/session.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <thread>
#include <vector>

#include "base/testing/sim_loop.h"
#include "recipes/testing/make_db.h"
#include "recipes/testing/troubled_db.h"

namespace strata {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Scripts the results of renewals, on a simulated clock.
class ScriptedDb : public TroubledDb {
 public:
  ScriptedDb(Db* db, SimWorld* world, SimLoop* loop)
      : TroubledDb(db), world_(world), loop_(loop) {}

  void KeepLeaseAliveAtOnce(LeaseId /*id*/, Answered<int64_t> done) override {
    sent.push_back(world_->Now());
    loop_->After(delay, [this, done = std::move(done)] { done(answer); });
  }

  StatusOr<int64_t> answer = 30;
  Duration delay = milliseconds(1);
  std::vector<Time> sent;

 private:
  SimWorld* const world_;
  SimLoop* const loop_;
};

class SessionTimeTest : public testing::Test {
 protected:
  void SetUp() override {
    auto session = Session::Open(&scripted_, &keeper_,
                                 {.ttl_seconds = 30, .on_lost = [this] {
                                    lost_at_.push_back(world_.Now());
                                    EXPECT_TRUE(session_->lost());
                                  }});
    ASSERT_TRUE(session.ok()) << session.status();
    session_ = *std::move(session);
  }
  // The expiry according to the last renewal before `time`.
  Time EndAt(Time time) const {
    Time end = seconds(30);
    for (const Time sent : scripted_.sent) {
      if (sent < time) end = sent + seconds(30);
    }
    return end;
  }

  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("keeper");
  const std::unique_ptr<Db> db_ = MakeDb();
  ScriptedDb scripted_{db_.get(), &world_, loop_.get()};
  SessionKeeper keeper_{loop_.get()};
  std::unique_ptr<Session> session_;
  std::vector<Time> lost_at_;
};

TEST_F(SessionTimeTest, IsRenewedEachThirdOfItsTime) {
  world_.RunFor(std::chrono::hours(1));
  EXPECT_FALSE(session_->lost());
  EXPECT_EQ(scripted_.sent.size(), 360U);
  EXPECT_GE(session_->left(), seconds(19));
  EXPECT_TRUE(lost_at_.empty());
}

TEST_F(SessionTimeTest, OutlivesAStoreThatIsAwayForLess) {
  for (int i = 0; i < 20; ++i) {
    world_.RunFor(seconds(95));
    scripted_.answer = UnavailableError("away");
    world_.RunFor(seconds(17) + milliseconds(100 * i));
    scripted_.answer = 30;
  }
  world_.RunFor(seconds(95));
  EXPECT_FALSE(session_->lost());
  EXPECT_TRUE(lost_at_.empty());
}

TEST_F(SessionTimeTest, EndsWithTheLastRenewalThatWasGood) {
  world_.RunFor(seconds(95));
  const Time end = EndAt(world_.Now());
  scripted_.answer = UnavailableError("away");
  world_.RunFor(end - world_.Now() - milliseconds(1));
  EXPECT_FALSE(session_->lost());
  EXPECT_EQ(session_->left(), milliseconds(1));
  world_.RunFor(milliseconds(1));
  EXPECT_TRUE(session_->lost());
  EXPECT_EQ(lost_at_, std::vector<Time>{end});
  // A lost session neither recovers nor sends more renewals.
  scripted_.answer = 30;
  const size_t sent = scripted_.sent.size();
  world_.RunFor(seconds(100));
  EXPECT_TRUE(session_->lost());
  EXPECT_EQ(lost_at_.size(), 1U);
  EXPECT_EQ(scripted_.sent.size(), sent);
}

// The TTL starts when the store receives the renewal. That time is unknown, but
// not before the renewal was sent.
TEST_F(SessionTimeTest, CountsFromWhenARenewalWasSent) {
  scripted_.delay = seconds(9);
  world_.RunFor(seconds(19));
  EXPECT_EQ(session_->left(), seconds(21));
  // A late response changes nothing.
  scripted_.delay = seconds(31);
  world_.RunFor(seconds(200));
  EXPECT_EQ(lost_at_, std::vector<Time>{seconds(40)});
}

TEST_F(SessionTimeTest, ALeaseThatIsGoneIsLostAtOnce) {
  scripted_.answer = NotFoundError("etcdserver: requested lease not found");
  world_.RunFor(seconds(11));
  EXPECT_EQ(lost_at_, std::vector<Time>{seconds(10) + milliseconds(1)});
}

TEST_F(SessionTimeTest, AClosedOneIsNotLost) {
  EXPECT_EQ(session_->Close(), Status::Ok());
  EXPECT_TRUE(session_->lost());
  world_.RunFor(seconds(100));
  EXPECT_TRUE(lost_at_.empty());
  EXPECT_TRUE(scripted_.sent.empty());
}

// --- with real time ---

class SessionTest : public testing::Test {
 protected:
  const std::unique_ptr<Db> db_ = MakeDb();
  TroubledDb troubled_{db_.get()};
  SessionKeeper keeper_;
};

TEST_F(SessionTest, KeysLiveAsLongAsIt) {
  auto session = Session::Open(db_.get(), &keeper_, {.ttl_seconds = 4});
  ASSERT_TRUE(session.ok()) << session.status();
  const LeaseId lease = (*session)->lease();
  ASSERT_TRUE(db_->Put({.key = "a", .value = "1", .lease = lease}).ok());
  auto watch = db_->Watch({.range = {"a", {}}});
  ASSERT_TRUE(watch.ok());
  const auto quiet = (*watch)->Next(seconds(6));
  ASSERT_TRUE(quiet.ok());
  EXPECT_FALSE(quiet->has_value()) << "the lease was not kept alive";
  EXPECT_FALSE((*session)->lost());
  EXPECT_EQ((*session)->Close(), Status::Ok());
  EXPECT_FALSE(db_->Get("a")->has_value());
  EXPECT_EQ((*session)->Close(), Status::Ok());
}

TEST_F(SessionTest, AnotherGoesOnWithItsLease) {
  auto first = Session::Open(db_.get(), &keeper_, {.ttl_seconds = 100});
  ASSERT_TRUE(first.ok()) << first.status();
  const LeaseId lease = (*first)->lease();
  first->reset();
  auto second = Session::Open(db_.get(), &keeper_, {.lease = lease});
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_EQ((*second)->lease(), lease);
  EXPECT_GT((*second)->left(), seconds(90));
  EXPECT_EQ((*second)->Close(), Status::Ok());
  EXPECT_EQ(
      Session::Open(db_.get(), &keeper_, {.lease = lease}).status().code(),
      Code::kNotFound);
  EXPECT_EQ(
      Session::Open(db_.get(), &keeper_, {.ttl_seconds = 0}).status().code(),
      Code::kInvalidArgument);
}

// The owner must see the session as lost before other clients can.
TEST_F(SessionTest, IsLostBeforeItsKeysAre) {
  std::promise<void> lost;
  auto session =
      Session::Open(&troubled_, &keeper_,
                    {.ttl_seconds = 2, .on_lost = [&] { lost.set_value(); }});
  ASSERT_TRUE(session.ok()) << session.status();
  const auto put =
      db_->Put({.key = "a", .value = "1", .lease = (*session)->lease()});
  ASSERT_TRUE(put.ok());
  troubled_.SetAway(true);
  auto watch = db_->Watch({.range = {"a", {}}, .start = put->revision + 1});
  const auto gone = (*watch)->Next(seconds(20));
  EXPECT_TRUE((*session)->lost());
  ASSERT_TRUE(gone.ok() && gone->has_value());
  lost.get_future().get();
  EXPECT_EQ((*session)->Close().code(), Code::kUnavailable);
}

TEST_F(SessionTest, MayBeDestroyedWhenItIsLost) {
  std::promise<void> gone;
  std::unique_ptr<Session> session;
  session =
      *Session::Open(&troubled_, &keeper_, {.ttl_seconds = 1, .on_lost = [&] {
                                              session = nullptr;
                                              gone.set_value();
                                            }});
  troubled_.SetAway(true);
  gone.get_future().get();
  EXPECT_EQ(session, nullptr);
}

// Destroys sessions at random times, while many share one thread.
TEST_F(SessionTest, ComeAndGo) {
  Random random(3);
  std::atomic<int> lost = 0;
  std::vector<std::unique_ptr<Session>> sessions(50);
  for (int i = 0; i < 500; ++i) {
    std::unique_ptr<Session>& one = sessions[random.Below(sessions.size())];
    if (one != nullptr && random.OneIn(2)) {
      const Status closed = one->Close();
      EXPECT_TRUE(closed.ok() || closed.code() == Code::kUnavailable);
    }
    one = nullptr;
    troubled_.SetAway(random.OneIn(4));
    auto opened = Session::Open(&troubled_, &keeper_,
                                {.ttl_seconds = 1, .on_lost = [&] { ++lost; }});
    if (opened.ok()) one = *std::move(opened);
  }
  troubled_.SetAway(true);
  const auto left = [&] {
    return std::count_if(sessions.begin(), sessions.end(), [](const auto& s) {
      return s != nullptr && !s->lost();
    });
  };
  const Time end = keeper_.loop()->Now() + seconds(10);
  while (left() > 0 && keeper_.loop()->Now() < end) std::this_thread::yield();
  EXPECT_EQ(left(), 0);
}

}  // namespace
}  // namespace strata
