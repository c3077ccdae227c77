#include "bench/driver/driver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "bench/driver/ledger.h"

namespace strata::bench {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;

enum class Fault {
  kNone,
  kGarblesValue,
  kReturnsOtherKeysValue,
  kLosesUpdate,
  kLosesInsert,
  kLosesDelete,
  kScanSkipsKey,
  kScanEndsEarly,
  kScanRepeatsKey,
  kFails,
  kStalls,
};

// A map behind one asynchronous session, which applies and acknowledges its
// calls in random order. From the 100th call on it has a fault.
struct MapStore {
  Fault fault = Fault::kNone;
  std::map<std::string, std::string, std::less<>> rows = {};
  uint64_t calls = 0;
  size_t most_in_flight = 0;
  bool closed = false;

  bool Has(Fault kind) const { return fault == kind && calls >= 100; }

  void Write(const Change& change) {
    const std::string key(change.key);
    if (Has(change.erase         ? Fault::kLosesDelete
            : rows.contains(key) ? Fault::kLosesUpdate
                                 : Fault::kLosesInsert)) {
      return;
    }
    rows.erase(key);
    if (!change.erase) rows[key] = change.value;
  }

  void Get(Call* call) {
    const auto found = rows.find(call->key);
    if (found == rows.end()) return;
    std::string value = found->second;
    if (Has(Fault::kGarblesValue)) value.back() ^= 1;
    if (Has(Fault::kReturnsOtherKeysValue)) value = rows.begin()->second;
    call->Row(call->key, value);
  }

  void Scan(Call* call) {
    auto at = rows.lower_bound(call->key);
    const uint64_t limit = call->limit - (Has(Fault::kScanEndsEarly) ? 1 : 0);
    for (uint64_t i = 0; i < limit && at != rows.end(); ++i) {
      if (i == 1 && Has(Fault::kScanSkipsKey) && ++at == rows.end()) break;
      call->Row(at->first, at->second);
      if (i != 1 || !Has(Fault::kScanRepeatsKey)) ++at;
    }
  }

  void Apply(Call* call) {
    if (++calls == 100 && fault == Fault::kStalls) {
      std::this_thread::sleep_for(milliseconds(100));
    }
    for (const Change& change : call->changes) Write(change);
    if (call->kind == Call::Kind::kGet) Get(call);
    if (call->kind == Call::Kind::kScan) Scan(call);
  }
};

class MapSession : public TargetSession {
 public:
  explicit MapSession(MapStore* store) : store_(store) {}

  void Start(Call* call) override {
    pending_.emplace_back(call, false);
    store_->most_in_flight = std::max(store_->most_in_flight, pending_.size());
  }

  void Wait(Clock::time_point deadline) override {
    if (pending_.empty()) return TargetSession::Wait(deadline);
    std::swap(pending_[random_.Below(pending_.size())], pending_.back());
    Call* const call = pending_.back().first;
    if (!std::exchange(pending_.back().second, true))
      return store_->Apply(call);
    pending_.pop_back();
    call->Done(store_->Has(Fault::kFails) ? UnavailableError("no leader")
                                          : Status::Ok());
  }

 private:
  MapStore* const store_;
  Random random_{1};
  std::vector<std::pair<Call*, bool>> pending_;  // and whether it is applied
};

class MapTarget : public Target {
 public:
  explicit MapTarget(MapStore* store) : store_(store) {}

  int asynchronous_sessions() const override { return 1; }
  StatusOr<std::unique_ptr<TargetSession>> NewSession() override {
    return std::make_unique<MapSession>(store_);
  }
  // Each call writes 232 bytes, but not before Settle.
  Usage ReadUsage() override {
    return {.written_bytes = calls_ * 232, .disk_bytes = 200 * 116 * 3};
  }
  Status Settle() override {
    calls_ = store_->calls;
    return Status::Ok();
  }
  Status Close() override {
    store_->closed = true;
    return Status::Ok();
  }

