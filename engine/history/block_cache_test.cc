#include "engine/history/block_cache.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "engine/history/blocks.h"

namespace strata::engine::keep {
namespace {

std::string TimeRowBy(std::string_view author) {
  TimeBlock block;
  block.Load(Revision(), {});
  block[Revision(7)] = {.micros = 1, .by = author};
  return block.Encode();
}

TEST(BlockCacheTest, TimesEnterAtTheirSecondReadAndAreFoundByTheirBytes) {
  CacheBudget budget(1 << 20);
  BlockCache cache;
  cache.ShareBudget(&budget);
  EXPECT_EQ(cache.FindTimes(Revision(), TimeRowBy("ann")), nullptr);
  const auto block = cache.FindTimes(Revision(), TimeRowBy("ann"));
  ASSERT_NE(block, nullptr);
  EXPECT_EQ(cache.FindTimes(Revision(), TimeRowBy("ann")), block);
  EXPECT_EQ(cache.FindTimes(Revision(), TimeRowBy("bob")), nullptr);
  EXPECT_EQ(cache.FindTimes(Revision(256), TimeRowBy("ann")), nullptr);
}

TEST(BlockCacheTest, ThreadsReadTimesWhileOthersEvictThem) {
  CacheBudget budget(1 << 20);
  BlockCache cache;
  cache.ShareBudget(&budget);
  const auto read = [&] {
    for (int i = 0; i < 600; ++i) {
      const std::string author = std::to_string(i / 3);
      const auto block = cache.FindTimes(Revision(), TimeRowBy(author));
      EXPECT_TRUE(block == nullptr || (*block)[Revision(7)].by == author);
    }
    EXPECT_GT(cache.bytes(), budget.limit() / 8);
    EXPECT_LE(cache.bytes(), budget.limit() / 4);
  };
  const std::jthread other(read);
  read();
}

TEST(BlockCacheTest, ReadsThatExceedItStillHitSome) {
  CacheBudget budget(16 << 20);
  BlockCache cache;
  cache.ShareBudget(&budget);
  std::vector<std::weak_ptr<const TimeBlock>> blocks(budget.limit() / 2 /
                                                     sizeof(TimeBlock));
  size_t hits = 0;
  for (int pass = 0; pass < 2; ++pass) {
    for (size_t i = 0; i < blocks.size(); ++i) {
      hits += blocks[i].expired() ? 0 : 1;
      const std::string row = TimeRowBy(std::to_string(i));
      cache.FindTimes(Revision(), row);
      blocks[i] = cache.FindTimes(Revision(), row);
    }
  }
  EXPECT_GT(hits, blocks.size() / 4);
}

TEST(BlockCacheTest, ARangeOfLongHistoriesFitsAsItsVersions) {
  CacheBudget budget(16 << 20);
  BlockCache cache;
  cache.ShareBudget(&budget);
  const std::string value(1000, 'v');
  std::vector<std::string> rows;  // of three times the cache's share
  BlockEncoder encoder;
  for (int i = 0; i < 400; ++i) {
    const std::string key = std::to_string(i);
    std::vector<Version> versions;
    for (Revision at(33); at > Revision(1); at = at - 1)
      versions.push_back({{.key = key, .value = value}, {at, 0}, {at + 1, 0}});
    rows.push_back(encoder.Encode(versions, /*owner=*/1).value());
  }
  const auto count_cached = [&](Revision at) {
    return std::ranges::count_if(rows, [&](const std::string& row) {
      const auto block = cache.LoadAt("row", row, at).value();
      const auto found =
          std::ranges::find(block->items(), ChangeId{at, 0}, &Version::begin);
      EXPECT_TRUE(found != block->items().end() && found->kv.value == value);
      return block.use_count() > 1;
    });
  };
  count_cached(Revision(9));
  count_cached(Revision(9));
  EXPECT_GT(count_cached(Revision(9)), 380);
  EXPECT_LT(cache.bytes(), 1u << 20);
  EXPECT_LT(count_cached(Revision(10)), 100);
  count_cached(Revision(11));
  count_cached(Revision(12));
  EXPECT_GT(count_cached(Revision(13)), 10);  // whole blocks
}

struct ListedKey {
  std::string key;
};

std::set<size_t> Candidates(const std::vector<ListedKey>& list,
                            const KeyBounds& keys) {
  KeyWords words;
  words.Assign(list);
  std::set<size_t> places;
  words.ForEachCandidate(keys, [&](size_t place) { places.insert(place); });
  return places;
}

TEST(KeyWordsTest, SkipsOtherFoldersAfterALongPrefix) {
  EXPECT_EQ(Candidates({{"/registry/pods/web/1"}, {"/registry/pods/db/7"}},
                       KeyBounds::OfPrefix("/registry/pods/db/")),
            std::set<size_t>{1});
}

TEST(KeyWordsTest, MissesNoKeyOfASpan) {
  Random random(1);
  const auto extended = [&](std::string key) {
    for (size_t n = random.Below(11); n > 0; --n)
      key += "\0a\xff"[random.Below(3)];
    return key;
  };
  for (int round = 0; round < 3000; ++round) {
    const std::string shared = extended("");
    std::vector<ListedKey> list(random.Between(1, 5));
    for (ListedKey& each : list) each.key = extended(shared);
    const auto bound = [&] {
      return extended(list[0].key.substr(0, random.Below(20)));
    };
    const KeyBounds keys = {bound(), bound()};
    const std::set<size_t> places = Candidates(list, keys);
    for (size_t i = 0; i < list.size(); ++i)
      ASSERT_TRUE(places.contains(i) || !keys.Contains(list[i].key)) << round;
  }
}

}  // namespace
}  // namespace strata::engine::keep
