#include "node/limits/tenants/tenants.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "node/limits/tenants/history_sample.h"
#include "node/limits/tenants/stored_limits.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"

namespace strata::node {
namespace {

using requests::Request;

std::string UsageText(const PrefixUsage& usage) {
  return usage.prefix + " keys " + std::to_string(usage.keys) + " rows " +
         std::to_string(usage.rows) + " live " +
         std::to_string(usage.live_bytes) + " history " +
         std::to_string(usage.history_bytes) + (usage.estimated ? " ~" : "");
}

// What each key has stored since the last compaction.
class UsageModel {
 public:
  void Put(const std::string& key, size_t bytes, Revision at) {
    rows_[key].push_back({at, bytes});
  }
  void Delete(const std::string& prefix, Revision at) {
    for (auto& [key, rows] : rows_) {
      if (key.starts_with(prefix) && !rows.empty() && rows.back().bytes)
        rows.push_back({at, std::nullopt});
    }
  }
  void Compact(Revision at) {
    for (auto& [key, rows] : rows_) {
      while (!rows.empty() && rows[0].revision <= at &&
             (!rows[0].bytes || (rows.size() > 1 && rows[1].revision <= at))) {
        rows.erase(rows.begin());
      }
    }
  }
  PrefixUsage UsageOf(const std::string& prefix) const {
    PrefixUsage usage = {.prefix = prefix};
    for (const auto& [key, rows] : rows_) {
      if (!key.starts_with(prefix)) continue;
      for (const Row& row : rows) {
        const bool live = &row == &rows.back() && row.bytes;
        ++usage.rows;
        usage.keys += live ? 1 : 0;
        (live ? usage.live_bytes : usage.history_bytes) +=
            key.size() + row.bytes.value_or(0);
      }
    }
    return usage;
  }

 private:
  struct Row {
    Revision revision;
    std::optional<size_t> bytes;  // unset: a deletion
  };
  std::map<std::string, std::vector<Row>> rows_;
};

class TenantsTest : public testing::Test {
 protected:
  void SetUp() override {
    node_.options().index_file.changes = 100;  // for several layers
    node_.options().index_file.pause = std::chrono::milliseconds(1);
    ASSERT_TRUE(node_.Open().ok());
  }
  void Limit(const std::string& prefix, const PrefixLimit& limit) {
    ASSERT_TRUE(
        node_.Propose(LimitRequest({.set = {.prefixes = {{prefix, limit}}}}))
            .ok());
  }
  void Restart() {
    node_.Kill();
    ASSERT_TRUE(node_.Open().ok());
  }
  void CompactAll() {
    ASSERT_TRUE(node_.Propose(requests::Compact(revision().value())).ok());
  }
  Revision revision() { return node_->store()->revision(); }
  // A put that uses `bytes` of a limit.
  static Request Sized(const std::string& key, size_t bytes) {
    return requests::Put(
        key, std::string(bytes - key.size() - kRowOverheadBytes, 'v'));
  }
  // As Kubernetes writes it.
  Request Update(const std::string& key, size_t bytes) {
    Request request;
    etcdserverpb::Compare* const compare = request.mutable_txn()->add_compare();
    compare->set_key(key);
    compare->set_target(etcdserverpb::Compare::MOD);
    node_->store()
        ->Visit(key, Revision(),
                [&](const KeyValue& kv) {
                  compare->set_mod_revision(kv.mod_revision.value());
                })
        .IgnoreError();
    *request.mutable_txn()->add_success()->mutable_request_put() =
        Sized(key, bytes).put();
    return request;
  }
  bool Fits(const Request& request) {
    const Status status = node_.Propose(request).status();
    EXPECT_TRUE(status.ok() || status.reason() == Reason::kNoSpace) << status;
    return status.ok();
  }
  UsageReport Measure() {
    std::optional<StatusOr<UsageReport>> report;
    node_->tenants()->Measure([&](auto result) { report = std::move(result); });
    while (!report) node_.RunFor(std::chrono::milliseconds(10));
    CHECK(report->ok()) << report->status();
    return **report;
  }
  // Changes the store and `model_` alike.
  void ChangeRandomly(Random* random) {
    const auto pick = [&](uint64_t count) { return random->Next() % count; };
    const std::vector<std::string> folders = {"/a/", "/a/b/", "/ab", "/c/",
                                              "/d/"};
    const std::string key =
        folders[pick(folders.size())] + std::to_string(pick(8));
    if (const uint64_t kind = pick(100); kind < 85) {
      const size_t bytes = pick(2) == 0 ? pick(100) : pick(3000);
      ASSERT_TRUE(node_.Put(key, std::string(bytes, 'v')).ok());
      model_.Put(key, bytes, revision());
    } else if (kind < 98) {
      const std::string prefix = kind < 96 ? key : key.substr(0, 3);
      ASSERT_TRUE(Fits(requests::Delete(prefix, prefix + "\xff")));
      model_.Delete(prefix, revision());
    } else if (const Revision at = revision() - static_cast<int64_t>(pick(30));
               at > std::max(Revision(0), node_->store()->compact_revision())) {
      ASSERT_TRUE(Fits(requests::Compact(at.value())));
      model_.Compact(at);
    }
  }

