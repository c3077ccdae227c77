#include <gtest/gtest.h>

#include <chrono>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/backends/btree_backend.h"
#include "node/proto/rpc.pb.h"
#include "strata/db.h"

// An embedded store at its limits, and with invalid or extreme arguments.
namespace strata::embed {
namespace {

std::string NewDirectory() {
  static int count = 0;
  return JoinPath(std::getenv("TEST_TMPDIR"),
                  "misuse-" + std::to_string(++count));
}

Status PutUntilRefused(Db* db) {
  Status status;
  while (status.ok()) status = db->Put("k", std::string(50'000, 'v')).status();
  return status;
}

TEST(QuotaTest, WritesWorkAgainOnceThereIsRoom) {
  const std::string directory = NewDirectory();
  const DbOptions options{.quota_bytes = 1 << 20};
  auto db = Db::Open(directory, options).value();
  for (const bool reopen : {false, true}) {
    EXPECT_EQ(PutUntilRefused(db.get()).message(),
              "etcdserver: mvcc: database space exceeded");
    if (reopen) {
      db.reset();
      db = Db::Open(directory, options).value();
    }
    EXPECT_FALSE(db->Put("k", std::string(500'000, 'v')).ok());
    ASSERT_TRUE(db->Delete("k").ok());
    ASSERT_TRUE(db->Compact(db->revision()).ok());
    EXPECT_EQ(db->Put("k", std::string(500'000, 'v')).status(), Status::Ok());
    EXPECT_TRUE(db->GrantLease(100).ok());
  }
}

TEST(QuotaTest, AnAlarmKeptInTheDirectoryIsCleared) {
  const std::string directory = NewDirectory();
  ASSERT_TRUE(Db::Open(directory).ok());
  {
    const auto backend =
        engine::OpenBtreeBackend(Env::Posix(),
                                 JoinPath(directory, "member/snap/db"), {},
                                 Logger::Null())
            .value();
    etcdserverpb::AlarmMember alarm;
    alarm.set_memberid(0xabc);
    alarm.set_alarm(etcdserverpb::NOSPACE);
    engine::Batch batch;
    batch.Put(engine::Table::kAlarm, alarm.SerializeAsString(), "");
    ASSERT_EQ(backend->Write(batch), Status::Ok());
  }
  EXPECT_EQ(Db::Open(directory).value()->Put("a", "b").status(), Status::Ok());
}

using OptionChange = std::function<void(DbOptions*)>;

TEST(MisuseTest, AnInvalidOptionIsNamedAndNothingIsCreated) {
  const std::vector<std::pair<std::string, OptionChange>> cases = {
      {"env", [](DbOptions* o) { o->env = nullptr; }},
      {"logger", [](DbOptions* o) { o->logger = nullptr; }},
      {"name", [](DbOptions* o) { o->name = "\xff"; }},
      {"advertise_client_url",
       [](DbOptions* o) { o->advertise_client_url = "http://\xff"; }},
      {"max_tail_bytes", [](DbOptions* o) { o->max_tail_bytes = 0; }},
      {"backend", [](DbOptions* o) { o->backend = BackendKind{9}; }},
      {"read_only", [](DbOptions* o) { o->btree.read_only = true; }},
      {"fill_fraction", [](DbOptions* o) { o->btree.fill_fraction = NAN; }},
      {"initial_mmap_bytes",
       [](DbOptions* o) { o->btree.initial_mmap_bytes = UINT64_MAX; }},
      {"free_fraction", [](DbOptions* o) { o->shrink.free_fraction = NAN; }},
      {"durability.mode",
       [](DbOptions* o) { o->durability.mode = DurabilityMode{-1}; }}};
  for (const auto& [field, change] : cases) {
    const std::string directory = NewDirectory();
    DbOptions options;
    change(&options);
    const Status status = Db::Open(directory, options).status();
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << field;
    EXPECT_NE(status.message().find(field), std::string::npos) << status;
    EXPECT_FALSE(Env::Posix()->Exists(directory)) << field;
  }
  EXPECT_EQ(Db::Open("").status().code(), Code::kInvalidArgument);
  EXPECT_FALSE(Db::Open(NewDirectory(), {.btree = {.page_size = 3}}).ok());
  EXPECT_FALSE(Db::Open(NewDirectory(), {.name = "a=b,c"}).ok());
  EXPECT_FALSE(
      Db::Open(NewDirectory(), {.initial_advertise_peer_url = ""}).ok());
}

DbOptions ExtremeOptions(BackendKind backend, Duration time, uint64_t bytes) {
  return {
      .backend = backend,
      .btree = {.initial_mmap_bytes = 0},
      .leveldb = {.write_buffer_bytes = bytes, .block_cache_bytes = bytes},
      .scrub = {.bytes_per_second = bytes, .pause = time},
      .batch_interval = time,
      .batch_changes = bytes,
      .max_tail_bytes = bytes | 1,
      .shrink = {.free_fraction = -1, .free_bytes = bytes, .step_bytes = bytes},
      .durability = {.mode = DurabilityMode::kInterval, .interval = time},
      .quota_bytes = bytes == 0 ? INT64_MIN : INT64_MAX};
}

TEST(MisuseTest, AnInvalidPageSizeCreatesNoStoreButOpensAnExistingOne) {
  const std::string directory = NewDirectory();
  const DbOptions mistyped = {.btree = {.page_size = 16000}};
  const Status status = Db::Open(directory, mistyped).status();
  EXPECT_NE(status.message().find("power of two"), std::string::npos) << status;
  EXPECT_TRUE(Db::Open(directory, {.error_if_exists = true}).ok());
  EXPECT_TRUE(Db::Open(directory, mistyped).ok());
}

TEST(MisuseTest, ExtremeOptionsWork) {
  for (const auto backend : {BackendKind::kBtree, BackendKind::kLevelDb}) {
    for (const DbOptions& options :
         {ExtremeOptions(backend, Duration::min(), 0),
          ExtremeOptions(backend, Duration::max(), UINT64_MAX)}) {
      const std::string directory = NewDirectory();
      auto db = Db::Open(directory, options).value();
      for (int i = 0; i < 10; ++i) {
        ASSERT_TRUE(db->Put("k", std::string(20'000, 'v')).ok());
      }
      ASSERT_TRUE(db->Put("k", "last").ok());
      ASSERT_TRUE(db->Compact(db->revision()).ok());
      EXPECT_EQ(db->Shrink().status(), Status::Ok());
      EXPECT_EQ(db->Close(), Status::Ok());
      db = Db::Open(directory, options).value();
      EXPECT_EQ((*db->Get("k").value())->value, "last");
    }
  }
}

TEST(MisuseTest, ExtremeArguments) {
  const auto db = Db::Open(NewDirectory()).value();
  ASSERT_TRUE(db->Put("a", "1").ok());
  for (const int64_t number : {INT64_MIN, int64_t{-1}, INT64_MAX}) {
    const bool future = number > 0;
    const Revision revision(number);
    EXPECT_EQ(db->Get("a", revision).ok(), !future);
    EXPECT_EQ(db->Range({.range = {"a", "z"}, .limit = number})->kvs.size(), 1);
    EXPECT_EQ(db->Compact(revision).code(), Code::kOutOfRange);
    EXPECT_EQ(db->Watch({.range = {.key = "a"}, .start = revision}).ok(),
              future);
    EXPECT_EQ(db->GrantLease(number).ok(), !future);
    EXPECT_TRUE(db->GrantLease(9'000'000'000, LeaseId(number)).ok());
    EXPECT_TRUE(db->KeepLeaseAlive(LeaseId(number)).ok());
    EXPECT_GT(db->GetLease(LeaseId(number))->left, std::chrono::hours(1));
  }
  EXPECT_EQ(db->Range({.range = {"a", "z"}, .sort_target = SortTarget{9}})
                .status()
                .code(),
            Code::kInvalidArgument);
  EXPECT_FALSE(db->Snapshot("").ok());
  TxnRequest txn;
  txn.failure.emplace_back(std::unique_ptr<TxnRequest>());
  EXPECT_EQ(db->Txn(txn).status().code(), Code::kInvalidArgument);
}

TEST(MisuseTest, ExtremeTimeoutsOfAReader) {
  const auto db = Db::Open(NewDirectory()).value();
  const auto reader = db->Watch({.range = {.key = "a"}}).value();
  EXPECT_FALSE(reader->Next(Duration::min()).value().has_value());
  for (const Duration timeout :
       {Duration::max(), Duration::max() - std::chrono::seconds(1)}) {
    auto next = std::async(std::launch::async, [&] {
      return reader->Next(timeout).value().has_value();
    });
    EXPECT_EQ(next.wait_for(std::chrono::milliseconds(50)),
              std::future_status::timeout);
    ASSERT_TRUE(db->Put("a", "1").ok());
    EXPECT_TRUE(next.get());
  }
}

TEST(MisuseTest, ACompactedReaderKeepsSayingSo) {
  const auto db = Db::Open(NewDirectory()).value();
  ASSERT_TRUE(db->Put("a", "1").ok());
  ASSERT_TRUE(db->Put("a", "2").ok());
  ASSERT_TRUE(db->Compact(Revision(3)).ok());
  const auto reader =
      db->Watch({.range = {.key = "a"}, .start = Revision(2)}).value();
  EXPECT_EQ(reader->Next(Duration::max()).status().code(), Code::kOutOfRange);
  EXPECT_EQ(reader->Next(Duration::zero()).status().code(), Code::kOutOfRange);
}

}  // namespace
}  // namespace strata::embed
