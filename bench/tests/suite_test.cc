#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/engines/embedded_suite.h"
#include "bench/engines/records_access.h"
#include "bench/engines/suite_counters.h"
#include "bench/engines/suite_data.h"
#include "bench/engines/suite_reads.h"
#include "bench/engines/suite_rows.h"

namespace strata::bench {
namespace {

// Scans only in ascending order.
struct MapReader : WalkingReader<MapReader> {
  StatusOr<std::optional<std::string_view>> Get(std::string_view key) override {
    const auto found = rows.find(std::string(key));
    if (found == rows.end()) return std::optional<std::string_view>();
    return std::optional<std::string_view>(found->second);
  }
  Status Walk(std::string_view from, bool /*reverse*/, uint64_t limit,
              const auto& visit) {
    auto at = rows.lower_bound(std::string(from));
    for (; at != rows.end() && limit-- > 0; ++at) visit(at->first, at->second);
    return Status::Ok();
  }

  std::map<std::string, std::string> rows;
};

class SuiteReadsTest : public testing::Test {
 protected:
  SuiteReadsTest() {
    for (uint64_t number = 0; number < data_.keys(); ++number) {
      data_.MakeKey(number, &last_);
      store_.rows[last_] = data_.ValueOf(number, 0);
    }
    intact_.rows = store_.rows;
  }

  // The reads that report a wrong result.
  std::string Failures() {
    const SuiteReads reads(&data_, 0, &monitor_);
    std::string names;
    const auto check = [&](const char* name, const auto& result) {
      if (result.status().code() == Code::kDataLoss) names += name;
    };
    check("verify ", reads.Verify(&store_, 0, data_.keys()));
    check("get ", reads.Lookups({.calls = 200}, &store_));
    check("thread ", reads.Lookups({.calls = 200}, &intact_, &store_));
    check("missing ", reads.Lookups({.calls = 200, .missing = true}, &store_));
    check("seek ", reads.Lookups({.calls = 200, .rows = 10}, &store_));
    check("scan ", reads.Scan(&store_, /*reverse=*/false));
    return names;
  }

  const std::string pool_ = MakeValuePool(1 << 16, std::nullopt, 1);
  const SuiteData data_{{.keys = 20}, pool_, 1};
  const Monitor monitor_{};
  MapReader store_, intact_;
  std::string last_;
};

TEST_F(SuiteReadsTest, AcceptsWhatWasWritten) { EXPECT_EQ(Failures(), ""); }

TEST_F(SuiteReadsTest, FindsALostKey) {
  store_.rows.erase(last_);
  EXPECT_EQ(Failures(), "verify get thread seek scan ");
}

TEST_F(SuiteReadsTest, FindsAnExtraKey) {
  store_.rows[last_ + "."] = "extra";
  EXPECT_EQ(Failures(), "verify missing seek scan ");
}

TEST_F(SuiteReadsTest, FindsAChangedByte) {
  store_.rows[last_][50] ^= 1;
  EXPECT_EQ(Failures(), "verify ");
  store_.rows[last_].back() ^= 1;
  EXPECT_EQ(Failures(), "verify get thread seek scan ");
}

TEST_F(SuiteReadsTest, PodNamesSortAsTheirNumbers) {
  const SuiteData pods({.keys = 2500, .pod_names = true}, pool_, 1);
  std::string before, key;
  for (uint64_t number = 0; number < pods.keys(); ++number, before = key) {
    pods.MakeKey(number, &key);
    ASSERT_EQ(key.size(), 100u);
    ASSERT_LT(before, key);
  }
}

TEST(SuiteCountersTest, FindsALostIncrement) {
  const SuiteCounters counters(/*numbers=*/1, /*transactions=*/5, /*seed=*/1);
  MapReader store;
  store.rows["account/10000000"] = "5";
  EXPECT_TRUE(counters.Verify(&store).ok());
  store.rows["account/10000000"] = "4";
  EXPECT_EQ(counters.Verify(&store).code(), Code::kDataLoss);
}

// The rows that run for a selection, in order.
std::string SuitePlan(const std::vector<std::string>& names) {
  const SuiteRows rows(EmbeddedSuiteTable(), names);
  std::string plan;
  for (const SuiteStage stage : rows.Stages()) {
    for (const SuiteRow* row :
         rows.ToRun(stage, SuiteStep::kFill, SuiteStep::kCold)) {
      plan.append(row->name).append(" ");
    }
  }
  return plan;
}

TEST(SuiteRowsTest, RunsRowsByStageAndStep) {
  EXPECT_EQ(SuitePlan({"basic"}),
            "create put-sync put put-batch disk reopen get seek scan "
            "scan-reverse scan-memory get-hot get-missing get-2-threads "
            "scan-cold overwrite-cpu overwrite-written put-1kb disk-1kb ");
}

TEST(SuiteRowsTest, AlsoRunsTheRowsThatFillTheStore) {
  EXPECT_EQ(SuitePlan({"get-steady"}), "put-batch put-steady get-steady ");
  EXPECT_EQ(SuitePlan({"transfer"}), "transfer ");
  EXPECT_EQ(SuitePlan({"queue-head"}), "queue-early queue-late queue-head ");
  EXPECT_EQ(SuitePlan({"memory-limit", "get-writer"}),
            "scan-low-memory memory-limit put-batch get-writer ");
}

TEST(PreparedReads, VerifyCopiesOfRecordsAndStopInTime) {
  const Records two{
      .all = {{"a", "x"}, {"b", "y"}}, .key_bytes = 2, .value_bytes = 2};
  const StoredRecords copies(&two, 202);
  MapReader store;
  for (uint64_t number = 0; number < copies.size(); ++number) {
    store.rows[copies.Key(number)] = copies.Value(number);
    ASSERT_EQ(store.rows.rbegin()->first, copies.Key(number));
  }
  ASSERT_EQ(store.rows.size(), 101U);
  PreparedReads gets(&copies, 101, PreparedReads::kGet, std::identity());
  PreparedReads ranges(&copies, 3, 100, std::identity());
  EXPECT_EQ(gets.Run(&store).value().rows, 101U);
  EXPECT_EQ(ranges.Run(&store).value().rows, 299U);
  EXPECT_LT(gets.Run(&store, Duration(-1)).value().calls, 101U);
  EXPECT_EQ(ranges.Run(&store, Duration(-1)).value().calls, 1U);
  store.rows.at("50a")[0] ^= 1;
  EXPECT_EQ(gets.Run(&store).status().code(), Code::kDataLoss);
  EXPECT_EQ(ranges.Run(&store).status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace strata::bench
