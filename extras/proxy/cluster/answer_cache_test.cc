#include "extras/proxy/cluster/answer_cache.h"

#include <gtest/gtest.h>

#include <string>

#include "base/limits.h"

namespace strata::proxy {
namespace {

constexpr Time kStart = std::chrono::hours(1);

class AnswerCacheTest : public testing::Test {
 protected:
  void Keep(const std::string& question, const KeyRange& range) {
    cache_.Keep(cache_.Begin(question, range), "answer", kStart);
  }
  bool Has(const std::string& question, Time now = kStart) {
    return cache_.Find(question, now) != nullptr;
  }

  AnswerCache cache_;
};

TEST_F(AnswerCacheTest, AnAnswerIsForWhoAskedAndForAMoment) {
  Keep("ann: k", {.key = "k"});
  EXPECT_TRUE(Has("ann: k"));
  EXPECT_FALSE(Has("bob: k"));
  EXPECT_FALSE(Has("ann: k", kStart + AnswerCache::kGoodFor));
  EXPECT_EQ(cache_.counts().answers, 0);
  EXPECT_EQ(cache_.counts().hits, 1);
  EXPECT_EQ(cache_.counts().misses, 2);
}

TEST_F(AnswerCacheTest, AChangeTakesWhatItMeets) {
  Keep("k", {.key = "k"});
  Keep("a-m", {.key = "a", .end = "m"});
  Keep("x-", {.key = "x", .end = std::string_view("\0", 1)});
  cache_.Changed({.key = "k"});
  EXPECT_FALSE(Has("k"));
  EXPECT_FALSE(Has("a-m"));
  EXPECT_TRUE(Has("x-"));
  cache_.Changed({.key = "b", .end = "y"});
  EXPECT_FALSE(Has("x-"));
}

TEST_F(AnswerCacheTest, AnAnswerFromBeforeAChangeIsNotKept) {
  const auto read = cache_.Begin("k", {.key = "k"});
  const auto other = cache_.Begin("l", {.key = "l"});
  cache_.Changed({.key = "k"});
  cache_.Keep(read, "old", kStart);
  cache_.Keep(other, "good", kStart);
  EXPECT_FALSE(Has("k"));
  EXPECT_TRUE(Has("l"));
  const auto last = cache_.Begin("l", {.key = "l"});
  cache_.Clear();
  cache_.Keep(last, "old", kStart);
  EXPECT_FALSE(Has("l"));
}

TEST_F(AnswerCacheTest, HasABound) {
  for (uint64_t i = 0; i <= limits::kProxyCacheAnswers; ++i) {
    Keep(std::to_string(i), {.key = "k"});
  }
  EXPECT_FALSE(Has("0"));
  EXPECT_TRUE(Has("1"));
  cache_.Keep(cache_.Begin("large", {.key = "k"}),
              std::string(limits::kProxyCacheAnswerBytes + 1, 'x'), kStart);
  EXPECT_FALSE(Has("large"));
}

}  // namespace
}  // namespace strata::proxy
