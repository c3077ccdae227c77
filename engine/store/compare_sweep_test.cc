// Many range compares in one transaction decide as each would by itself.
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/key_value.h"
#include "engine/store/compare.h"
#include "engine/testing/index_bed.h"

namespace strata::engine {
namespace {

class CompareSweepTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kKeys = 600;

  Store& store() { return *bed_.store(); }
  std::string_view Key(uint64_t number) {
    return kept_.emplace_back(std::to_string(1000 + number));
  }

  // Most keys are alike, so that compares hold for long ranges.
  void Fill() {
    CHECK_OK(store().GrantLease({.id = LeaseId(2), .ttl_seconds = 60}));
    TxnRequest all;
    for (uint64_t i = 0; i < kKeys; ++i) {
      all.success.emplace_back(PutRequest{.key = Key(i), .value = "1"});
    }
    CHECK_OK(store().Txn(all));
    CHECK_OK(store().DeleteRange({.range = {Key(100), Key(110)}}));
    CHECK_OK(store().Put({.key = Key(105), .value = "0"}));
    CHECK_OK(store().Put({.key = Key(300), .value = "2", .lease = LeaseId(2)}));
    CHECK_OK(store().Put({.key = Key(301), .value = "4"}));
    CHECK_OK(store().Put({.key = Key(301), .value = "4"}));
    bed_.EndEntry();
  }

  // With unknown targets and results, and empty and reversed ranges.
  Compare AnyCompare() {
    const uint64_t first = random_.Below(kKeys + 20);
    const uint64_t end =
        random_.OneIn(4) ? first + random_.Below(6) : random_.Below(kKeys + 20);
    const std::string_view odd_end =
        random_.OneIn(2) ? testing::index_bed::kAll : "";
    return {.range = {Key(first), random_.OneIn(4) ? odd_end : Key(end)},
            .result = static_cast<CompareResult>(random_.Below(5)),
            .target = static_cast<CompareTarget>(random_.Below(6)),
            .number = static_cast<int64_t>(random_.Below(8)),
            .value = kept_.emplace_back(std::to_string(random_.Below(6)))};
  }

  bool HoldsKeyByKey(const Compare& compare) {
    const RangeResult keys = store().Range({.range = compare.range}).value();
    for (const std::string_view row : keys.kvs) {
      if (!HoldsFor(compare, DecodeKeyValue(row).value())) return false;
    }
    return !keys.empty() || HoldsForNoKey(compare);
  }

  FakeEnv env_;
  testing::index_bed::Bed bed_{&env_, /*index_files=*/false};
  Random random_{1};
  std::deque<std::string> kept_;
};

TEST_F(CompareSweepTest, EachCompareHasItsOwnResult) {
  Fill();
  const Compare long_range = {.range = {Key(0), Key(kKeys)},
                              .result = CompareResult::kGreater,
                              .target = CompareTarget::kVersion};
  int held = 0;
  for (int round = 0; round < 30; ++round) {
    TxnRequest txn;
    txn.compare = {long_range, long_range};  // a sweep serves the rest
    std::vector<bool> expected;
    for (uint64_t count = random_.Between(1, 80); count > 0; --count) {
      auto nested = std::make_unique<TxnRequest>();
      nested->compare.push_back(AnyCompare());
      expected.push_back(HoldsKeyByKey(nested->compare.front()));
      txn.success.emplace_back(std::move(nested));
    }
    const TxnResult result = store().Txn(txn).value();
    bed_.EndEntry();
    ASSERT_TRUE(result.succeeded);
    for (size_t i = 0; i < expected.size(); ++i) {
      const auto& nested =
          std::get<std::unique_ptr<TxnResult>>(result.responses[i]);
      ASSERT_EQ(nested->succeeded, expected[i]) << round << ", compare " << i;
      held += expected[i] ? 1 : 0;
    }
  }
  EXPECT_GT(held, 200);
}

}  // namespace
}  // namespace strata::engine
