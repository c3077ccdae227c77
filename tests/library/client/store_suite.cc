// Tests that run on both an embedded store and, with STRATA_ENDPOINT set, a
// server (STRATA_CA, STRATA_USER and STRATA_PASSWORD give the credentials). All
// tests share a server, so each has its own keys and none depends on a specific
// revision.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "snapshot/db_snapshot.h"
#include "strata/client.h"
#include "strata/db.h"

namespace strata {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

StatusOr<std::unique_ptr<Db>> OpenStore() {
  if (const char* endpoint = std::getenv("STRATA_ENDPOINT")) {
    const auto set = [](const char* name) {
      const char* const value = std::getenv(name);
      return std::string(value == nullptr ? "" : value);
    };
    ClientOptions options;
    options.endpoints = {endpoint};
    options.tls.ca_file = set("STRATA_CA");
    options.user = set("STRATA_USER");
    options.password = set("STRATA_PASSWORD");
    ASSIGN_OR_RETURN(auto client, Client::Connect(options));
    return std::unique_ptr<Db>(std::move(client));
  }
  return Db::Open(JoinPath(std::getenv("TEST_TMPDIR"), "store"));
}

class StoreTest : public testing::Test {
 protected:
  void SetUp() override {
    auto db = OpenStore();
    ASSERT_TRUE(db.ok()) << db.status();
    db_ = std::move(*db);
    name_ = testing::UnitTest::GetInstance()->current_test_info()->name();
  }

  std::string Key(const std::string& name) const { return name_ + "/" + name; }
  Revision MustPut(const std::string& name, const std::string& value) {
    const auto put = db_->Put(Key(name), value);
    EXPECT_TRUE(put.ok()) << put.status();
    return put.ok() ? put->revision : Revision();
  }
  std::string Get(const std::string& name, Revision revision = Revision()) {
    const auto record = db_->Get(Key(name), revision);
    if (!record.ok()) return record.ToString();
    return *record ? std::string((**record)->value) : "(none)";
  }
  // "a=1 b=2", without the test's name.
  std::string Text(const RangeResult& result) const {
    const auto records = Decode(result);
    if (!records.ok()) return records.ToString();
    std::string text;
    for (const Record& record : *records) {
      text += (text.empty() ? "" : " ") +
              std::string(record->key.substr(name_.size() + 1)) + "=" +
              std::string(record->value);
    }
    return text;
  }
  std::string Next(WatchReader* reader) const {
    const auto next = reader->Next(seconds(10));
    if (!next.ok()) return next.status().message();
    if (!next->has_value()) return "nothing";
    std::string text;
    for (const WatchedChange& change : (*next)->changes) {
      text += text.empty() ? "" : ", ";
      text += change.is_delete ? "delete " : "put ";
      text += change.kv->key.substr(name_.size() + 1);
      if (!change.is_delete) text += "=" + std::string(change.kv->value);
      if (change.prev) text += " (" + std::string((*change.prev)->value) + ")";
    }
    return text;
  }

