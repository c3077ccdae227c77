// How locks end, and how they wait without threads.
#include "strata/lock.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "strata/election.h"
#include "strata/transaction.h"
#include "tests/library/api/stores.h"

namespace strata::api_test::locks {
namespace {

class LockEndTest : public ApiTest {
 protected:
  std::unique_ptr<Session> NewSession() {
    return Session::Open(db_, &keeper_, {.ttl_seconds = 1000}).value();
  }
  static std::future<Status> Begin(NamedLock* lock) {
    const auto done = std::make_shared<std::promise<Status>>();
    std::future<Status> outcome = done->get_future();
    EXPECT_EQ(
        lock->BeginLock([done](auto& status) { done->set_value(status); }),
        Status::Ok());
    return outcome;
  }

  SessionKeeper keeper_;
};
INSTANTIATE_TEST_SUITE_P(, LockEndTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(LockEndTest, HoldersAndWaitersFollowTheirKeys) {
  const auto one = NewSession(), two = NewSession(), three = NewSession();
  NamedLock first(*one, "l"), second(*two, "l"), third(*three, "l");
  ASSERT_EQ(first.Lock(), Status::Ok());
  std::future<Status> removed = Begin(&second), granted = Begin(&third);
  Delete(second.key());
  EXPECT_EQ(removed.get().code(), Code::kFailedPrecondition);
  TxnRequest fenced;
  fenced.compare.push_back(third.StillHeld());
  EXPECT_FALSE(third.held() || db_->Txn(fenced).value().succeeded);
  EXPECT_TRUE(first.held());

  ASSERT_EQ(db_->Compact(Delete(first.key())), Status::Ok());
  EXPECT_EQ(granted.get(), Status::Ok());
  EXPECT_TRUE(third.held());
  EXPECT_TRUE(Eventually([&] { return !first.held(); }));
  EXPECT_EQ(third.Unlock(), Status::Ok());
  EXPECT_EQ(first.Lock(), Status::Ok());
}

// Deletes a key, and compacts at that revision, just before the first watch.
class CompactsBeforeWatch : public MinimalDb {
 public:
  CompactsBeforeWatch(Db* db, std::string key)
      : MinimalDb(db), inner_(db), key_(std::move(key)) {}

  StatusOr<std::unique_ptr<WatchReader>> Watch(
      const WatchRequest& request) override {
    if (!std::exchange(deleted_, true)) {
      const auto gone = inner_->DeleteRange({.range = {.key = key_}});
      EXPECT_EQ(inner_->Compact(gone.value().revision), Status::Ok());
      EXPECT_EQ(inner_->Shrink().status(), Status::Ok());
    }
    return inner_->Watch(request);
  }

 private:
  Db* const inner_;
  const std::string key_;
  bool deleted_ = false;
};

TEST_P(LockEndTest, ACompactionAtTheHoldersEndHidesItFromNobody) {
  const auto one = NewSession();
  Election first(*one, "e");
  ASSERT_EQ(first.Campaign("first"), Status::Ok());
  CompactsBeforeWatch waiters(db_, first.key());
  SessionKeeper keeper;
  const auto two = Session::Open(&waiters, &keeper, {1000}).value();
  Election second(*two, "e");
  ASSERT_EQ(second.Campaign("second", std::chrono::seconds(30)), Status::Ok());

  const LeaseId lease = db_->GrantLease(1000).value();
  ASSERT_TRUE(db_->Put({.key = "e/3", .value = "third", .lease = lease}).ok());
  CompactsBeforeWatch observers(db_, second.key());
  const auto reader = LeaderReader::Open(&observers, "e").value();
  EXPECT_TRUE(Eventually([&] {
    const auto leader = reader->Next(std::chrono::milliseconds(10)).value();
    return leader && leader->value == "third";
  }));
}

TEST_P(LockEndTest, ADeleteKeepsALockThatIsTakenBeforeItsCommit) {
  const auto session = NewSession();
  NamedLock early(*session, "c"), late(*session, "m");
  Fill(1100, "");
  for (NamedLock* const lock : {&early, &late}) {
    int attempts = 0;
    const auto body = [&](Transaction& txn) {
      txn.Put("c/own", "");
      EXPECT_EQ(txn.DeleteExceptLocks({"a", "z"}), Status::Ok());
      {
        const OutsideTransaction rival;
        Put("b", "data is no conflict");
      }
      return attempts++ == 0 ? lock->Lock() : Status::Ok();
    };
    EXPECT_EQ(Transact(db_, body).status(), Status::Ok());
    EXPECT_EQ(attempts, 2);
  }
  EXPECT_EQ(Join(db_->Range({.range = {"a", "z"}}).value()),
            early.key() + "=, " + late.key() + "=");
}

TEST(LockAgeTest, OnlyLocksExpireWhileTheStoreIsClosed) {
  if (!IsLocal()) return;
  TestStore store(Access::kDirect);
  SessionKeeper keeper;
  // Like a holder that dies, this releases nothing.
  const auto abandon = [&](const std::string& name, int64_t ttl) {
    auto session = Session::Open(store.db(), &keeper, {ttl}).value();
    NamedLock lock(*session, name);
    EXPECT_EQ(lock.Lock(), Status::Ok());
    return std::exchange(session, nullptr)->lease();
  };
  const auto count = [&](const std::string& name) {
    return store.db()->Range({.range = {name + "/", name + "0"}}).value().count;
  };
  abandon("long", 1000);
  const LeaseId ordinary = store.db()->GrantLease(5).value();
  for (const auto& [key, lease] :
       {std::pair("data/" + HexId(ordinary.value()), ordinary),
        std::pair(std::string("data/session"), abandon("short", 5))}) {
    ASSERT_TRUE(store.db()->Put({.key = key, .lease = lease}).ok());
  }
  ASSERT_EQ(store.Close(), Status::Ok());
  std::this_thread::sleep_for(std::chrono::seconds(5));  // longer does no harm
  store.Reopen();
  EXPECT_EQ(count("short"), 0);
  EXPECT_EQ(count("data"), 2);
  EXPECT_EQ(count("long"), 1);
}

}  // namespace
}  // namespace strata::api_test::locks
