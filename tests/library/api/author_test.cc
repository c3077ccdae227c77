#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "strata/prefixed.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class AuthorTest : public ApiTest {
 protected:
  // etcd applies the write, and ignores the name.
  static void ExpectBy(const WatchedChange& change, std::string_view by) {
    EXPECT_EQ(change.by, IsEtcd() ? "" : by) << Text(change);
    EXPECT_EQ(change.user, "");
  }
  void ExpectLastBy(std::string_view key, std::string_view by) {
    ExpectBy(db_->History(key, {.limit = 1}).value().at(0), by);
  }
};
INSTANTIATE_TEST_SUITE_P(, AuthorTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(AuthorTest, EveryWriteHasItsOwnInHistoryChangesAndWatches) {
  const Revision start = db_->revision();
  const auto live = db_->Watch({.range = {"a"}}).value();
  const auto ann = db_->By("ann");
  // The second round reuses the messages of the first.
  for (Db* const db : {ann.get(), db_}) {
    ASSERT_TRUE(db->Put("a", "1").ok());
    ASSERT_TRUE(db->Increment("a").ok());
    ASSERT_TRUE(db->Delete("a").ok());
    ASSERT_TRUE(db->Write(WriteBatch().Put("a", "")).ok());
    ASSERT_TRUE(db->Write(WriteBatch().DeletePrefix("a").Put("a", "")).ok());
    ASSERT_TRUE(db->DeleteRange({.range = {"a"}, .prev_kv = true}).ok());
    const LeaseId lease = db->GrantLease(600).value();
    ASSERT_TRUE(db->Put({.key = "a", .lease = lease, .prev_kv = true}).ok());
    ASSERT_EQ(db->RevokeLease(lease), Status::Ok());
  }
  auto all = store_.other()->History("a", {.limit = 16}).value();
  for (const auto& change : db_->Changes({.after = start}))
    all.push_back(change);
  ASSERT_EQ(all.size(), 32U);
  while (all.size() < 48) {
    const auto next = live->Next(std::chrono::minutes(1)).value().value();
    all.insert(all.end(), next.changes.begin(), next.changes.end());
  }
  for (const WatchedChange& change : all) {
    ExpectBy(change, change.kv->mod_revision <= start + 8 ? "ann" : "");
  }
}

TEST_P(AuthorTest, TheLastNameCountsAndHasALimit) {
  const auto ann = db_->By("ann");
  const auto zoo = Prefixed(ann.get(), "zoo/");
  ASSERT_TRUE(zoo->Put("cat", "").ok());
  ExpectLastBy("zoo/cat", "ann");
  const std::string longest(kAuthorBytesMax, '\xff');
  for (const std::string& name : {std::string(), longest}) {
    ASSERT_TRUE(zoo->By(name)->Put("cat", "").ok());
    ExpectLastBy("zoo/cat", name);
  }
  EXPECT_EQ(db_->By(longest + "x")->Put("b", "").status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(ann->Close(), Status::Ok());
  EXPECT_EQ(Text(db_->Get("b")), "(none)");
}

TEST_P(AuthorTest, ConcurrentWritersKeepTheirNames) {
  const Revision start = db_->revision();
  std::vector<std::jthread> writers;
  for (const char* name : {"ann", "bob", ""}) {
    writers.emplace_back([this, name] {
      const auto own = db_->By(name);
      Db* const db = *name == '\0' ? db_ : own.get();
      for (int i = 0; i < 20; ++i) EXPECT_TRUE(db->Put("a", name).ok());
    });
  }
  writers.clear();
  int count = 0;
  for (const WatchedChange& change : db_->Changes({.after = start})) {
    ExpectBy(change, change.kv->value);
    ++count;
  }
  EXPECT_EQ(count, 60);
}

}  // namespace
}  // namespace strata::api_test
