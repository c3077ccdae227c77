#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "strata/txn.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class TtlTest : public ApiTest {
 protected:
  using Hours = std::chrono::hours;
  static constexpr std::chrono::milliseconds kSoon{1};

  // Nothing may be written where the TTL would be dropped.
  void SetUp() override {
    if (db_->GetWithDeadline("a").ok()) return;
    ASSERT_EQ(db_->GetWithDeadline("a").status().reason(),
              Reason::kDeadlinesUnsupported);
    if (IsClient()) {
      for (const Status& status :
           {db_->Put("a", "1", Hours(1)).status(),
            db_->Write(WriteBatch().Put("a", "1", Hours(1))).status(),
            Txn()
                .Then(Txn().Else(strata::Put("a", "1", Hours(1))))
                .Commit(db_)
                .status()}) {
        EXPECT_EQ(status.reason(), Reason::kDeadlinesUnsupported) << status;
      }
      EXPECT_EQ(Text(db_->Get("a")), "(none)");
    }
    GTEST_SKIP() << "not applicable: this Db has no deadlines";
  }

  static Timestamp Now() { return std::chrono::system_clock::now(); }
  static std::optional<Timestamp> DeadlineOf(Db* db, std::string_view key,
                                             Revision revision = {}) {
    return db->GetWithDeadline(key, revision).value().value().deadline;
  }
  // 0: it has no deadline.
  int64_t HoursLeft(std::string_view key, Revision revision = {}) {
    const auto deadline = DeadlineOf(store_.other(), key, revision);
    return std::chrono::round<Hours>(deadline.value_or(Now()) - Now()).count();
  }
};
INSTANTIATE_TEST_SUITE_P(, TtlTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(TtlTest, IsOneWriteAndIsReadWithTheRecord) {
  const Revision before = db_->revision();
  const Timestamp began = Now();
  EXPECT_EQ(db_->Put("a", "1", Hours(5)).value().revision, before + 1);
  const RecordWithDeadline found =
      store_.other()->GetWithDeadline("a").value().value();
  EXPECT_EQ(Text(*found.record), "a=1");
  EXPECT_TRUE(found.deadline >= began + Hours(5) - kSoon);
  EXPECT_TRUE(found.deadline <= Now() + Hours(5) + 2 * kSoon);
  EXPECT_FALSE(db_->GetWithDeadline("missing").value().has_value());
  EXPECT_EQ(db_->GetWithDeadline("").status().reason(), Reason::kEmptyKey);
}

TEST_P(TtlTest, ALaterPutReplacesKeepsOrRemovesIt) {
  const Revision first = db_->Put("a", "1", Hours(5)).value().revision;
  ASSERT_TRUE(
      db_->Put({.key = "a", .ignore_value = true, .ttl = Hours(7)}).ok());
  const auto deadline = DeadlineOf(db_, "a");
  ASSERT_TRUE(db_->Update("a", [](auto) { return "2"; }).ok());
  EXPECT_TRUE(DeadlineOf(db_, "a") == deadline);
  EXPECT_EQ(HoursLeft("a"), 7);
  Put("a", "3");
  EXPECT_EQ(HoursLeft("a"), 0);
  EXPECT_EQ(HoursLeft("a", first), 5);
}

TEST_P(TtlTest, WorksInBatchesAndTransactions) {
  WriteBatch batch;
  batch.Put("a", "", Hours(1)).Put("b", "", {}).Put("c", "", Hours(2));
  ASSERT_TRUE(db_->Write(batch.Put("a", "", Hours(3))).ok());
  ASSERT_TRUE(
      Txn().Then(Txn().Then(strata::Put("d", "", Hours(4)))).Commit(db_).ok());
  EXPECT_EQ(HoursLeft("a"), 3);
  EXPECT_EQ(HoursLeft("b"), 0);
  EXPECT_EQ(HoursLeft("c"), 2);
  EXPECT_EQ(HoursLeft("d"), 4);
}

TEST_P(TtlTest, MustBePositiveAndAtMostAHundredYears) {
  for (const Duration ttl :
       {Duration::zero(), Duration(-1), kTtlMax + kSoon, Duration::min()}) {
    EXPECT_EQ(db_->Put("a", "", ttl).status().code(), Code::kInvalidArgument);
    EXPECT_EQ(db_->Write(WriteBatch().Put("a", "", ttl)).status().code(),
              Code::kInvalidArgument);
  }
  EXPECT_EQ(Text(db_->Get("a")), "(none)");
  EXPECT_TRUE(db_->Put("a", "", kTtlMax).ok());
}

TEST_P(TtlTest, ExpiryIsADeleteThatWatchersSee) {
  const LeaseId lease = db_->GrantLease(1000).value();
  const Revision put =
      db_->Put({.key = "a", .lease = lease, .ttl = kSoon}).value().revision;
  const auto watch =
      store_.other()->Watch({.range = {.key = "a"}, .start = put + 1}).value();
  const auto next = watch->Next(std::chrono::minutes(1)).value();
  ASSERT_TRUE(next.has_value());
  EXPECT_EQ(Join(next->changes), "a deleted");
  EXPECT_EQ(next->revision, put + 1);
  EXPECT_TRUE(db_->GetLease(lease).value().keys.empty());
}

TEST_P(TtlTest, HistoryHasDeadlinesAndTellsAnExpiryFromADelete) {
  const Revision put = db_->Put("a", "1", Hours(1)).value().revision;
  const auto deadline = DeadlineOf(db_, "a");
  const std::string_view keys[] = {"none", "a"};
  EXPECT_TRUE(db_->NewView()->GetDeadlines(keys).value() ==
              (ViewSource::Deadlines{std::nullopt, deadline}));
  EXPECT_EQ(Text(db_->NewViewAt(Now() + Hours(2))->Get("a")), "a=1");
  Delete("a");
  ASSERT_TRUE(db_->Put("a", "2", kSoon).ok());
  ASSERT_TRUE(Eventually([&] { return Text(db_->Get("a")) == "(none)"; }));
  const auto history = db_->History("a", {.limit = 4}).value();
  ASSERT_EQ(Join(history), "a deleted, a=2, a deleted, a=1");
  EXPECT_TRUE(history[3].deadline == deadline);
  size_t at = history.size();
  for (const WatchedChange& change : db_->Changes({.after = put - 1})) {
    EXPECT_TRUE(change.deadline == history.at(--at).deadline);
    EXPECT_EQ(change.expired(), at == 0);
  }
  EXPECT_EQ(at, 0u);
  // The delete comes a moment after the deadline.
  EXPECT_EQ(Text(db_->NewViewAt(*history[1].deadline)->Get("a")), "(none)");
  EXPECT_EQ(Text(db_->NewViewAt(*history[1].time)->Get("a")), "a=2");
}

TEST_P(TtlTest, SurvivesAPowerLossAndNoReadAfterOpenIsLate) {
  if (!IsLocal()) return;
  ASSERT_TRUE(db_->Put("later", "", Hours(5)).ok());
  const auto deadline = DeadlineOf(db_, "later");
  store_.ReopenAfter(PowerLoss::Random(1));
  WriteBatch batch;
  for (int i = 0; i < 100; ++i) batch.Put(Key(i), "", 100 * kSoon);
  ASSERT_TRUE(store_.db()->Write(batch).ok());
  const Timestamp late = Now() + std::chrono::milliseconds(1100);
  ASSERT_EQ(store_.Close(), Status::Ok());
  ASSERT_TRUE(Eventually([&] { return Now() > late; }));
  store_.Reopen();
  EXPECT_EQ(Join(store_.db()->NewIterator()), "later=");
  EXPECT_TRUE(DeadlineOf(store_.db(), "later") == deadline);
  if (GetParam() != Access::kDirect) return;
  EXPECT_TRUE(DeadlineOf(store_.OpenReadOnly().get(), "later") == deadline);
}

}  // namespace
}  // namespace strata::api_test
