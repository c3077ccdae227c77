#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "strata/transaction.h"
#include "strata/write_batch.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

std::string Operations(const WriteBatch& batch) {
  std::string text;
  batch.ForEach([&](const WriteBatch::Operation& op) {
    text += op.kind == WriteBatch::Kind::kPut ? "+" : "-";
    text.append(op.key).append(op.value);
    if (!op.end.empty()) text.append("..").append(op.end);
    text += " ";
  });
  for (char& c : text) c = c == '\0' ? '0' : c;
  return text;
}

TEST(WriteBatchTest, OwnsItsBytesAndIsAValue) {
  std::string key = "a";
  WriteBatch batch;
  batch.Put(key, "1").Delete("b").DeleteRange("c", "d").DeletePrefix("e");
  key = "z";
  const WriteBatch copy = batch;
  const WriteBatch moved = std::move(batch);
  EXPECT_EQ(Operations(copy), "+a1 -b -c..d -e..f ");
  EXPECT_EQ(moved.size(), 4);
  EXPECT_TRUE(batch.empty());  // NOLINT(bugprone-use-after-move)
  batch = copy;
  batch.Clear();
  EXPECT_EQ(Operations(batch.DeletePrefix("").DeleteRange("a", "")),
            "-0..0 -a ");
}

TEST(WriteBatchTest, HasAFewBytesOfOverhead) {
  WriteBatch batch;
  for (int i = 0; i < 1000; ++i) batch.Put("8 bytes.", "8 bytes.");
  EXPECT_LE(batch.bytes(), 1000 * (16 + 8));
}

TEST(WriteBatchTest, WithoutOverlapsKeepsTheLastOperationOfEachKey) {
  WriteBatch keys;
  keys.Put("a", "1").Put("b", "1").Delete("a").Delete("c").Put("c", "2");
  EXPECT_EQ(Operations(keys.WithoutOverlaps()), "+b1 -a +c2 ");
  WriteBatch ranges;
  ranges.Put("b", "1").DeletePrefix("").Put("c", "2").DeleteRange("e", "g");
  EXPECT_EQ(Operations(ranges.WithoutOverlaps()),
            "-0..c -c0..e -g..0 +c2 -e..g ");
}

class WriteTest : public ApiTest {};
INSTANTIATE_TEST_SUITE_P(, WriteTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(WriteTest, ABatchIsOneRevisionAndTheLastOperationWins) {
  const Revision before = Put("old", "1");
  const LeaseId lease = db_->GrantLease(1000).value();
  WriteBatch batch;
  batch.Put("a", "1").DeletePrefix("").Put("b", "1").Put("b", "2", lease);
  EXPECT_EQ(db_->Write(batch).value().revision, before + 1);
  EXPECT_EQ(Join(db_->NewIterator()), "b=2");
  EXPECT_EQ((*db_->Get("b").value())->version, 1);
  EXPECT_EQ(db_->GetLease(lease)->keys, std::vector<std::string>{"b"});
  EXPECT_EQ(db_->Write(WriteBatch()).value().revision, before + 1);
}

// A transaction may delete a key twice too, but there the first delete counts.
TEST_P(WriteTest, TheLastOfTwoDeletesHasItsPlaceAmongTheChanges) {
  const Revision before = Put("a", "1");
  ASSERT_EQ(
      db_->Write(WriteBatch().Delete("a").Put("b", "1").Delete("a")).status(),
      Status::Ok());
  std::string keys;
  for (const WatchedChange& change : db_->Changes({.after = before})) {
    keys += change.kv->key;
  }
  EXPECT_EQ(keys, "ba");
}

TEST_P(WriteTest, AFailedBatchWritesNothing) {
  EXPECT_EQ(db_->Write(WriteBatch().Put("a", "1").Put("b", "1", LeaseId(404)))
                .status()
                .code(),
            Code::kNotFound);
  EXPECT_EQ(db_->Write(WriteBatch().Put("a", "1").Put("", "1")).status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(Join(db_->NewIterator()), "");
}

TEST_P(WriteTest, PutTakesWriteOptions) {
  for (const WriteOptions options :
       {WriteOptions(), WriteOptions{true}, WriteOptions{false}}) {
    const Revision revision = db_->Put("a", "1", options).value().revision;
    EXPECT_EQ((*db_->Get("a").value())->mod_revision, revision);
  }
}

std::optional<std::string> Increment(std::optional<std::string_view> now) {
  return std::to_string(std::stoi(std::string(now.value_or("0"))) + 1);
}

TEST_P(WriteTest, UpdateLosesNoConcurrentUpdate) {
  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (int i = 0; i < 10; ++i)
        EXPECT_TRUE(db_->Update("n", Increment).ok());
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(Text(db_->Get("n")), "n=40");
}

TEST_P(WriteTest, UpdateKeepsTheLeaseAndCanDeclineOrGiveUp) {
  const auto decline = [](auto) { return std::optional<std::string>(); };
  EXPECT_EQ(db_->Update("n", decline).value(), Revision());
  const LeaseId lease = db_->GrantLease(1000).value();
  ASSERT_TRUE(db_->Put({.key = "n", .value = "1", .lease = lease}).ok());
  const Revision updated = db_->Update("n", Increment).value();
  EXPECT_EQ((*db_->Get("n").value())->lease, lease);
  Put("other", "v");
  EXPECT_EQ(db_->Update("n", decline).value(), updated);

  int calls = 0;
  const auto overtaken = [&](auto) {
    const OutsideTransaction rival;
    Put("n", std::to_string(++calls));
    return "lost";
  };
  EXPECT_EQ(db_->Update("n", overtaken, 3).status().code(), Code::kAborted);
  EXPECT_EQ(Text(db_->Get("n")), "n=3");
  EXPECT_EQ(db_->Update("n", nullptr).status().code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace strata::api_test