 private:
  MapStore* const store_;
  uint64_t calls_ = 0;
};

WorkloadSpec Small(const std::string& name) {
  const std::vector<WorkloadSpec> all = BuiltInWorkloads();
  WorkloadSpec spec = *std::ranges::find(all, name, &WorkloadSpec::name);
  spec.keys = 200;
  spec.key_bytes = 16;
  spec.value_bytes = 100;
  spec.scan_length = std::min<uint64_t>(spec.scan_length, 10);
  spec.concurrency = 16;
  if (!spec.one_pass) spec.operations = 1000;
  return spec;
}

StatusOr<Measurement> RunOn(MapStore* store, const WorkloadSpec& spec,
                            const DriveOptions& options = {}) {
  Monitor monitor;
  const auto open = [store]() -> StatusOr<std::unique_ptr<Target>> {
    return std::make_unique<MapTarget>(store);
  };
  return RunRound({.name = "map", .open = open}, spec, options, &monitor);
}

TEST(Driver, AcceptsAnyOrderOfConcurrentCalls) {
  WorkloadSpec spec = Small("ycsb-a");
  spec.shares.fill(1.0 / 7);
  spec.keys = 5;
  spec.batch = 3;
  spec.operations = 10'000;
  spec.concurrency = 64;
  MapStore store;
  const auto result = RunOn(&store, spec);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->all.operations(), 10'000U);
  EXPECT_EQ(store.most_in_flight, 64U);
  for (const Series& series : result->series) {
    EXPECT_NEAR(series.recorder.operations(), 10'000 / 7.0, 150) << series.name;
  }
}

TEST(Driver, VerifiesScansInEveryInsertOrder) {
  using enum InsertOrder;
  for (const InsertOrder order : {kAppended, kOrdered, kHashed}) {
    WorkloadSpec spec = Small("ycsb-e");
    spec.insert_order = order;
    spec.keys = 7;
    spec.scan_length = 100;
    spec.share(Operation::kScan) = spec.share(Operation::kInsert) = 0.5;
    MapStore sound, faulty{.fault = Fault::kLosesInsert};
    EXPECT_EQ(RunOn(&sound, spec).status(), Status::Ok());
    EXPECT_THAT(RunOn(&faulty, spec).status().message(), HasSubstr("missing"));
  }
}

TEST(Driver, ObeysAWorkloadsRateAndTimeLimit) {
  WorkloadSpec spec = Small("readrandom");
  spec.rate = 10;
  spec.time_limit = milliseconds(1000);
  MapStore store;
  const auto result = RunOn(&store, spec);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_LE(result->all.operations(), 10U);
}

TEST(Driver, FailsOnWrongResults) {
  struct Case {
    Fault fault;
    const char* workload;
    const char* message;
  };
  for (const Case& one : std::vector<Case>{
           {Fault::kGarblesValue, "ycsb-c", "never written"},
           {Fault::kReturnsOtherKeysValue, "ycsb-c", "never written"},
           {Fault::kLosesUpdate, "ycsb-a", "stale"},
           {Fault::kLosesUpdate, "overwrite", "stale"},
           {Fault::kLosesInsert, "ycsb-d", "missing"},
           {Fault::kLosesInsert, "fillrandom", "missing"},
           {Fault::kLosesDelete, "deleteseq", "stale"},
           {Fault::kScanSkipsKey, "ycsb-e", "missing"},
           {Fault::kScanEndsEarly, "ycsb-e", "missing"},
           {Fault::kScanRepeatsKey, "ycsb-e", "out of order"},
           {Fault::kFails, "ycsb-a", "no leader"}}) {
    SCOPED_TRACE(one.workload + std::string(": ") + one.message);
    MapStore sound;
    EXPECT_EQ(RunOn(&sound, Small(one.workload)).status(), Status::Ok());
    MapStore faulty{.fault = one.fault};
    EXPECT_THAT(RunOn(&faulty, Small(one.workload)).status().message(),
                HasSubstr(one.message));
    EXPECT_TRUE(faulty.closed);
  }
}

// 100 of the 1,000 operations are due during the stall, but one is in flight.
TEST(Driver, ReportsAStallAtAFixedRate) {
  WorkloadSpec spec = Small("readrandom");
  spec.concurrency = 1;
  MapStore store{.fault = Fault::kStalls};
  const auto result = RunOn(&store, spec, {.rate = 1000});
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_GE(result->Find("max")->value, 100'000);
  EXPECT_GE(result->Find("p99")->value, 89'000);
  EXPECT_GE(result->all.latency().Quantile(0.95), 49'000'000U);
  EXPECT_GE(result->seconds, 0.999);
  const Recorder& all = result->all;
  const auto slow =
      std::ranges::find_if(all.timeline(), [](const auto& interval) {
        return interval.slowest_ns() >= 100'000'000;
      });
  EXPECT_NE(slow, all.timeline().end());
  // Without the correction, the stall is one sample.
  ASSERT_EQ(result->series.back().name, "service time");
  EXPECT_LT(result->series.back().recorder.latency().Quantile(0.95),
            49'000'000U);
}

TEST(Driver, SaysWhenTheRateIsNotReached) {
  MapStore store;
  const auto result =
      RunOn(&store, Small("readrandom"), {.rate = 1'000'000'000});
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_FALSE(result->checks.at(0).passed);
}

TEST(Driver, DoesNotMeasureTheWarmUp) {
  WorkloadSpec spec = Small("readrandom");
  spec.operations = 0;
  MapStore store;
  const auto result = RunOn(&store, spec,
                            {.duration = milliseconds(1000),
                             .warm_up = milliseconds(1000),
                             .rate = 20});
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(store.calls, 2U + 40 + 200);  // load, run, reading back
  EXPECT_GE(result->all.operations(), 20U);
  EXPECT_LT(result->all.operations(), 40U);
}

TEST(Driver, MeasuresARunThatIsOverBeforeItsThreadsStart) {
  WorkloadSpec spec = Small("readrandom");
  spec.operations = 0;
  for (const uint64_t rate : {0, 1000}) {
    MapStore store;
    const auto result = RunOn(
        &store, spec,
        {.duration = std::chrono::nanoseconds(1), .warm_up = {}, .rate = rate});
    ASSERT_TRUE(result.ok()) << result.status();
    EXPECT_EQ(result->all.operations(), 1U);
  }
}

TEST(Driver, ComputesAmplification) {
  MapStore store;
  const auto result = RunOn(&store, Small("overwrite"));
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->Find("written")->value, 232);
  EXPECT_EQ(result->Find("write amp")->value, 2);
  EXPECT_EQ(result->Find("space amp")->value, 3);
  EXPECT_EQ(result->Find("memory"), nullptr);
}

// A map that threads share. Each write counts 232 bytes.
class SharedMapTarget : public Target {
 public:
  StatusOr<std::unique_ptr<TargetSession>> NewSession() override {
    return std::make_unique<Session>(this);
  }
  Usage ReadUsage() override { return {.written_bytes = writes_ * 232}; }
  Status Settle() override { return Status::Ok(); }
  Status Close() override { return Status::Ok(); }

 private:
  class Session : public TargetSession {
   public:
    explicit Session(SharedMapTarget* target) : target_(target) {}
    // Reads wait for a write, so there is one on a busy machine too.
    void Start(Call* call) override {
      if (call->kind == Call::Kind::kWrite) ++target_->writes_;
      target_->writes_.notify_all();
      target_->writes_.wait(0);
      {
        const MutexLock lock(&target_->mutex_);
        target_->store_.Apply(call);
      }
      call->Done(Status::Ok());
    }

   private:
    SharedMapTarget* const target_;
  };

  std::atomic<uint64_t> writes_ = 0;
  Mutex mutex_;
  MapStore store_ GUARDED_BY(mutex_);
};

TEST(Driver, DividesABackgroundWritersBytesByItsWrites) {
  WorkloadSpec spec = Small("readwhilewriting");
  spec.preload = false;
  spec.concurrency = 1;
  Monitor monitor;
  const auto open = []() -> StatusOr<std::unique_ptr<Target>> {
    return std::make_unique<SharedMapTarget>();
  };
  const auto result = RunRound({.open = open}, spec, {}, &monitor);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->Find("written")->value, 232);
}

TEST(Ledger, OnlyAnAcknowledgedWriteMakesAValueStale) {
  const auto ledger = Ledger::Create(1).value();
  const uint32_t first = ledger->BeginWrite(0, /*erase=*/false);
  EXPECT_TRUE(ledger->Allows(0, std::nullopt, ledger->Now()));
  ledger->EndWrite(0);
  EXPECT_FALSE(ledger->Allows(0, std::nullopt, ledger->Now()));
  const uint32_t second = ledger->BeginWrite(0, /*erase=*/false);
  const uint32_t during = ledger->Now();
  ledger->EndWrite(0);
  EXPECT_TRUE(ledger->Allows(0, first, during));
  EXPECT_FALSE(ledger->Allows(0, first, ledger->Now()));
  EXPECT_TRUE(ledger->Allows(0, second, ledger->Now()));
}

}  // namespace
}  // namespace strata::bench
