#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "bench/cluster/bulk_work.h"
#include "bench/cluster/kubernetes.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/node_search.h"
#include "bench/cluster/pacer.h"
#include "bench/cluster/recording.h"
#include "engine/btree/zstd/codec.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

TEST(GeneratedValues, AnyChangeIsDetected) {
  for (const size_t size : {1, 7, 16, 10'000, 3'000'000}) {
    const std::string put =
        EncodePut({.key = "key", .value_bytes = size, .stamp = 42});
    const std::string value(client::BytesIn(put, 2));
    EXPECT_TRUE(VerifyRow({.key = "key", .value = value}, size).ok()) << size;
    EXPECT_FALSE(VerifyRow({.key = "other", .value = value}, size).ok());
    EXPECT_FALSE(VerifyRow({.key = "key", .value = value}, size + 1).ok());
    for (const size_t at : {size_t{0}, size / 2, size - 1}) {
      std::string changed = value;
      changed[at] ^= 1;
      EXPECT_FALSE(VerifyRow({.key = "key", .value = changed}, size).ok());
    }
  }
}

std::string Pod(uint64_t number, uint64_t stamp, size_t bytes = kPodBytes) {
  const std::string put = EncodePut({.key = NumberedKey("", number),
                                     .value_bytes = bytes,
                                     .stamp = stamp,
                                     .content = Content::kPod});
  return std::string(client::BytesIn(put, 2));
}

TEST(Pods, AnyChangeIsDetected) {
  const std::string key = NumberedKey("", 1), other = NumberedKey("", 2);
  for (const size_t size : {600, 700, 8000, 10'000}) {
    std::string pod = Pod(1, 42, size);
    const auto verifies = [&](const std::string& as) {
      return VerifyRow({.key = as, .value = pod}, size, Content::kPod).ok();
    };
    EXPECT_TRUE(verifies(key));
    EXPECT_FALSE(verifies(other));
    // Only a whole pod is sure to have fields that follow from the stamp.
    for (size_t at = size == kPodBytes ? 0 : 8; at < size; at += 7) {
      pod[at] ^= 1;
      ASSERT_FALSE(verifies(key)) << size << " " << at;
      pod[at] ^= 1;
    }
  }
}

TEST(Pods, AnUpdateChangesAboutOnePercent) {
  for (uint64_t number = 0; number < 100; ++number) {
    const std::string before = Pod(number, 1), after = Pod(number, 2);
    ASSERT_EQ(after.size(), kPodBytes);
    int changed = 0;
    for (size_t i = 0; i < kPodBytes; ++i) changed += before[i] != after[i];
    EXPECT_GT(changed, 20);
    EXPECT_LT(changed, 100);
  }
}

// README.md has the ratios of real ones.
TEST(Pods, CompressAsRealOnesDo) {
  engine::btree::RowCompressor alone(engine::btree::DictionaryId::kNone, "");
  double bytes = 0;
  for (uint64_t number = 0; number < 100; ++number)
    bytes += alone.Compress({}, Pod(number, 1)).value().bytes.size();
  EXPECT_NEAR(100 * kPodBytes / bytes, 3.7, 0.5);
  const auto pod = [](uint64_t number) { return Pod(number, number); };
  EXPECT_NEAR(MeasureCodec(pod, 300).value().ratio, 8, 1);
}

TEST(ProgressText, EstimatesTheRest) {
  using std::chrono::seconds;
  EXPECT_EQ(ProgressText(0.25, seconds(30)), ", 25%, about 90 s left");
  EXPECT_EQ(ProgressText(0.5, seconds(600)), ", 50%, about 10 min left");
  EXPECT_EQ(ProgressText(0, seconds(1)), "");
  EXPECT_EQ(ProgressText(1.1, seconds(1)), "");
}

TEST(NodeSearch, BracketsTheLimitInFewSteps) {
  for (const uint32_t limit : {0, 1, 700, 4000, 31'000, 250'000}) {
    NodeSearch search(4000);
    int steps = 0;
    while (const auto nodes = search.next()) {
      search.Take(*nodes <= limit, 0.7 * limit / *nodes);
      ASSERT_LT(++steps, limit < 700 ? 16 : 9) << limit;
    }
    EXPECT_LE(search.passed(), limit);
    EXPECT_GE(search.passed() * 1.15, limit);
    EXPECT_GT(search.failed(), limit);
  }
}

TEST(LateGrowth, IsTheShareOfTheWritesThatStayedInTheLastThird) {
  std::vector<std::pair<double, double>> steady, growing, sawtooth;
  for (int second = 0; second <= 30; ++second) {
    steady.emplace_back(second, 100 * std::min(second, 12));
    growing.emplace_back(second, 100 * second);
    sawtooth.emplace_back(second, 100 * (second % 7));
  }
  EXPECT_EQ(LateGrowth(steady, 100), 0);
  EXPECT_EQ(LateGrowth(sawtooth, 100), 0);
  EXPECT_EQ(LateGrowth(growing, 100), 1);
  EXPECT_EQ(LateGrowth(growing, 200), 0.5);
}

TEST(GrowthLimit, IsStrictIfTwoThirdsOfTheRunOutlastTheEvents) {
  const auto limit = [](int duration, int warm_up, int compact_every) {
    using std::chrono::seconds;
    return GrowthLimit(
        {.compact_every = seconds(compact_every)},
        {.duration = seconds(duration), .warm_up = seconds(warm_up)});
  };
  EXPECT_EQ(limit(60, 1, 1), 0.05);
  EXPECT_EQ(limit(30, 1, 5), 0.5);
  // A TTL of 30 s, 3 s for the lease, and three compactions.
  EXPECT_EQ(limit(54, 0, 1), 0.05);
  EXPECT_EQ(limit(53, 0, 1), 0.5);
  EXPECT_EQ(limit(53, 1, 1), 0.05);
  // Kubernetes' own times: 60, 6 and 15 minutes.
  EXPECT_EQ(limit(122 * 60, 0, 300), 0.05);
  EXPECT_EQ(limit(121 * 60, 0, 300), 0.5);
}

TEST(HashKeyName, HidesTheLastPartBeforeFinalSlashes) {
  const std::string name = HashKeyName("/users/alice", 2, "s");
  EXPECT_EQ(name.size(), size_t{7 + 12});
  EXPECT_EQ(HashKeyName("/users/alice/", 2, "s"), name + "/");
  EXPECT_EQ(HashKeyName("/users/alice//", 9, "s"), name + "//");
  EXPECT_EQ(HashKeyName("/users/a/b", 2, "s").substr(0, 9), "/users/a/");
  EXPECT_EQ(HashKeyName("//", 2, "s"), "//");
}

TEST(HashKeyName, KeepsTheShapeAndHidesTheNames) {
  const std::string name = HashKeyName("/a/b/team/a-rather-long-name", 2, "s");
  EXPECT_EQ(name.substr(0, 5), "/a/b/");
  EXPECT_EQ(name.size(), size_t{5 + 12 + 1 + 18});
  EXPECT_EQ(HashKeyName("/a/b/team/", 2, "s"), name.substr(0, 5 + 12 + 1));
  EXPECT_NE(HashKeyName("/a/b/team/", 2, "t"), name.substr(0, 5 + 12 + 1));
  EXPECT_EQ(HashKeyName("token", 9, "s").find("token"), std::string::npos);
  EXPECT_EQ(HashKeyName("/top/x", 0, "s").find("top"), std::string::npos);
}

}  // namespace
}  // namespace strata::bench
