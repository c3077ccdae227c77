#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "node/replication/shared/envelope.h"
#include "node/replication/shared/lease_clocks.h"
#include "tests/replication/shared_log/fixture.h"

// Leases, whose renewals and expiries go through the log.
namespace strata {
namespace {

using node::Envelope;

Envelope::Kind KindOf(const std::string& entry) {
  std::string_view payload;
  return node::DecodeEnvelope({1, entry}, LogIndex(1), &payload)->kind;
}

// The entries of this kind in the log.
std::vector<std::string> EntriesOf(const MemoryLog& log, Envelope::Kind kind) {
  std::vector<std::string> found;
  for (const std::string& bytes : log.content().entries) {
    if (KindOf(bytes) == kind) found.push_back(bytes);
  }
  return found;
}

LeaseId GrantWithKey(Db& db, const std::string& key, int64_t ttl_seconds) {
  const LeaseId id = db.GrantLease(ttl_seconds).value();
  CHECK_OK(db.Put({.key = key, .value = "held", .lease = id}));
  return id;
}

TEST_F(SharedLogTest, EveryInstanceServesEveryLease) {
  const Instance a = Open("a");
  const Instance b = Open("b");
  const LeaseId id = GrantWithKey(*a, "k", 1000);
  for (const Instance* const instance : {&a, &b}) {
    EXPECT_EQ((*instance)->KeepLeaseAlive(id).value(), 1000);
    const LeaseStatus lease = (*instance)->GetLease(id).value();
    EXPECT_EQ(lease.keys, std::vector<std::string>{"k"});
    EXPECT_GT(lease.left, std::chrono::seconds(900));
    EXPECT_EQ((*instance)->ListLeases().value(), std::vector{id});
  }
  EXPECT_EQ(b->GrantLease(5, id).status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(b->RevokeLease(id), Status::Ok());
  EXPECT_EQ(ValueOf(*a, "k"), "(none)");
  EXPECT_EQ(a->KeepLeaseAlive(id).status().code(), Code::kNotFound);
  EXPECT_EQ(a->GetLease(id).status().code(), Code::kNotFound);
}

TEST_F(SharedLogTest, LeaseIdsRepeatNeitherAcrossInstancesNorRestarts) {
  std::set<LeaseId> ids;
  for (const char* const directory : {"a", "b", "a", "b"}) {
    const Instance instance = Open(directory);
    const LeaseId id = instance->GrantLease(100).value();
    EXPECT_TRUE(ids.insert(id).second);
    EXPECT_EQ(instance->RevokeLease(id), Status::Ok());
  }
}

TEST_F(SharedLogTest, WithTwoLeadersOnlyTheAbandonedLeaseExpires) {
  const Instance a = Open("a");
  const Instance b = Open("b");
  a.link->SetLeader(true);
  b.link->SetLeader(true);
  const LeaseId kept = GrantWithKey(*a, "kept", 2);
  const auto granted = std::chrono::steady_clock::now();
  GrantWithKey(*a, "abandoned", 2);
  EXPECT_TRUE(Eventually([&] {
    CHECK_OK(b->KeepLeaseAlive(kept));
    return ValueOf(*b, "abandoned") == "(none)";
  }));
  EXPECT_GE(std::chrono::steady_clock::now() - granted,
            std::chrono::seconds(2));
  EXPECT_EQ(ValueOf(*a, "kept"), "held");
}

// As if the leader had been paused before its expiry reached the log.
TEST_F(SharedLogTest, AnExpiryLosesAgainstARenewalBeforeIt) {
  Instance a = Open("a");
  const LeaseId id = GrantWithKey(*a, "k", 2);
  ASSERT_TRUE(Eventually([&] { return ValueOf(*a, "k") == "(none)"; }));
  a = {};
  const MemoryLog::Content expired = log_->content();
  const std::string expiry = EntriesOf(*log_, Envelope::Kind::kExpire).at(0);
  ASSERT_EQ(expired.entries.back(), expiry);
  const auto entry = [id](Envelope::Kind kind) {
    return node::EncodeEnvelope(
        {.kind = kind, .writer = 1, .sequence = 1, .lease = id}, "");
  };
  for (const auto kind : {Envelope::Kind::kRenew, Envelope::Kind::kProbe,
                          Envelope::Kind::kRestartLeases}) {
    MemoryLog::Content content = expired;
    content.entries.insert(content.entries.end() - 1, entry(kind));
    log_ = std::make_shared<MemoryLog>();
    log_->Restore(content);
    DbOptions options = Options();
    const auto link = log_->Connect();
    link->SetLeader(false);
    options.replication = link;
    options.in_memory = true;
    EXPECT_EQ(ValueOf(*Db::Open("", options).value(), "k"),
              kind == Envelope::Kind::kProbe ? "(none)" : "held");
  }
}

// Each lasts longer than the lease. The three logs share the wait.
TEST_F(SharedLogTest, NoLeaseExpiresBecauseOfAnOutage) {
  const std::vector faults = {Fault::kDown, Fault::kHang, Fault::kReadOnly};
  std::vector<std::shared_ptr<MemoryLog>> logs;
  std::vector<Instance> instances;
  std::vector<Duration> used;  // before the fault
  for (const Fault fault : faults) {
    logs.push_back(log_ = std::make_shared<MemoryLog>());
    instances.push_back(Open(std::to_string(logs.size())));
    const auto granted = std::chrono::steady_clock::now();
    GrantWithKey(*instances.back(), "k", 2);
    log_->Set(fault);
    used.push_back(std::chrono::steady_clock::now() - granted);
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(3500));
  const auto ended = std::chrono::steady_clock::now();
  for (const auto& log : logs) log->Set(Fault::kNone);
  std::set<size_t> expired;
  EXPECT_TRUE(Eventually([&] {
    for (size_t i = 0; i < logs.size(); ++i) {
      if (ValueOf(*instances[i], "k") != "(none)") continue;
      if (!expired.insert(i).second) continue;
      EXPECT_GE(
          std::chrono::steady_clock::now() - ended,
          std::chrono::seconds(2) - used[i] - std::chrono::milliseconds(300))
          << "fault " << i;
    }
    return expired.size() == logs.size();
  }));
}

TEST_F(SharedLogTest, ALeaderThatStartsAfterAnOutageLearnsOfIt) {
  const Instance a = Open("a");
  a.link->SetLeader(false);
  const auto granted = std::chrono::steady_clock::now();
  GrantWithKey(*a, "k", 4);
  log_->Set(Fault::kDown);
  const Duration used = std::chrono::steady_clock::now() - granted;
  std::this_thread::sleep_for(std::chrono::seconds(4));
  const auto ended = std::chrono::steady_clock::now();
  log_->Set(Fault::kNone);
  const Instance b = Open("b");
  b.link->SetLeader(true);
  EXPECT_TRUE(Eventually([&] { return ValueOf(*b, "k") == "(none)"; }));
  EXPECT_GE(std::chrono::steady_clock::now() - ended,
            std::chrono::milliseconds(3500) - used);
}

// IsLeader keeps working, and the leader sends no probe behind an expiry.
TEST_F(SharedLogTest, AStallDuringAnExpiryExtendsTheOtherLeases) {
  using Clock = std::chrono::steady_clock;
  const Instance a = Open("a");
  GrantWithKey(*a, "kept", 1000);
  a.link->SetReadFilter([until = Clock::time_point()](auto* entries) mutable {
    if (entries->empty()) return;
    if (KindOf(entries->back().bytes) != Envelope::Kind::kExpire) return;
    if (until == Clock::time_point()) {
      until = Clock::now() + std::chrono::milliseconds(1200);
    }
    if (Clock::now() < until) entries->clear();
  });
  GrantWithKey(*a, "abandoned", 2);
  ASSERT_TRUE(Eventually([&] { return ValueOf(*a, "abandoned") == "(none)"; }));
  EXPECT_TRUE(Eventually([&] {
    return KindOf(log_->content().entries.back()) == Envelope::Kind::kProbe;
  }));
}

TEST_F(SharedLogTest, ANewLeaderLeavesAnOverdueLeaseASecond) {
  const Instance a = Open("a");
  a.link->SetLeader(false);
  // Longer than a call of IsLeader that is already in progress.
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  const LeaseId id = GrantWithKey(*a, "k", 2);
  ASSERT_TRUE(Eventually(
      [&] { return a->GetLease(id).value().left == Duration::zero(); }));
  std::this_thread::sleep_for(std::chrono::milliseconds(1200));
  EXPECT_EQ(ValueOf(*a, "k"), "held") << "only a leader expires leases";
  const auto elected = std::chrono::steady_clock::now();
  a.link->SetLeader(true);
  EXPECT_TRUE(Eventually([&] { return ValueOf(*a, "k") == "(none)"; }));
  EXPECT_GE(std::chrono::steady_clock::now() - elected,
            std::chrono::seconds(1));
  EXPECT_EQ(EntriesOf(*log_, Envelope::Kind::kRestartLeases).size(), 0u);
}

TEST_F(SharedLogTest, ALeaseKeepsItsTimeThroughOutagesAndLeaders) {
  Instance a = Open("a");
  ASSERT_TRUE(a.link->IsLeader().value());
  const LeaseId id = GrantWithKey(*a, "k", 1000);
  const auto left = [id](const Instance& on) {
    return on->GetLease(id).value().left;
  };
  ASSERT_TRUE(Eventually([&] { return left(a) < std::chrono::seconds(997); }));
  const Instance b = Open("b");
  if (!EntriesOf(*log_, Envelope::Kind::kRestartLeases).empty()) {
    return;  // on a busy machine the answer came too late
  }
  EXPECT_LT(left(b), std::chrono::seconds(999));
  EXPECT_GT(left(b), std::chrono::seconds(900));
  a = {};
  const size_t before = log_->content().entries.size();
  log_->Set(Fault::kDown);
  EXPECT_FALSE(b->KeepLeaseAlive(id).ok());
  std::this_thread::sleep_for(std::chrono::milliseconds(400));
  EXPECT_FALSE(b->KeepLeaseAlive(id).ok());
  log_->Set(Fault::kNone);
  ASSERT_TRUE(
      Eventually([&] { return log_->content().entries.size() > before; }));
  EXPECT_EQ(EntriesOf(*log_, Envelope::Kind::kRestartLeases).size(), 0u);
}

TEST(LeaseClocksTest, ReportsTheEarlierBoundAndExpiresAtTheLater) {
  const auto at = [](int seconds) {
    return Time() + std::chrono::seconds(seconds);
  };
  const auto seconds = [](int count) { return std::chrono::seconds(count); };
  const LeaseId id(1);
  node::LeaseClocks clocks;
  const auto due = [&] { return clocks.by_due().begin()->first; };
  clocks.Renew(id, 60, {.index = LogIndex(5), .before = at(100)});
  EXPECT_EQ(clocks.LeastLeft(id, at(100)), seconds(0));
  const node::LeaseClocks::Left left = {id, seconds(20), seconds(21)};
  clocks.Learn(left, LogIndex(4), at(100), at(101));
  EXPECT_FALSE(clocks.all_known()) << "the answer precedes the renewal";
  clocks.Learn(left, LogIndex(5), at(100), at(101));
  EXPECT_EQ(clocks.LeastLeft(id, at(101)), seconds(19));
  EXPECT_EQ(due(), at(122));
  clocks.Extend(seconds(3), seconds(1), {LogIndex(6), at(110), at(111)});
  EXPECT_EQ(clocks.LeastLeft(id, at(111)), seconds(12));
  EXPECT_EQ(due(), at(125));
  clocks.Extend(Duration::max(), seconds(1), {LogIndex(7), at(120), at(121)});
  EXPECT_EQ(clocks.LeastLeft(id, at(121)), seconds(59));
  EXPECT_EQ(due(), at(182));
}

TEST_F(SharedLogTest, ALossOfRenewalsStopsNoInstanceAndRestartsTheLeases) {
  const Instance a = Open("a");
  const LeaseId id = GrantWithKey(*a, "k", 1000);
  const MemoryLog::Content backup = log_->content();
  Instance closed = Open("closed");
  for (int i = 0; i < 3; ++i) CHECK_OK(closed->KeepLeaseAlive(id));
  closed = {};
  CHECK_OK(a->Get("k"));
  const auto watch = a->Watch({.range = {.key = "k"}}).value();
  // Data takes the place of the lost entries.
  const std::shared_ptr<MemoryLog> own =
      std::exchange(log_, std::make_shared<MemoryLog>());
  log_->Restore(backup);
  CHECK_OK(Open("other")->Put("k", "new"));
  const size_t restarts =
      EntriesOf(*log_, Envelope::Kind::kRestartLeases).size();
  own->Restore(log_->content());
  log_ = own;
  EXPECT_EQ(
      watch->Next(std::chrono::minutes(1)).value()->changes.at(0).kv->value,
      "new");
  EXPECT_TRUE(Eventually([&] {
    return EntriesOf(*log_, Envelope::Kind::kRestartLeases).size() > restarts;
  }));
  EXPECT_EQ(ValueOf(*Open("closed"), "k"), "new");
}

}  // namespace
}  // namespace strata
