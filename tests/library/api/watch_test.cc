#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <future>
#include <string>
#include <vector>

#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

constexpr Duration kPatience = std::chrono::seconds(60);

// Reads until it has `count` changes, or the watch times out.
std::string ReadChanges(WatchReader* reader, size_t count) {
  std::vector<WatchedChange> changes;
  while (changes.size() < count) {
    const auto next = reader->Next(kPatience).value();
    if (!next.has_value()) break;
    changes.insert(changes.end(), next->changes.begin(), next->changes.end());
  }
  return Join(changes);
}

class WatchTest : public ApiTest {};
INSTANTIATE_TEST_SUITE_P(, WatchTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(WatchTest, ReportsLaterChangesFromEverywhereInOrder) {
  Put("a", "before");
  const auto all = db_->Watch({.range = {"a", "c"}, .prev_kv = true}).value();
  const auto puts = db_->Watch({.range = {"a"}, .no_delete = true}).value();
  const auto deletes = db_->Watch({.range = {"a"}, .no_put = true}).value();
  ASSERT_TRUE(store_.other()->Put("a", "1").ok());
  Put("c", "outside");
  Delete("a");
  ASSERT_TRUE(
      store_.other()->Write(WriteBatch().Put("a", "2").Put("b", "2")).ok());
  EXPECT_EQ(ReadChanges(all.get(), 3),
            "a=1 (was before), a deleted (was 1), a=2, b=2");
  EXPECT_EQ(ReadChanges(puts.get(), 2), "a=1, a=2");
  EXPECT_EQ(ReadChanges(deletes.get(), 1), "a deleted");
}

TEST_P(WatchTest, StartsInThePastOrTheFuture) {
  Put("a", "1");
  const Revision second = Put("a", "2");
  const auto past = db_->Watch({.range = {"a"}, .start = second}).value();
  const auto future = db_->Watch({.range = {"a"}, .start = second + 2}).value();
  Put("a", "3");
  Put("a", "4");
  EXPECT_EQ(ReadChanges(past.get(), 3), "a=2, a=3, a=4");
  EXPECT_EQ(ReadChanges(future.get(), 1), "a=4");
}

TEST_P(WatchTest, ReportsWhereACompactedWatchCanResume) {
  const Revision first = Put("a", "1");
  const Revision second = Put("a", "2");
  ASSERT_EQ(db_->Compact(second), Status::Ok());
  const auto reader = db_->Watch({.range = {"a"}, .start = first}).value();
  EXPECT_EQ(reader->Next(kPatience).status().code(), Code::kOutOfRange);
  EXPECT_EQ(reader->compact_revision(), second);
}

TEST_P(WatchTest, StopAndCloseEndAWait) {
  const auto stopped = db_->Watch({.range = {"a"}}).value();
  const auto closed = db_->Watch({.range = {"a"}}).value();
  const auto wait = [](WatchReader* reader) {
    return reader->Next(Duration::max()).status().code();
  };
  auto first = std::async(std::launch::async, wait, stopped.get());
  auto second = std::async(std::launch::async, wait, closed.get());
  stopped->Stop();
  EXPECT_EQ(first.get(), Code::kOk);
  EXPECT_EQ(store_.Close(), Status::Ok());
  EXPECT_EQ(second.get(), Code::kCanceled);
}

}  // namespace
}  // namespace strata::api_test
