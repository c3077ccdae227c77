#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "strata/bulk_loader.h"
#include "strata/restore.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

// Later than every write so far, whose time is rounded up.
Timestamp NextMoment() {
  const Timestamp end =
      std::chrono::system_clock::now() + std::chrono::microseconds(2);
  while (std::chrono::system_clock::now() < end) {
  }
  return end;
}

class TimeTest : public ApiTest {
 protected:
  void SetUp() override {
    if (IsEtcd() || (GetParam() == Access::kWrapped && !IsClient())) {
      Put("a", "1");
      EXPECT_EQ(db_->NewViewAt(NextMoment()).status().reason(),
                Reason::kTimesUnsupported);
      EXPECT_EQ(db_->History("a").value()[0].time.has_value(), !IsEtcd());
      GTEST_SKIP() << "not applicable: no times";
    }
  }
  static std::optional<Timestamp> TimeOf(Db* db, std::string_view key) {
    return db->History(key, {.limit = 1}).value().at(0).time;
  }
};
INSTANTIATE_TEST_SUITE_P(, TimeTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(TimeTest, AViewHasTheValuesOfItsTime) {
  const Revision first = Put("a", "1");
  const Timestamp then = NextMoment();
  Put("a", "2");
  const Timestamp later = NextMoment();
  const Revision last = Delete("a");
  for (Db* const db : {db_, store_.other()}) {
    EXPECT_EQ(db->RevisionAt(then).value(), first);
    EXPECT_EQ(Text(db->NewViewAt(then).value().Get("a")), "a=1");
    EXPECT_EQ(Text(db->NewViewAt(later).value().Get("a")), "a=2");
    EXPECT_EQ(db->RevisionAt(NextMoment()).value(), last);
    EXPECT_EQ(db->RevisionAt(Timestamp::max()).value(), last);
  }
}

TEST_P(TimeTest, HistoryChangesAndWatchesAgreeOnEveryKindOfWrite) {
  const Revision start = db_->revision();
  const auto live = db_->Watch({.range = {"a"}}).value();
  const Timestamp began = NextMoment();
  Put("a", "put");
  ASSERT_TRUE(db_->Write(WriteBatch().Put("a", "batch").Put("b", "")).ok());
  ASSERT_TRUE(db_->Update("a", [](auto) { return "txn"; }).ok());
  Delete("a");
  BulkLoader loader(db_);
  ASSERT_TRUE(loader.Put("a", "bulk").ok() && loader.Finish().ok());
  const LeaseId lease = db_->GrantLease(600).value();
  ASSERT_TRUE(db_->Put({.key = "a", .lease = lease}).ok());
  ASSERT_EQ(db_->RevokeLease(lease), Status::Ok());
  const Timestamp ended = NextMoment();

  std::vector<Timestamp> times;
  for (const WatchedChange& change : store_.other()->History("a").value()) {
    times.insert(times.begin(), change.time.value_or(Timestamp()));
    EXPECT_TRUE(began <= times[0] && times[0] <= ended) << Text(change);
    EXPECT_EQ(change.user, "");
  }
  ASSERT_EQ(times.size(), 7U);
  std::vector<Timestamp> changed;
  for (const auto& change : db_->Changes({.prefix = "a", .after = start})) {
    changed.push_back(change.time.value_or(Timestamp()));
    EXPECT_GE(db_->RevisionAt(changed.back()).value(), change.kv->mod_revision);
  }
  EXPECT_EQ(changed, times);
  const auto past = db_->Watch({.range = {"a"}, .start = start + 1}).value();
  for (WatchReader* const reader : {live.get(), past.get()}) {
    std::vector<Timestamp> watched;
    while (watched.size() < times.size()) {
      const auto next = reader->Next(std::chrono::minutes(1)).value().value();
      for (const WatchedChange& change : next.changes) {
        watched.push_back(change.time.value_or(Timestamp()));
      }
    }
    EXPECT_EQ(watched, times);
  }
}

TEST_P(TimeTest, OnlyCurrentValuesKeepTheirTimesPastACompaction) {
  Put("old", "1");
  const Timestamp written = TimeOf(db_, "old").value();
  const Timestamp then = NextMoment();
  const Revision kept = Put("new", "1");
  ASSERT_EQ(db_->Compact(kept), Status::Ok());
  EXPECT_EQ(db_->RevisionAt(then).status().reason(), Reason::kCompacted);
  EXPECT_EQ(db_->RevisionAt(Timestamp::min()).status().reason(),
            Reason::kCompacted);
  EXPECT_EQ(TimeOf(db_, "old"), written);
  EXPECT_EQ(db_->RevisionAt(TimeOf(db_, "new").value()).value(), kept);
}

// A server sends them in pages.
TEST_P(TimeTest, LongHistoriesAndLargeRevisionsAreComplete) {
  const Revision start = db_->revision();
  const std::string value(100'000, 'v');
  for (int i = 0; i < 8; ++i) Put("a", value + std::to_string(i));
  EXPECT_EQ(db_->History("a").value().size(), 8U);
  EXPECT_EQ(db_->History("a", {.limit = 7}).value().back().kv->value.back(),
            '1');
  Fill(20, value);
  ASSERT_TRUE(db_->Write(WriteBatch().DeletePrefix("k")).ok());
  int count = 0;
  ChangeIterator changes = db_->Changes({.after = start, .prev_kv = true});
  for (const WatchedChange& change : changes) count += change.time ? 1 : 0;
  EXPECT_EQ(count, 8 + 20 + 20) << changes.status();
}

TEST_P(TimeTest, TimesSurviveACrashABackupAndAReadOnlyOpen) {
  if (!IsLocal() || GetParam() != Access::kDirect) {
    GTEST_SKIP() << "not applicable: no directory";
  }
  EXPECT_EQ(db_->RevisionAt(Timestamp()).value(), Revision(1));
  Put("flushed", "1");
  ASSERT_EQ(db_->Snapshot("flushes"), Status::Ok());
  Put("logged", "1");
  const auto both = [](Db* db) {
    return std::pair(TimeOf(db, "flushed").value(),
                     TimeOf(db, "logged").value());
  };
  const auto times = both(db_);
  EXPECT_EQ(both(store_.OpenReadOnly().get()), times);
  ASSERT_EQ(store_.OpenReadOnly()->Snapshot("backup"), Status::Ok());
  store_.ReopenAfter(PowerLoss::Everything());
  EXPECT_EQ(both(store_.db()), times);
  ASSERT_TRUE(RestoreBackup("backup", "restored",
                            {.keep_revision = true, .env = store_.env()})
                  .ok());
  EXPECT_EQ(both(Db::Open("restored", {.env = store_.env()}).value().get()),
            times);
}

}  // namespace
}  // namespace strata::api_test