  std::string name_;
  std::unique_ptr<Db> db_;
};

TEST_F(StoreTest, ThePastStays) {
  const Revision first = MustPut("k", "one");
  const Revision second = MustPut("k", "two");
  EXPECT_EQ(second, first + 1);
  EXPECT_EQ(Get("k"), "two");
  EXPECT_EQ(Get("k", first), "one");
  EXPECT_EQ(Get("other"), "(none)");
  EXPECT_EQ(db_->revision(), second);
}

TEST_F(StoreTest, ValuesAreBytes) {
  const std::string value("\0\xff%\n\x01", 5);
  ASSERT_TRUE(db_->Put(Key("bytes"), value).ok());
  EXPECT_EQ(Get("bytes"), value);
  const std::string large(1 << 20, 'x');
  ASSERT_TRUE(db_->Put(Key("large"), large).ok());
  EXPECT_EQ(Get("large"), large);
  MustPut("empty", "");
  EXPECT_EQ(Get("empty"), "");
}

TEST_F(StoreTest, Ranges) {
  for (const char* name : {"a", "b", "c", "d"}) MustPut(name, name);
  const std::string begin = Key("a");
  const std::string end = Key("d");
  RangeRequest request{.range = {.key = begin, .end = end}};
  auto all = db_->Range(request);
  ASSERT_TRUE(all.ok()) << all.status();
  EXPECT_EQ(Text(*all), "a=a b=b c=c");
  EXPECT_EQ(all->count, 3);
  EXPECT_FALSE(all->more);

  request.limit = 2;
  request.sort_order = SortOrder::kDescend;
  auto last = db_->Range(request);
  ASSERT_TRUE(last.ok());
  EXPECT_EQ(Text(*last), "c=c b=b");
  EXPECT_TRUE(last->more);

  request = {.range = {.key = begin, .end = end}, .keys_only = true};
  EXPECT_EQ(Text(*db_->Range(request)), "a= b= c=");
  request = {.range = {.key = begin, .end = end}, .count_only = true};
  EXPECT_EQ(db_->Range(request)->count, 3);
  EXPECT_TRUE(db_->Range(request)->kvs.empty());
}

TEST_F(StoreTest, ChangesGiveWhatWasThere) {
  MustPut("a", "1");
  const std::string a = Key("a");
  const auto put = db_->Put({.key = a, .value = "2", .prev_kv = true});
  ASSERT_TRUE(put.ok());
  EXPECT_EQ(Text(put->prev), "a=1");
  const auto gone =
      db_->DeleteRange({.range = {.key = a, .end = {}}, .prev_kv = true});
  ASSERT_TRUE(gone.ok());
  EXPECT_EQ(gone->deleted, 1);
  EXPECT_EQ(Text(gone->prev), "a=2");
  EXPECT_EQ(db_->Delete(a)->deleted, 0);
}

TEST_F(StoreTest, Transactions) {
  const std::string a = Key("a");
  const std::string b = Key("b");
  const auto create = [&] {
    TxnRequest txn;
    txn.compare.push_back(
        {.range = {.key = a, .end = {}}, .target = CompareTarget::kCreate});
    txn.success.emplace_back(PutRequest{.key = a, .value = "1"});
    auto nested = std::make_unique<TxnRequest>();
    nested->compare.push_back({.range = {.key = b, .end = {}},
                               .result = CompareResult::kGreater,
                               .target = CompareTarget::kVersion});
    nested->failure.emplace_back(PutRequest{.key = b, .value = "2"});
    txn.success.emplace_back(std::move(nested));
    txn.failure.emplace_back(RangeRequest{.range = {.key = a, .end = {}}});
    return txn;
  };
  const auto made = db_->Txn(create());
  ASSERT_TRUE(made.ok()) << made.status();
  EXPECT_TRUE(made->succeeded);
  ASSERT_EQ(made->responses.size(), 2U);
  const auto& nested = std::get<std::unique_ptr<TxnResult>>(made->responses[1]);
  EXPECT_FALSE(nested->succeeded);
  EXPECT_EQ(Get("b"), "2");

  const auto again = db_->Txn(create());
  ASSERT_TRUE(again.ok());
  EXPECT_FALSE(again->succeeded);
  EXPECT_EQ(Text(std::get<RangeResult>(again->responses.at(0))), "a=1");

  TxnRequest by_value;
  by_value.compare.push_back({.range = {.key = a, .end = {}},
                              .target = CompareTarget::kValue,
                              .value = "1"});
  by_value.success.emplace_back(
      DeleteRangeRequest{.range = {.key = a, .end = {}}});
  EXPECT_TRUE(db_->Txn(by_value)->succeeded);
  EXPECT_EQ(Get("a"), "(none)");
}

TEST_F(StoreTest, RefusesInEtcdsWords) {
  EXPECT_EQ(db_->Put("", "x").status(),
            InvalidArgumentError("etcdserver: key is not provided"));
  const Revision now = MustPut("k", "1");
  EXPECT_EQ(db_->Get(Key("k"), now + 1000000).status(),
            OutOfRangeError("etcdserver: mvcc: required revision is a future "
                            "revision"));
  const std::string missing = Key("missing");
  EXPECT_EQ(db_->Put({.key = missing, .ignore_value = true}).status().message(),
            "etcdserver: key not found");
}

TEST_F(StoreTest, AWatchTellsWhatHappensAndHappened) {
  const Revision first = MustPut("a", "1");
  const std::string begin = Key("a");
  const std::string end = Key("c");
  WatchRequest request{.range = {.key = begin, .end = end}, .prev_kv = true};
  const auto now = db_->Watch(request);
  ASSERT_TRUE(now.ok()) << now.status();
  request.start = first;
  request.no_delete = true;
  const auto puts = db_->Watch(request);
  ASSERT_TRUE(puts.ok()) << puts.status();
  EXPECT_EQ(Next(puts->get()), "put a=1");
  MustPut("a", "2");
  EXPECT_EQ(Next(now->get()), "put a=2 (1)");
  EXPECT_EQ(Next(puts->get()), "put a=2 (1)");
  MustPut("c", "1");
  ASSERT_TRUE(db_->DeleteRange({.range = {.key = begin, .end = end}}).ok());
  EXPECT_EQ(Next(now->get()), "delete a (2)");
  const auto nothing = (*puts)->Next(milliseconds(50));
  ASSERT_TRUE(nothing.ok()) << nothing.status();
  EXPECT_FALSE(nothing->has_value());
}

TEST_F(StoreTest, AWatchHearsOfACompaction) {
  const Revision first = MustPut("a", "1");
  const Revision second = MustPut("a", "2");
  ASSERT_EQ(db_->Compact(second), Status::Ok());
  EXPECT_EQ(db_->Get(Key("a"), first).status(),
            OutOfRangeError("etcdserver: mvcc: required revision has been "
                            "compacted"));
  const std::string a = Key("a");
  const auto late =
      db_->Watch({.range = {.key = a, .end = {}}, .start = first});
  ASSERT_TRUE(late.ok()) << late.status();
  EXPECT_EQ(Next(late->get()),
            "etcdserver: mvcc: required revision has been compacted");
  EXPECT_EQ((*late)->compact_revision(), second);
}

TEST_F(StoreTest, AWatchIsStoppedFromAnotherThread) {
  const std::string a = Key("a");
  const auto watch = db_->Watch({.range = {.key = a, .end = {}}});
  ASSERT_TRUE(watch.ok()) << watch.status();
  std::thread stopper([&] { (*watch)->Stop(); });
  EXPECT_EQ(Next(watch->get()), "nothing");
  stopper.join();
  EXPECT_EQ(Next(watch->get()), "nothing");
}

// The reader pauses for a long time, and then reads everything.
TEST_F(StoreTest, ASlowReaderMissesNothing) {
  const std::string begin = Key("0");
  const std::string end = Key("9");
  const auto watch = db_->Watch({.range = {.key = begin, .end = end}});
  ASSERT_TRUE(watch.ok()) << watch.status();
  constexpr int kPuts = 300;
  const std::string value(20'000, 'v');
  for (int i = 0; i < kPuts; ++i) {
    ASSERT_TRUE(db_->Put(Key("1" + std::to_string(i)), value).ok());
  }
  for (int seen = 0; seen < kPuts;) {
    const auto next = (*watch)->Next(seconds(10));
    ASSERT_TRUE(next.ok()) << next.status();
    ASSERT_TRUE(next->has_value()) << "only " << seen;
    for (const WatchedChange& change : (*next)->changes) {
      EXPECT_EQ(change.kv->key, Key("1" + std::to_string(seen++)));
    }
  }
}

TEST_F(StoreTest, Leases) {
  const auto lease = db_->GrantLease(100);
  ASSERT_TRUE(lease.ok()) << lease.status();
  const std::string a = Key("a");
  ASSERT_TRUE(db_->Put({.key = a, .value = "1", .lease = *lease}).ok());
  const auto status = db_->GetLease(*lease);
  ASSERT_TRUE(status.ok()) << status.status();
  EXPECT_EQ(status->ttl_seconds, 100);
  EXPECT_GT(status->left, seconds(90));
  EXPECT_EQ(status->keys, std::vector<std::string>{a});
  EXPECT_EQ(*db_->KeepLeaseAlive(*lease), 100);
  EXPECT_EQ(db_->GrantLease(100, *lease).status(),
            FailedPreconditionError("etcdserver: lease already exists"));
  const std::vector<LeaseId> leases = db_->ListLeases().value();
  EXPECT_EQ(std::count(leases.begin(), leases.end(), *lease), 1);

  EXPECT_EQ(db_->RevokeLease(*lease), Status::Ok());
  EXPECT_EQ(Get("a"), "(none)");
  EXPECT_EQ(db_->GetLease(*lease).status().code(), Code::kNotFound);
  EXPECT_EQ(db_->KeepLeaseAlive(*lease).status().code(), Code::kNotFound);
  EXPECT_EQ(db_->RevokeLease(*lease).code(), Code::kNotFound);
}

TEST_F(StoreTest, ASnapshotIsAFileOfItsOwn) {
  MustPut("a", "1");
  const std::string path = JoinPath(std::getenv("TEST_TMPDIR"), "snapshot");
  ASSERT_EQ(db_->Snapshot(path), Status::Ok());
  EXPECT_TRUE(snapshot::VerifyDbSnapshotFile(Env::Posix(), path).ok());
  EXPECT_FALSE(db_->Snapshot("/nonexistent/file").ok());
  const auto shrunk = db_->Shrink();
  ASSERT_TRUE(shrunk.ok()) << shrunk.status();
  EXPECT_GT(shrunk->file_bytes, 0U);
}

// secured_test gives tokens one second.
TEST_F(StoreTest, MaintenanceGoesOnWhenTheTokenHasRunOut) {
  if (std::getenv("STRATA_USER") == nullptr)
    GTEST_SKIP() << "not applicable: no user";
  MustPut("a", "1");
  std::this_thread::sleep_for(std::chrono::milliseconds(2500));
  EXPECT_EQ(db_->Shrink().status(), Status::Ok());
}

TEST_F(StoreTest, ThreadsShareIt) {
  constexpr int kThreads = 8;
  constexpr int kPuts = 50;
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([this, t] {
      for (int i = 0; i < kPuts; ++i) {
        const std::string name = std::to_string(t) + "/" + std::to_string(i);
        MustPut(name, name);
        EXPECT_EQ(Get(name), name);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace strata
