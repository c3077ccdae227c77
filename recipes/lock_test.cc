#include "strata/lock.h"

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "recipes/testing/exclusion.h"
#include "recipes/testing/make_db.h"
#include "recipes/testing/troubled_db.h"
#include "strata/txn.h"

namespace strata {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LockTest : public testing::Test {
 protected:
  std::unique_ptr<Session> NewSession(SessionOptions options = {}) {
    auto session = Session::Open(&troubled_, &keeper_, std::move(options));
    EXPECT_TRUE(session.ok()) << session.status();
    return *std::move(session);
  }
  int64_t Waiting() {
    return db_->Range({.range = {"l/", "l0"}, .count_only = true})->count;
  }
  // Keys are deleted in the background.
  void AwaitWaiting(int64_t count) {
    const Time end = keeper_.loop()->Now() + seconds(20);
    while (Waiting() != count && keeper_.loop()->Now() < end) {
      std::this_thread::yield();
    }
    EXPECT_EQ(Waiting(), count);
  }

  const std::unique_ptr<Db> db_ = MakeDb();
  TroubledDb troubled_{db_.get()};
  SessionKeeper keeper_;
};

TEST_F(LockTest, TheFirstHasItAndTheNextGetsIt) {
  const auto one = NewSession();
  const auto two = NewSession();
  NamedLock first(*one, "l");
  NamedLock second(*two, "l");
  EXPECT_FALSE(first.held());
  ASSERT_EQ(first.Lock(), Status::Ok());
  EXPECT_TRUE(first.held());
  EXPECT_EQ(first.Lock().code(), Code::kFailedPrecondition);
  auto waits = std::async(std::launch::async, [&] { return second.Lock(); });
  AwaitWaiting(2);
  EXPECT_EQ(waits.wait_for(milliseconds(50)), std::future_status::timeout);
  const Revision before = first.revision();
  ASSERT_EQ(first.Unlock(), Status::Ok());
  EXPECT_FALSE(first.held());
  EXPECT_EQ(waits.get(), Status::Ok());
  EXPECT_GT(second.revision(), before);
  EXPECT_EQ(first.Unlock(), Status::Ok());
  EXPECT_EQ(second.Unlock(), Status::Ok());
  EXPECT_EQ(Waiting(), 0);
}

// The key has the format that etcd's clients use.
TEST_F(LockTest, TheKeyIsEtcds) {
  const auto session = NewSession();
  NamedLock lock(*session, "l");
  ASSERT_TRUE(db_->Put("l/694d7", "").ok());
  EXPECT_FALSE(*lock.TryLock());
  EXPECT_EQ(lock.Lock(milliseconds(50)).ToString(),
            "DeadlineExceeded: lock l: timed out");
  ASSERT_TRUE(db_->Delete("l/694d7").ok());
  ASSERT_TRUE(*lock.TryLock());
  const uint64_t lease = static_cast<uint64_t>(session->lease().value());
  EXPECT_EQ(lock.key(), "l/" + HexId(lease));
  const auto key = db_->Get(lock.key());
  ASSERT_TRUE(key.ok() && key->has_value());
  EXPECT_EQ((**key)->lease, session->lease());
  EXPECT_EQ((**key)->create_revision, lock.revision());
}

TEST_F(LockTest, WhoGivesUpLeavesNoKey) {
  const auto one = NewSession();
  const auto two = NewSession();
  NamedLock held(*one, "l");
  ASSERT_EQ(held.Lock(), Status::Ok());
  NamedLock lock(*two, "l");
  EXPECT_EQ(lock.Lock(milliseconds(20)).code(), Code::kDeadlineExceeded);
  AwaitWaiting(1);
  auto waits = std::async(std::launch::async, [&] { return lock.Lock(); });
  AwaitWaiting(2);
  lock.Stop();
  EXPECT_EQ(waits.get().code(), Code::kCanceled);
  EXPECT_EQ(lock.Lock().code(), Code::kCanceled);
  AwaitWaiting(1);
  EXPECT_TRUE(held.held());
}

TEST_F(LockTest, LocksOfOneSessionExcludeEachOther) {
  const auto session = NewSession();
  NamedLock first(*session, "l");
  NamedLock second(*session, "l");
  ASSERT_EQ(first.Lock(), Status::Ok());
  EXPECT_FALSE(*second.TryLock());
  EXPECT_EQ(second.Lock(milliseconds(20)).code(), Code::kDeadlineExceeded);
  EXPECT_TRUE(first.held());
  EXPECT_EQ(Waiting(), 1);
  auto waits = std::async(std::launch::async, [&] { return second.Lock(); });
  ASSERT_EQ(first.Unlock(), Status::Ok());
  EXPECT_EQ(waits.get(), Status::Ok());
}

TEST_F(LockTest, AsAConditionItHoldsAsLongAsTheLock) {
  const auto session = NewSession();
  NamedLock lock(*session, "l");
  const auto write = [&] {
    return Txn().If(lock.StillHeld()).Then(Put("a", "1")).Commit(db_.get());
  };
  EXPECT_FALSE(write()->succeeded);
  ASSERT_EQ(lock.Lock(), Status::Ok());
  EXPECT_TRUE(write()->succeeded);
  const Txn old = Txn().If(lock.StillHeld()).Then(Put("a", "2"));
  ASSERT_EQ(lock.Unlock(), Status::Ok());
  ASSERT_EQ(lock.Lock(), Status::Ok());
  EXPECT_TRUE(write()->succeeded);
  EXPECT_FALSE(old.Commit(db_.get())->succeeded);
}

TEST_F(LockTest, ALostSessionEndsAllWaits) {
  const auto one = NewSession();
  const auto two = NewSession();
  NamedLock held(*one, "l");
  ASSERT_EQ(held.Lock(), Status::Ok());
  NamedLock lock(*two, "l");
  auto waits = std::async(std::launch::async, [&] { return lock.Lock(); });
  AwaitWaiting(2);
  EXPECT_EQ(two->Close(), Status::Ok());
  EXPECT_EQ(waits.get().ToString(),
            "FailedPrecondition: lock l: the session is lost");
  EXPECT_EQ(Waiting(), 1);
  EXPECT_EQ(lock.TryLock().status().code(), Code::kFailedPrecondition);
  // A call detects a lease that was revoked elsewhere.
  ASSERT_EQ(db_->RevokeLease(one->lease()), Status::Ok());
  NamedLock other(*one, "other");
  EXPECT_EQ(other.Lock().code(), Code::kFailedPrecondition);
  EXPECT_TRUE(one->lost());
  EXPECT_FALSE(held.held());
}

TEST_F(LockTest, WaitsForAStoreThatIsAway) {
  const auto session = NewSession();
  NamedLock lock(*session, "l");
  troubled_.SetAway(true);
  EXPECT_EQ(lock.Lock(milliseconds(100)).code(), Code::kDeadlineExceeded);
  auto waits = std::async(std::launch::async, [&] { return lock.Lock(); });
  EXPECT_EQ(waits.wait_for(milliseconds(100)), std::future_status::timeout);
  troubled_.SetAway(false);
  EXPECT_EQ(waits.get(), Status::Ok());
  troubled_.SetAway(true);
  EXPECT_EQ(lock.Unlock(milliseconds(100)).code(), Code::kDeadlineExceeded);
  troubled_.SetAway(false);
  EXPECT_EQ(lock.Unlock(), Status::Ok());
  EXPECT_EQ(Waiting(), 0);
}

// --- contention and faults ---

// Each thread locks, unlocks, gives up, is stopped and starts again.
class Crowd {
 public:
  using Take = std::function<bool(NamedLock*, Random*)>;

