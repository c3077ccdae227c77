#include <gtest/gtest.h>

#include <ranges>
#include <variant>
#include <vector>

#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

static_assert(std::ranges::input_range<const RangeResult>);

class ResultsTest : public ApiTest {};
INSTANTIATE_TEST_SUITE_P(, ResultsTest, testing::ValuesIn(kAccesses),
                         AccessName);

TEST_P(ResultsTest, NeedNoDecodeAndOutliveTheDb) {
  Put("a", "1");
  Put("b", "1");
  const RangeResult range = db_->Range({.range = {"a", "z"}}).value();
  const PutResult put =
      db_->Put({.key = "a", .value = "2", .prev_kv = true}).value();
  TxnRequest request;
  request.success.emplace_back(RangeRequest{.range = {"a"}});
  request.success.emplace_back(
      DeleteRangeRequest{.range = {"b"}, .prev_kv = true});
  const TxnResult txn = db_->Txn(request).value();
  const std::vector<WatchedChange> history = db_->History("b").value();
  store_.Destroy();

  EXPECT_EQ(Join(range), "a=1, b=1");
  EXPECT_EQ(range.size(), 2);
  EXPECT_FALSE(range.empty());
  EXPECT_EQ(Text(range[2]), "=");
  EXPECT_EQ(Text(*Decode(range).value()[1]), "b=1");
  EXPECT_EQ(put.prev[0].value, "1");
  EXPECT_EQ(Join(std::get<RangeResult>(txn.responses[0])), "a=2");
  EXPECT_EQ(Join(std::get<DeleteRangeResult>(txn.responses[1]).prev), "b=1");
  EXPECT_EQ(Join(history), "b deleted, b=1");
}

TEST(DecodeTest, InvalidBytesAreDataLoss) {
  RangeResult result;
  result.kvs = {"\xff"};
  EXPECT_EQ(Decode(result).status().code(), Code::kDataLoss);
}

}  // namespace
}  // namespace strata::api_test
