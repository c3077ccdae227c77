#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "base/testing/fake_env.h"
#include "strata/db.h"

// DbOptions::max_request_bytes and max_txn_ops.
namespace strata::embed {
namespace {

std::string LimitsPath(const std::string& name) {
  return std::string(std::getenv("TEST_TMPDIR")) + "/limits-" + name;
}

// Opens, with default options, what a kill -9 would leave of the open store in
// `directory`. REQUIRES: the store is not flushing
std::unique_ptr<Db> OpenAsIfKilled(const std::string& directory) {
  std::filesystem::copy(directory, directory + "-killed",
                        std::filesystem::copy_options::recursive);
  return Db::Open(directory + "-killed").value();
}

WriteBatch BatchOfPuts(int count) {
  WriteBatch batch;
  // Not in key order.
  for (int i = 0; i < count; ++i) {
    batch.Put("k" + std::to_string(i % 10) + std::to_string(i), "v");
  }
  return batch;
}

TxnRequest TxnOfReads(size_t count) {
  TxnRequest txn;
  for (size_t i = 0; i < count; ++i) {
    txn.success.emplace_back(RangeRequest{.range = {"k", {}}});
  }
  return txn;
}

bool Mentions(const Status& status, const std::string& text) {
  return status.code() == Code::kInvalidArgument &&
         status.ToString().find(text) != std::string::npos;
}

TEST(WriteLimitsTest, ByDefaultAStoreOnDiskTakesWhatMembersCanExchange) {
  const std::string large((64 << 20) - (64 << 10), 'v');
  for (const bool shared : {false, true}) {
    const auto db = Db::Open(LimitsPath("default"), {.shared = shared}).value();
    const size_t bytes = shared ? 3 << 20 : large.size() - 64;
    EXPECT_EQ(db->Put("a", large.substr(0, bytes)).status(), Status::Ok());
    EXPECT_PRED2(Mentions, db->Put("a", large).status(),
                 "max_request_bytes is 67043328");
    EXPECT_EQ(db->Write(BatchOfPuts(1000)).status(), Status::Ok());
    EXPECT_EQ(db->Txn(TxnOfReads(1000)).status(), Status::Ok());
  }
}

TEST(WriteLimitsTest, AProcessWithEtcdsLimitsSharesAStoreWithTheDefaults) {
  const auto first = Db::Open(LimitsPath("shared"), {.shared = true}).value();
  const auto second =
      Db::Open(LimitsPath("shared"),
               {.quota_bytes = 0,
                .max_request_bytes = 1536 << 10,
                .max_txn_ops = 128,
                .shared = true,
                .given_options = {"quota_bytes", "max_request_bytes"}})
          .value();
  const auto third = Db::Open(LimitsPath("shared"), {.shared = true}).value();
  ASSERT_EQ(first->Close(), Status::Ok());
  const std::string large(2 << 20, 'v');
  EXPECT_PRED2(Mentions, second->Put("k", large).status(), "is 1572864");
  EXPECT_PRED2(Mentions, second->Write(BatchOfPuts(129)).status(), "is 128");
  EXPECT_EQ(third->Put("k", large).status(), Status::Ok());
}

TEST(WriteLimitsTest, EtcdsLimitsHoldIfTheyAreSet) {
  const auto db = Db::Open(LimitsPath("etcd"), {.max_request_bytes = 1536 << 10,
                                                .max_txn_ops = 128})
                      .value();
  const std::string large(1536 << 10, 'v');
  EXPECT_EQ(db->Put("k", large.substr(64)).status(), Status::Ok());
  EXPECT_EQ(db->Put("k", large).status(),
            InvalidArgumentError("etcdserver: request is too large"));
  EXPECT_EQ(db->Txn(TxnOfReads(128)).status(), Status::Ok());
  EXPECT_EQ(
      db->Txn(TxnOfReads(129)).status(),
      InvalidArgumentError("etcdserver: too many operations in txn request"));

  EXPECT_PRED2(Mentions, db->Put("k", large).status(),
               "DbOptions::max_request_bytes is 1572864");

  WriteBatch batch;
  batch.Put("k", large);
  EXPECT_PRED2(Mentions, db->Write(batch).status(),
               "DbOptions::max_request_bytes is 1572864");
  EXPECT_EQ(db->Write(BatchOfPuts(128)).status(), Status::Ok());
  EXPECT_PRED2(Mentions, db->Write(BatchOfPuts(129)).status(),
               "too many operations in txn request: "
               "DbOptions::max_txn_ops is 128");
}

TEST(WriteLimitsTest, ADeletedRangeIsOneOperationWhateverFollowsIt) {
  const auto db = Db::Open(LimitsPath("replace"), {.max_txn_ops = 128}).value();
  ASSERT_EQ(db->Put("k5old", "v").status(), Status::Ok());
  WriteBatch batch;
  batch.DeletePrefix("k");
  while (batch.size() < 128) batch.Put("k" + std::to_string(batch.size()), "v");
  ASSERT_EQ(db->Write(batch).status(), Status::Ok());
  EXPECT_FALSE(db->Get("k5old").value().has_value());
  EXPECT_TRUE(db->Get("k5").value().has_value());
  EXPECT_PRED2(Mentions, db->Write(batch.Put("k128", "v")).status(),
               "DbOptions::max_txn_ops is 128");
}

TEST(WriteLimitsTest, EveryCallNamesALimitThatWasChanged) {
  const auto db = Db::Open(LimitsPath("changed"), {.quota_bytes = 1 << 20,
                                                   .max_request_bytes = 2000,
                                                   .max_txn_ops = 3})
                      .value();
  for (const size_t bytes : {2000, 2'000'000}) {  // within the quota, and not
    const Status status = db->Put("k", std::string(bytes, 'v')).status();
    EXPECT_PRED2(Mentions, status, "request is too large: it has");
    EXPECT_PRED2(Mentions, status, "DbOptions::max_request_bytes is 2000");
  }
  EXPECT_PRED2(Mentions, db->Delete(std::string(2000, 'k')).status(), "2000");
  EXPECT_PRED2(Mentions, db->Txn(TxnOfReads(4)).status(),
               "DbOptions::max_txn_ops is 3");
  EXPECT_EQ(db->revision(), Revision(1));
}

TEST(WriteLimitsTest, TheOptionsHaveBounds) {
  const auto open = [](uint64_t bytes, uint64_t ops) {
    return Db::Open(LimitsPath("bounds"),
                    {.max_request_bytes = bytes, .max_txn_ops = ops})
        .status();
  };
  EXPECT_PRED2(Mentions, open(1023, 1), "max_request_bytes");
  EXPECT_PRED2(Mentions, open((512 << 20) + 1, 1), "max_request_bytes");
  EXPECT_PRED2(Mentions, open(1024, 0), "max_txn_ops");
  const auto db =
      Db::Open(LimitsPath("bounds"),
               {.max_request_bytes = 512 << 20, .max_txn_ops = UINT64_MAX})
          .value();
  EXPECT_EQ(db->Txn(TxnOfReads(200)).status(), Status::Ok());
}

TEST(WriteLimitsTest, ALargeValueIsReplayedWithDefaultOptions) {
  std::string value(65 << 20, 'v');
  value.back() = 'z';
  FakeEnv env;
  // The database cannot be written, so the value is only in the log.
  const auto db = Db::Open("data", {.btree = {.initial_mmap_bytes = 256 << 20},
                                    .batch_interval = std::chrono::hours(1),
                                    .max_tail_bytes = 1 << 20,
                                    .env = &env,
                                    .on_fatal = [](const Status&) {},
                                    .max_request_bytes = 66 << 20})
                      .value();
  env.Inject({.operation = DiskOperation::kWrite,
              .path_part = "snap/db",
              .count = UINT64_MAX});
  ASSERT_EQ(db->Put("k", value).status(), Status::Ok());
  const auto after = env.AfterPowerLoss(PowerLoss::Nothing());
  const auto reopened =
      Db::Open("data",
               {.btree = {.initial_mmap_bytes = 256 << 20}, .env = after.get()})
          .value();
  EXPECT_TRUE((*reopened->Get("k").value())->value == value);
}

TEST(WriteLimitsTest, ALargeBatchIsOneRevisionForEveryReader) {
  constexpr int kPuts = 70'000;  // more than the watch window holds
  const std::string directory = LimitsPath("batch");
  const auto db = Db::Open(directory, {.batch_interval = std::chrono::hours(1),
                                       .batch_changes = 2 * kPuts})
                      .value();
  const auto watch = db->Watch({.range = {"k", "l"}}).value();
  ASSERT_EQ(db->Write(BatchOfPuts(kPuts)).value().revision, Revision(2));
  EXPECT_EQ(watch->Next(Duration::max()).value()->changes.size(), kPuts);
  const auto reopened = OpenAsIfKilled(directory);
  EXPECT_EQ(reopened->revision(), Revision(2));
  EXPECT_EQ(reopened->Range({.range = {"k", "l"}, .count_only = true})->count,
            kPuts);
}

// A write reuses the message of the one before it.
TEST(WriteLimitsTest, NothingOfAWriteIsLeftInTheNextOne) {
  const std::string directory = LimitsPath("reuse");
  const auto db =
      Db::Open(directory, {.batch_interval = std::chrono::hours(1)}).value();
  const LeaseId lease = db->GrantLease(1000).value();
  TxnRequest txn = TxnOfReads(3);
  txn.compare.push_back({.range = {"a", {}}, .number = 7});
  txn.failure.emplace_back(PutRequest{.key = "a", .value = "1"});
  ASSERT_FALSE(db->Txn(txn).value().succeeded);
  ASSERT_TRUE(db->Write(WriteBatch().Put("b", "2", lease).Put("c", "3")).ok());
  ASSERT_TRUE(db->Write(WriteBatch().DeleteRange("x", "z").Put("d", "")).ok());
  ASSERT_TRUE(db->Write(WriteBatch().Delete("a")).ok());
  ASSERT_TRUE(db->Write(WriteBatch().Put("e", "4", lease)).ok());
  ASSERT_TRUE(db->Write(WriteBatch().Put("f", "")).ok());
  ASSERT_TRUE(db->Put({.key = "g", .value = "5", .lease = lease}).ok());
  ASSERT_TRUE(db->Put("h", "").ok());
  const auto replayed = OpenAsIfKilled(directory);
  for (const Db* const store : {db.get(), replayed.get()}) {
    std::string all;
    for (const KeyValue& kv : store->NewIterator()) {
      all.append(kv.key).append(kv.value).append(kv.lease == lease ? "* "
                                                                   : " ");
      EXPECT_EQ(kv.version, 1);
    }
    EXPECT_EQ(all, "b2* c3 d e4* f g5* h ");
  }
}

TEST(WriteLimitsTest, ALargeWriteThatCannotFitIsRefusedWhole) {
  FakeEnv env({.capacity_bytes = 100 << 20});
  const auto db = Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20},
                                    .env = &env,
                                    .quota_bytes = 60 << 20,
                                    .max_request_bytes = 64 << 20})
                      .value();
  EXPECT_EQ(db->Put("k", std::string(61 << 20, 'v')).status().message(),
            "etcdserver: mvcc: database space exceeded");
  EXPECT_NE(db->Put("k", std::string(61 << 20, 'v'))
                .status()
                .hint()
                .find("DbOptions::quota_bytes"),
            std::string::npos);
  // The log could take it, but then the database could not.
  EXPECT_EQ(db->Put("k", std::string(55 << 20, 'v')).status().code(),
            Code::kResourceExhausted);
  EXPECT_EQ(db->Put("k", "v").value().revision, Revision(2));
}

}  // namespace
}  // namespace strata::embed