  FakeEnv env_;
  SimNode node_{&env_};
  UsageModel model_;
};

TEST_F(TenantsTest, AuthorsCountTowardALimit) {
  Limit("/a/", {.bytes = 1150});
  Measure();
  Request put = Sized("/a/k", 100);
  put.mutable_put()->set_strata_by(std::string(200, 'n'));
  for (int i = 0; i < 4; ++i) EXPECT_EQ(Fits(put), i < 3);
  Restart();
  EXPECT_EQ(Measure().limited.at(0).used_bytes(), 900U);
  CompactAll();
  node_.RunFor(std::chrono::seconds(5));
  Restart();
  EXPECT_EQ(Measure().limited.at(0).used_bytes(), 300U);
}

TEST_F(TenantsTest, UsageIsExactThroughCompactionsAndRestarts) {
  Random random(7);
  const std::vector<std::string> prefixes = {"/a/", "/a/b/", "/a", "/c/",
                                             "/a/b/3"};
  for (size_t round = 0; round < 30; ++round) {
    if (round < prefixes.size()) Limit(prefixes[round], {});
    for (int i = 0; i < 40; ++i) ChangeRandomly(&random);
    if (round % 7 == 6) Restart();
    const UsageReport report = round % 2 == 0 || round % 7 == 6
                                   ? Measure()
                                   : node_->tenants()->Glance();
    ASSERT_EQ(report.limited.size(), std::min(round + 1, prefixes.size()));
    for (const auto* list : {&report.limited, &report.largest}) {
      for (const PrefixUsage& usage : *list) {
        if (round % 2 == 1 && list == &report.largest) continue;
        ASSERT_EQ(UsageText(usage), UsageText(model_.UsageOf(usage.prefix)))
            << round;
      }
    }
  }
}

TEST_F(TenantsTest, ACountAddsTheWritesThatOverlapIt) {
  const auto put = [&](const std::string& key, size_t bytes) {
    ASSERT_TRUE(node_.Put(key, std::string(bytes, 'v')).ok());
    model_.Put(key, bytes, revision());
  };
  for (size_t i = 0; i < 700; ++i)
    put(i % 5 == 0 ? "/a/" + std::to_string(i) : "/a/hot", i);
  SimWorld world;
  const auto clock = world.NewLoop("clock");
  PrefixLedger ledger(clock.get(), Logger::Null(), [](bool) {});
  ledger.SetLimits({{"/a/", {}}});
  node_->store()->SetRowObserver(&ledger);
  put("/a/before", 1);
  const auto account =
      ledger.ListOutdated(PrefixLedger::State::kUncounted).at(0).account;
  // A row that is reported, but that reads do not see yet.
  ledger.OnRow("/a/open", 5, engine::RowObserver::Kind::kCreate,
               revision() + 1);
  model_.Put("/a/open", 5, revision() + 1);
  PrefixLedger::Count count = ledger.BeginCount(*account, *node_->store());
  int steps = 0;
  for (int64_t work = 1; !*count.scan.Step(&work); work = 1)
    put("/a/new" + std::to_string(++steps), 9);
  ledger.EndCount(count, account.get());
  node_->store()->SetRowObserver(nullptr);
  EXPECT_GT(steps, 1);
  EXPECT_EQ(UsageText(ledger.List().at(0)), UsageText(model_.UsageOf("/a/")));
}

TEST_F(TenantsTest, AFullPrefixRefusesOnlyItsPutsUntilItIsCompacted) {
  Limit("/a/", {.bytes = 3000});
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Fits(Sized("/a/k", 1000)));
  EXPECT_FALSE(Fits(Sized("/a/k", 100)));
  EXPECT_TRUE(Fits(Sized("/a", 5000)));
  EXPECT_TRUE(node_->alarms().empty());
  Restart();
  EXPECT_FALSE(Fits(Sized("/a/k", 100)));
  EXPECT_TRUE(Fits(requests::Delete("/a/k")));
  EXPECT_FALSE(Fits(Sized("/a/k", 100)));
  CompactAll();
  EXPECT_FALSE(Fits(Sized("/a/k", 3001)));
  EXPECT_TRUE(Fits(Sized("/a/k", 3000)));
  ASSERT_TRUE(Fits(LimitRequest({.remove_all = true})));
  EXPECT_EQ(node_->tenants()->gate(), nullptr);
  EXPECT_TRUE(Fits(Sized("/a/k", 3000)));
}

TEST_F(TenantsTest, OnlyUpdatesThatHardlyGrowGetTheMargin) {
  Limit("/a/", {.bytes = 10'000});
  ASSERT_TRUE(Fits(Sized("/a/k", 10'000)));
  EXPECT_FALSE(Fits(Sized("/a/k", 100)));
  EXPECT_FALSE(Fits(Update("/a/new", 100)));
  EXPECT_FALSE(Fits(Update("/a/k", 15'000)));
  Request smuggling = Update("/a/k", 100);
  *smuggling.mutable_txn()->add_success()->mutable_request_put() =
      Sized("/a/new", 100).put();
  EXPECT_FALSE(Fits(smuggling));
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Fits(Update("/a/k", 10'000)), i < 2);
  // Compactions give the margin back, but do not move it.
  for (const size_t bytes : {12'000, 14'000, 16'000, 18'000}) {
    CompactAll();
    EXPECT_EQ(Fits(Update("/a/k", bytes)), bytes < 18'000);
  }
}

TEST_F(TenantsTest, APrefixFarOverANewLimitHasAMarginToo) {
  ASSERT_TRUE(Fits(Sized("/a/k", 10'000)));
  Limit("/a/", {.bytes = 100});
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Fits(Update("/a/k", 10'000)), i < 2);
}

TEST_F(TenantsTest, OnlyNewKeysCountForALimitOfKeys) {
  Limit("/a/", {.keys = 2});
  ASSERT_TRUE(Fits(requests::Grant(5, 60)));
  EXPECT_TRUE(Fits(requests::Put("/a/1", "")));
  EXPECT_TRUE(Fits(requests::Put("/a/2", "", 5)));
  EXPECT_FALSE(Fits(requests::Put("/a/3", "")));
  EXPECT_TRUE(Fits(requests::Put("/a/1", "again")));
  ASSERT_TRUE(Fits(requests::Revoke(5)));
  EXPECT_TRUE(Fits(requests::Put("/a/3", "")));
  EXPECT_FALSE(Fits(requests::Put("/a/2", "")));
}

TEST_F(TenantsTest, ATransactionCostsItsLargerBranchInEachPrefix) {
  Limit("/a/", {.bytes = 1000});
  Limit("/a/b/", {.bytes = 500});
  const auto txn = [](size_t direct, size_t nested, size_t otherwise) {
    Request request;
    etcdserverpb::TxnRequest* const top = request.mutable_txn();
    *top->add_success()->mutable_request_put() = Sized("/a/1", direct).put();
    *top->add_success()
         ->mutable_request_txn()
         ->add_failure()
         ->mutable_request_put() = Sized("/a/b/2", nested).put();
    *top->add_failure()->mutable_request_put() = Sized("/a/3", otherwise).put();
    return request;
  };
  EXPECT_FALSE(Fits(txn(100, 501, 100)));
  EXPECT_FALSE(Fits(txn(501, 500, 100)));
  EXPECT_FALSE(Fits(txn(100, 100, 1001)));
  EXPECT_TRUE(Fits(txn(500, 500, 1000)));
}

TEST_F(TenantsTest, AKeptValueCostsItsSize) {
  Limit("/a/", {.bytes = 2500});
  ASSERT_TRUE(Fits(Sized("/a/k", 1000)));
  Request touch = requests::Put("/a/k", "");
  touch.mutable_put()->set_ignore_value(true);
  EXPECT_TRUE(Fits(touch));
  EXPECT_FALSE(Fits(touch));
}

TEST_F(TenantsTest, WritesInFlightCount) {
  Limit("/a/", {.bytes = 5000});
  std::vector<Request> puts(20, Sized("/a/k", 1000));
  int written = 0;
  for (Request& put : puts) {
    node_->Propose(&put,
                   [&](const auto& result) { written += result.ok() ? 1 : 0; });
  }
  node_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(written, 5);
  // The first few need no reservation.
  Limit("/b/", {.bytes = 100'000});
  puts.assign(200, Sized("/b/k", 1000));
  Measure();
  written = 0;
  for (Request& put : puts) {
    node_->Propose(&put,
                   [&](const auto& result) { written += result.ok() ? 1 : 0; });
  }
  node_.RunFor(std::chrono::seconds(1));
  EXPECT_GE(written, 100);
  EXPECT_LE(written, 103);
}

TEST_F(TenantsTest, ALimitThatOnlyReportsCountsAndServes) {
  Limit("/a/", {.bytes = 1000, .report_only = true});
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(Fits(Sized("/a/k", 1000)));
  EXPECT_EQ(Measure().limited.at(0).exceeded, 2u);
  Limit("/a/", {.bytes = 1000});
  EXPECT_FALSE(Fits(Sized("/a/k", 100)));
}

TEST_F(TenantsTest, ANodeThatIgnoresLimitsKeepsThem) {
  Limit("/a/", {.bytes = 100});
  node_.options().enforce_limits = false;
  Restart();
  EXPECT_TRUE(Fits(Sized("/a/k", 1000)));
  node_.options().enforce_limits = true;
  Restart();
  EXPECT_FALSE(Fits(Sized("/a/k", 100)));
}

TEST_F(TenantsTest, AnInvalidChangeHasNoEffect) {
  Limit("/a/", {.keys = 1});
  const Limits before = node_->tenants()->limits();
  LimitChange many;
  for (size_t i = 0; i < Limits::kMaxCount; ++i)
    many.set.prefixes[std::to_string(i)] = {};
  Request malformed = LimitRequest({});
  malformed.mutable_header()->set_limit_change("\x2a\x7f");
  for (const Request& request :
       {LimitRequest(many), malformed,
        LimitRequest({.set = {.prefixes = {{"", {}}}}}),
        LimitRequest(
            {.remove_all = true, .set = {.callers = {{"alice", {}}}}})}) {
    EXPECT_FALSE(node_.Propose(request).ok());
  }
  Restart();
  EXPECT_TRUE(node_->tenants()->limits() == before);
}

TEST_F(TenantsTest, ASampleFindsTheHistoryOfDeletedKeys) {
  for (int i = 0; i < 900; ++i) {
    ASSERT_TRUE(
        Fits(i % 3 == 0 ? Sized("/big/k", 1054) : Sized("/small/k", 66)));
  }
  ASSERT_TRUE(Fits(requests::Delete("/big/k")));
  HistorySample sample(node_->store(), /*spans=*/28);
  while (!*sample.Step()) {
  }
  EXPECT_TRUE(sample.estimated());
  EXPECT_EQ(sample.Largest(1), std::vector<std::string>{"/big/"});
  EXPECT_NEAR(sample.SizeOf("/big/").bytes, 300 * 1006, 300 * 1006 * 0.2);
  EXPECT_EQ(UsageText(Measure().largest.at(1)),
            "/big/ keys 0 rows 301 live 0 history 301806");
}

TEST(PrefixLedgerTest, AKeyCountsForEachOfItsPrefixes) {
  SimWorld world;
  const auto clock = world.NewLoop("clock");
  Random random(3);
  const auto name = [&] {
    const std::vector<std::string> parts = {"a", std::string(1, '\0'), "\xff",
                                            "/longer/"};
    std::string text = "/";
    for (uint64_t i = random.Next() % 6; i > 0; --i)
      text += parts[random.Next() % parts.size()];
    return text;
  };
  for (int round = 0; round < 50; ++round) {
    PrefixLedger ledger(clock.get(), Logger::Null(), [](bool) {});
    LimitsByPrefix limits;
    for (int i = 0; i < round; ++i) limits[name()] = {};
    ledger.SetLimits(limits);
    for (int i = 0; i < 100; ++i) {
      const std::string key = name();
      size_t expected = 0;
      for (const auto& each : limits)
        expected += key.starts_with(each.first) ? 1 : 0;
      ASSERT_EQ(ledger.AccountsOf(key).size(), expected) << round;
    }
  }
}

TEST(LimitsTest, TheStoredFormatIsAsDocumented) {
  const Limits limits = {
      .prefixes = {{"/a/", {.bytes = 1000, .report_only = true}}},
      .callers = {{"*", {.watchers = 5}}}};
  const std::string bytes =
      "\x0a\x0a\x0a\x03/a/\x10\x01\x18\xe8\x07\x12\x05\x0a\x01*\x28\x05";
  EXPECT_EQ(limits.Encode(), bytes);
  EXPECT_TRUE(*Limits::Decode(bytes) == limits);
}

}  // namespace
}  // namespace strata::node
