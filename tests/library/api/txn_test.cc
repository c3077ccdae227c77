#include "strata/txn.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class TxnTest : public ApiTest {
 protected:
  bool Holds(const Condition& condition) {
    return Txn().If(condition).Commit(db_).value().succeeded;
  }
};
INSTANTIATE_TEST_SUITE_P(, TxnTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(TxnTest, ComparesEveryField) {
  const LeaseId lease = db_->GrantLease(1000).value();
  const Revision created = Put("a", "1");
  const Revision changed =
      db_->Put({.key = "a", .value = "2", .lease = lease}).value().revision;
  EXPECT_TRUE(Holds(Value("a") == "2"));
  EXPECT_FALSE(Holds(Value("a") != "2"));
  EXPECT_TRUE(Holds(Version("a") > 1));
  EXPECT_FALSE(Holds(Version("a") < 2));
  EXPECT_TRUE(Holds(CreateRevision("a") == created));
  EXPECT_TRUE(Holds(ModRevision("a") == changed));
  EXPECT_TRUE(Holds(Lease("a") == lease));
  EXPECT_TRUE(Holds(Version("missing") == 0));
  EXPECT_FALSE(Holds(Value("missing") != "2"));
  EXPECT_EQ(db_->CurrentRevision().value(), changed);
}

TEST_P(TxnTest, OneBranchRunsInOneRevisionAndSeesItsOwnWrites) {
  const Revision before = Put("old", "1");
  const TxnAnswer answer =
      Txn()
          .If(Version("old") == 1, Version("missing") > 0)
          .Then(strata::Put("never", "1"))
          .Else(strata::Put("a", "2"), Get("a"), strata::Delete("old"),
                Txn().If(Value("old") == "1").Then(strata::Put("b", "3")))
          .Commit(db_)
          .value();
  EXPECT_FALSE(answer.succeeded);
  EXPECT_EQ(answer.revision, before + 1);
  ASSERT_EQ(answer.actions.size(), 4);
  EXPECT_EQ(Text(answer.record(1)), "a=2");
  EXPECT_EQ(answer.actions[2].count, 1);
  EXPECT_TRUE(answer.actions[3].nested->succeeded);
  EXPECT_EQ(Join(store_.other()->NewIterator()), "a=2, b=3");
}

TEST_P(TxnTest, AnInvalidTransactionChangesNothing) {
  const Revision before = Put("a", "1");
  const auto code = [&](const Action& second) {
    return Txn()
        .Then(strata::Put("a", "2"), second)
        .Commit(db_)
        .status()
        .code();
  };
  EXPECT_EQ(code(strata::Put("a", "3")), Code::kInvalidArgument);
  EXPECT_EQ(code(strata::Put("b", "1", LeaseId(404))), Code::kNotFound);
  const size_t too_large =
      IsLocal() || TestedKind() == DbKind::kShared ? 64 << 20 : 1600 << 10;
  EXPECT_EQ(code(strata::Put("b", std::string(too_large, 'v'))),
            Code::kInvalidArgument);
  EXPECT_EQ(code(Get({.range = {"b"}, .revision = before + 1000})),
            Code::kOutOfRange);
  EXPECT_EQ(db_->CurrentRevision().value(), before);
}

// Each read follows a write of its own, so it cannot profit from an earlier
// read's barrier.
TEST_P(TxnTest, EveryReadSeesAWriteThatWasAcknowledgedElsewhere) {
  for (int round = 0; round < 3; ++round) {
    const auto write = [&] {
      return store_.other()->Put("a", "1").value().revision;
    };
    Revision at = write();
    EXPECT_EQ(db_->Get("a").value().value()->mod_revision, at);
    at = write();
    EXPECT_EQ(db_->Range({.range = {"a"}}).value().revision, at);
    at = write();
    EXPECT_TRUE(Holds(ModRevision("a") == at));
    at = write();
    EXPECT_EQ(db_->NewIterator().revision(), at);
    at = write();
    EXPECT_EQ(db_->NewView(at).status(), Status::Ok());
    at = write();
    EXPECT_EQ(db_->History("a").value().at(0).kv->mod_revision, at);
    at = write();
    EXPECT_EQ(Join(db_->Changes({.after = at - 1})), "a=1");
    at = write();
    EXPECT_EQ(db_->CurrentRevision().value(), at);
    at = write();
    EXPECT_EQ(db_->GetStats().value().revision, at);
  }
}

}  // namespace
}  // namespace strata::api_test
