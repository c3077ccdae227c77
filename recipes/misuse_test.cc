#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>

#include "base/env.h"
#include "strata/election.h"
#include "strata/lock.h"
#include "strata/pieces.h"
#include "strata/prefixed.h"
#include "strata/txn.h"

// The recipes with invalid arguments, and on an embedded store that is closed.
namespace strata {
namespace {

std::unique_ptr<Db> OpenDb(const std::string& name) {
  return Db::Open(JoinPath(std::getenv("TEST_TMPDIR"), name)).value();
}

TEST(MisuseTest, RecipesRefuseNullPointers) {
  const auto db = OpenDb("null");
  SessionKeeper keeper;
  TxnRequest txn;
  txn.success.emplace_back(std::unique_ptr<TxnRequest>());
  for (const Status& status :
       {Session::Open(nullptr, &keeper).status(),
        Session::Open(db.get(), nullptr).status(),
        GetLeader(nullptr, "e").status(),
        LeaderReader::Open(nullptr, "e").status(),
        Pieces(nullptr, KeysWithPrefix("a")).Next().status(),
        Txn().Commit(nullptr).status(), Update(db.get(), "k", nullptr).status(),
        Prefixed(db.get(), "p/")->Txn(txn).status()}) {
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << status;
  }
}

TEST(MisuseTest, ALockEndsWithItsTimeoutOrItsStore) {
  const auto db = OpenDb("lock");
  SessionKeeper keeper;
  const auto first = Session::Open(db.get(), &keeper).value();
  const auto second = Session::Open(db.get(), &keeper).value();
  NamedLock held(*first, "l"), wanted(*second, "l");
  ASSERT_EQ(held.Lock(Duration::max()), Status::Ok());
  EXPECT_EQ(wanted.Lock(Duration::min()).code(), Code::kDeadlineExceeded);
  auto waiting = std::async(std::launch::async, [&] {
    return wanted.Lock(Duration::max() - std::chrono::seconds(1));
  });
  EXPECT_EQ(waiting.wait_for(std::chrono::milliseconds(50)),
            std::future_status::timeout);
  ASSERT_TRUE(db->Close().ok());
  EXPECT_EQ(waiting.get().code(), Code::kCanceled);
  EXPECT_EQ(held.Unlock().code(), Code::kCanceled);
  EXPECT_EQ(wanted.Lock().code(), Code::kCanceled);
}

}  // namespace
}  // namespace strata