  Crowd(TroubledDb* db, SessionKeeper* keeper, Take take)
      : db_(db), keeper_(keeper), take_(std::move(take)) {}

  void Run(int threads, int rounds) {
    std::vector<std::thread> all;
    all.reserve(threads);
    for (int t = 0; t < threads; ++t) {
      all.emplace_back([this, t, rounds] { Live(Random(t), rounds); });
    }
    for (std::thread& thread : all) thread.join();
  }
  const Exclusion& exclusion() const { return exclusion_; }

 private:
  void Live(Random random, int rounds) {
    std::unique_ptr<Session> session;
    for (int i = 0; i < rounds; ++i) {
      if (session != nullptr && random.OneIn(10)) {
        EXPECT_EQ(session->Close(), Status::Ok());
        session = nullptr;
      }
      if (session == nullptr) session = *Session::Open(db_, keeper_);
      NamedLock lock(*session, "l");
      std::thread stopper;
      if (random.OneIn(8)) stopper = std::thread([&lock] { lock.Stop(); });
      if (take_(&lock, &random)) {
        exclusion_.Enter(lock.revision());
        std::this_thread::yield();
        exclusion_.Leave();
        if (random.OneIn(2)) {
          EXPECT_EQ(lock.Unlock(), Status::Ok());
        }
      }
      if (stopper.joinable()) stopper.join();
    }
    EXPECT_EQ(session->Close(), Status::Ok());
  }

  TroubledDb* const db_;
  SessionKeeper* const keeper_;
  const Take take_;
  Exclusion exclusion_;
};

TEST_F(LockTest, OneAtATimeWhateverHappens) {
  troubled_.LoseAnswers(10);
  Crowd crowd(&troubled_, &keeper_, [](NamedLock* lock, Random* random) {
    if (random->OneIn(4))
      return lock->TryLock(seconds(20)).ok() && lock->held();
    return lock->Lock(milliseconds(random->Below(1000))).ok();
  });
  crowd.Run(6, 60);
  EXPECT_EQ(crowd.exclusion().problems(), std::vector<std::string>());
  EXPECT_GT(crowd.exclusion().entries(), 50);
  EXPECT_EQ(Waiting(), 0);
}

// A session may end while its locks are awaited, acquired and released.
TEST_F(LockTest, SessionsThatEndAtAnyMoment) {
  Random random(5);
  for (int i = 0; i < 200; ++i) {
    auto session = NewSession();
    std::vector<std::thread> threads;
    threads.reserve(3);
    for (int t = 0; t < 3; ++t) {
      threads.emplace_back([lock = std::make_unique<NamedLock>(*session, "l")] {
        while (lock->Lock().ok()) lock->Unlock().IgnoreError();
      });
    }
    std::this_thread::sleep_for(std::chrono::microseconds(random.Below(9000)));
    if (random.OneIn(2)) {
      EXPECT_EQ(session->Close(), Status::Ok());
    } else {
      const LeaseId lease = session->lease();
      session = nullptr;
      EXPECT_EQ(db_->RevokeLease(lease), Status::Ok());
    }
    for (std::thread& thread : threads) thread.join();
  }
  EXPECT_EQ(Waiting(), 0);
}

// Checks that the test above would detect a lock without mutual exclusion.
TEST_F(LockTest, TheCrowdFindsABadLock) {
  Crowd crowd(&troubled_, &keeper_, [](NamedLock*, Random*) { return true; });
  crowd.Run(4, 20);
  EXPECT_FALSE(crowd.exclusion().problems().empty());
}

}  // namespace
}  // namespace strata
