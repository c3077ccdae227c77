// Writes that are logged and applied without a protobuf message.

#include "node/state/plain_write.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "base/testing/fake_env.h"
#include "library/db/batch_ops.h"
#include "node/entry_clock.h"
#include "node/state/convert.h"
#include "node/state/quota.h"
#include "strata/db.h"

namespace strata::embed {
namespace {

using node::PlainWrite;

void ExpectEncodes(const PlainWrite& write,
                   etcdserverpb::InternalRaftRequest* message) {
  ASSERT_TRUE(write.is_plain());
  EXPECT_EQ(write.quota_cost(), node::QuotaCost(*message));
  std::string encoded = "earlier";
  for (const uint64_t id : {UINT64_MAX, uint64_t{0}, uint64_t{200}}) {
    message->mutable_header()->set_id(id);
    message->mutable_header()->set_time_micros(1234);
    message->mutable_header()->set_known_revision(300);
    write.Encode({id, 1234, Revision(300)}, &encoded);
    EXPECT_EQ(encoded, message->SerializeAsString());
  }
  message->Clear();
}

TEST(PlainWriteTest, EncodesAsProtobufDoes) {
  etcdserverpb::InternalRaftRequest message;
  for (int64_t size = 0; size < 17'000; size += size < 140 ? 1 : 1249) {
    const std::string bytes(size, 'v');
    const PutRequest put{"k", bytes, LeaseId(size % 3 - 1)};
    node::ToProto(put, message.mutable_put());
    const std::string by(size % 3 * 100, 'a');
    message.mutable_put()->set_strata_by(by);
    ExpectEncodes(PlainWrite(put, by), &message);
    const DeleteRangeRequest erase{.range = {"k", bytes}};
    node::ToProto(erase, message.mutable_delete_range());
    message.mutable_delete_range()->set_strata_by(by);
    ExpectEncodes(PlainWrite(erase, by), &message);
    std::string ops;
    if (size > 0) engine::AppendOp(&ops, PlainWrite(put).op());
    if (size > 1) engine::AppendOp(&ops, {.deletes = true, .key = bytes});
    if (size > 2) {
      engine::AppendOp(
          &ops, {.key = "t", .ignore_lease = true, .ttl = Duration(size)});
    }
    node::ToProto(api::TxnOf(ops), message.mutable_txn());
    message.mutable_txn()->set_strata_by(by);
    message.set_id(size);
    PlainWrite batch = PlainWrite::Batch(ops, by);
    batch.set_call(size);
    ExpectEncodes(batch, &message);
  }
}

TEST(PlainWriteTest, LeavesOtherRequestsToTheValidator) {
  const auto is_plain = [](const PutRequest& put) {
    return PlainWrite(put).is_plain();
  };
  EXPECT_TRUE(is_plain({.key = "a", .ignore_lease = true}));
  EXPECT_FALSE(is_plain({}));
  EXPECT_FALSE(is_plain({.key = "a", .prev_kv = true}));
  EXPECT_FALSE(is_plain({.key = "a", .ignore_value = true}));
  EXPECT_FALSE(
      is_plain({.key = "a", .lease = LeaseId(1), .ignore_lease = true}));
  const auto is_plain_batch = [](const WriteBatch& batch) {
    return PlainWrite::Batch(api::BatchOps::Of(batch)).is_plain();
  };
  EXPECT_TRUE(is_plain_batch(WriteBatch().Put("k", "").DeleteRange("l", "z")));
  EXPECT_FALSE(is_plain_batch(WriteBatch().Put("k", "").Delete("")));
  EXPECT_FALSE(is_plain_batch(WriteBatch().Put("k", "", Duration::zero())));
}

TEST(PlainWriteTest, FindsEveryOverlapOfABatch) {
  using api::MayOverlap;
  EXPECT_FALSE(MayOverlap(WriteBatch().DeleteRange("a", "c").Put("c", "")));
  EXPECT_FALSE(MayOverlap(WriteBatch().Put("c", "").Delete("a").Put("b", "")));
  EXPECT_TRUE(MayOverlap(WriteBatch().Put("c", "").Delete("a").Delete("c")));
  EXPECT_TRUE(MayOverlap(WriteBatch().DeleteRange("a", "c").Put("b", "")));
  EXPECT_TRUE(MayOverlap(WriteBatch().Put("b", "").DeleteRange("a", "c")));
  EXPECT_TRUE(MayOverlap(WriteBatch().DeletePrefix("").Put("z", "")));
}

void WriteVariously(Db* db, LeaseId lease, int seed) {
  for (int i = 0; i < 200; ++i) {
    const std::string a = "k" + std::to_string((i + seed) % 7);
    const std::string b = "k" + std::to_string(i * seed % 5);
    EXPECT_TRUE(db->Put({.key = a, .value = b, .lease = lease}).ok());
    EXPECT_TRUE(db->Write(WriteBatch().Put(b, a).Delete(a).Put("l", b)).ok());
    EXPECT_TRUE(db->DeleteRange({.range = {a, b}}).ok());
    EXPECT_EQ(db->Put({.key = a, .lease = LeaseId(1)}).status().code(),
              Code::kNotFound);
  }
}

// Writers that meet are queued, and others are not.
TEST(PlainWriteTest, ReplayGivesTheSameHistory) {
  FakeEnv env;
  DbOptions options = {.btree = {.initial_mmap_bytes = 1 << 20},
                       .batch_interval = std::chrono::hours(1),
                       .durability = {.mode = DurabilityMode::kNone},
                       .env = &env};
  const auto db = Db::Open("data", options).value();
  const LeaseId lease = db->GrantLease(3600).value();
  WriteVariously(db.get(), lease, 1);
  std::thread other(WriteVariously, db.get(), lease, 2);
  WriteVariously(db.get(), lease, 3);
  other.join();
  const auto killed = env.AfterPowerLoss(PowerLoss::Everything());
  options.env = killed.get();
  const auto replayed = Db::Open("data", options).value();
  ASSERT_EQ(replayed->revision(), db->revision());
  for (Revision at(1); at <= db->revision(); ++at) {
    const RangeRequest all = {.range = {"a", "z"}, .revision = at};
    ASSERT_TRUE(replayed->Range(all).value().kvs == db->Range(all).value().kvs)
        << at.value();
  }
}

// An unsynced delete can take less than a microsecond, the unit of its time.
TEST(PlainWriteTest, ItsTimeIsBetweenTheReadingsOfTheClockAroundIt) {
  FakeEnv env;
  const auto db = Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20},
                                    .durability = {DurabilityMode::kNone},
                                    .env = &env})
                      .value();
  std::vector<Timestamp> readings = {std::chrono::system_clock::now()};
  for (int i = 0; i < 20'000; ++i) {
    CHECK_OK(i % 2 == 0 ? db->Put("k", "").status() : db->Delete("k").status());
    readings.push_back(std::chrono::system_clock::now());
  }
  for (int64_t i = 0; i < std::ssize(readings); ++i)
    ASSERT_EQ(db->RevisionAt(readings[i]).value(), Revision(i + 1));
}

TEST(EntryClockTest, AWriteEndsAfterItsTimeUnlessTheClockStalls) {
  struct Ticking : Loop {
    Time Now() const override { return {}; }
    int64_t WallNow() const override { return nanos += step; }
    void Post(Function /*function*/) override {}
    TimerId After(Duration /*delay*/, Function /*function*/) override {
      return {};
    }
    void Cancel(TimerId /*timer*/) override {}
    bool InLoop() const override { return true; }

    mutable int64_t nanos = 5'000'000;
    int64_t step = 20;
  } loop;
  node::EntryClock clock(&loop);
  const int64_t micros = clock.MicrosAt(loop.Now());
  ASSERT_EQ(micros, 5001);
  clock.AwaitStamp(micros);
  EXPECT_EQ(loop.nanos, 5'001'000);
  loop.step = 0;
  clock.AwaitStamp(micros + 1);
}

}  // namespace
}  // namespace strata::embed
