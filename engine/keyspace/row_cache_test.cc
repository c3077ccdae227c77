#include "engine/keyspace/row_cache.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

namespace strata::engine {
namespace {

class RowCacheTest : public ::testing::Test {
 protected:
  // The rows have one key, so their checksums tell their tags apart.
  static WantedRow Id(int row) {
    const KeyState state = {.id = {Revision(2 + row), 0},
                            .checksum = WantedRow::TagOf(std::to_string(row))};
    return {"key", {.newest = state}, Revision()};
  }
  static std::string Row(int row) {
    return std::to_string(row) + std::string(1000, static_cast<char>(row));
  }
  RowPlace Find(int row) const { return cache_.Find(Id(row).tag()); }
  bool HasCopy(int row) const {
    const RowPlace place = Find(row);
    bool right = false;
    if (place.copy == nullptr) return false;
    cache_.ReadCopies({&place, 1}, [&] {
      right = std::string_view(place.copy, place.size) == Row(row);
    });
    return right;
  }
  void AddPlaces(int rows) {
    for (int row = 0; row < rows; ++row) {
      const RowCache::Entry entry = {Id(row).tag(),
                                     {.offset = 7ULL * row, .size = 7}};
      cache_.AddPlaces({&entry, 1});
    }
  }

  uint64_t rows_ = 100'000;
  RowCache cache_{[this] { return rows_; }};
};

TEST_F(RowCacheTest, WithoutALimitNothingIsKept) {
  AddPlaces(10);
  cache_.AddCopy(Id(10), Row(10));
  EXPECT_FALSE(Find(0).known() || Find(10).known());
  EXPECT_EQ(cache_.bytes(), 0u);
}

TEST_F(RowCacheTest, CachesShareABudgetAndReturnIt) {
  constexpr uint64_t kLimit = 1 << 20;
  CacheBudget budget(kLimit);
  std::deque<RowCache> caches;
  const auto fill = [&](RowCache* cache) {
    for (int row = 0; row < 1000; ++row) cache->AddCopy(Id(row), Row(row));
    uint64_t total = 0;
    for (const RowCache& each : caches) total += each.bytes();
    EXPECT_LE(total, kLimit);
  };
  for (int i = 0; i < 4; ++i) {
    caches.emplace_back([] { return 1000; }).ShareBudget(&budget);
    fill(&caches.back());
  }
  EXPECT_GT(caches.front().bytes(), kLimit / 2);
  // A cache returns memory only as it is used.
  for (int round = 0; round < 3; ++round) {
    for (RowCache& cache : caches) fill(&cache);
  }
  for (const RowCache& cache : caches) {
    EXPECT_GT(cache.bytes(), kLimit / 8);
    EXPECT_TRUE(cache.Find(Id(999).tag()).known());
  }
  while (caches.size() > 1) caches.pop_front();
  fill(&caches.back());
  EXPECT_GT(caches.back().bytes(), kLimit / 2);
}

TEST_F(RowCacheTest, PlacesSurviveTheGrowthOfTheTable) {
  cache_.set_limit(1 << 30);
  AddPlaces(100'000);
  int found = 0;
  for (int row = 0; row < 100'000; ++row) {
    found += Find(row).known() && Find(row).offset == 7ULL * row ? 1 : 0;
  }
  EXPECT_GT(found, 99'000);
  EXPECT_LE(cache_.bytes(), 64 * rows_);
}

TEST_F(RowCacheTest, AnotherChangeOfTheKeyRarelyGetsItsPlace) {
  cache_.set_limit(1 << 20);
  WantedRow row = Id(0);
  cache_.AddCopy(row, Row(0));
  int found = 0;
  for (int change = 0; change < 1000; ++change, ++row.modified) {
    RowPlace place;
    cache_.Find({&row, 1}, {&place, 1});
    found += place.known() ? 1 : 0;
    EXPECT_TRUE(change > 0 || place.known());
  }
  EXPECT_LT(found, 40);
}

TEST_F(RowCacheTest, AWalkFindsARowByItsPositionTheNextTime) {
  cache_.set_limit(1 << 30);
  const auto find = [this](WantedRow row, uint32_t position) {
    row.position = position;
    RowPlace place;
    cache_.Find({&row, 1}, {&place, 1});
    return std::string(place.known() ? place.copy : "", place.size);
  };
  cache_.AddCopy(Id(0), Row(0));
  WantedRow untagged = Id(0);
  untagged.key = "another key";
  EXPECT_EQ(find(untagged, 5), "");
  EXPECT_EQ(find(Id(0), 5), Row(0));
  for (int row = 1; row < 1000; ++row) cache_.AddCopy(Id(row), Row(row));
  EXPECT_EQ(find(untagged, 5), Row(0));
  // A merge gives the position to another row.
  EXPECT_EQ(find(Id(1), 5), Row(1));
  EXPECT_EQ(find(untagged, 5), "");
  EXPECT_EQ(find(Id(0), 1 << 30), Row(0));
}

TEST(RowStampTest, AWrongGuessOfItsRevisionIsNoticed) {
  constexpr int64_t kWrap = int64_t{1} << 32;
  const Revision at(3 * kWrap - 5);
  const RowStamp stamp = RowStamp::Of("k", 7, Revision(2), at);
  EXPECT_EQ(stamp.revision(at), at);
  EXPECT_EQ(stamp.revision(at + (kWrap - 1)), at);
  EXPECT_NE(RowStamp::Of("k", 7, Revision(2), stamp.revision(at + kWrap)),
            stamp);
  EXPECT_NE(RowStamp::Of("k", 7, Revision(3), at), stamp);
}

TEST_F(RowCacheTest, TheOldestCopiesMakeRoomWithinTheLimit) {
  cache_.set_limit(1 << 20);
  cache_.AddCopy(Id(0), Row(0));
  const RowPlace first = Find(0);
  ASSERT_TRUE(HasCopy(0));
  for (int row = 1; row < 20'000; ++row) cache_.AddCopy(Id(row), Row(row));
  EXPECT_LE(cache_.bytes(), 1u << 20);
  cache_.ReadCopies({&first, 1}, [] { ADD_FAILURE() << "it was evicted"; });
  EXPECT_FALSE(Find(0).known());
  int kept = 0;
  for (int row = 19'600; row < 20'000; ++row) kept += HasCopy(row) ? 1 : 0;
  EXPECT_GT(kept, 350);
}

TEST_F(RowCacheTest, ASmallStoreThatIsOverwrittenKeepsASmallCache) {
  rows_ = 100;
  cache_.set_limit(1 << 30);
  for (int row = 0; row < 20'000; ++row) cache_.AddCopy(Id(row), Row(row));
  EXPECT_LT(cache_.bytes(), 5u << 20);
  EXPECT_TRUE(HasCopy(19'999));
  EXPECT_FALSE(cache_.has_room());
}

// For the thread sanitizer above all: tables and segments are replaced.
TEST_F(RowCacheTest, ThreadsReadWhileOthersAdd) {
  cache_.set_limit(1 << 20);
  std::atomic<int> hits = 0;
  {
    std::vector<std::jthread> threads;
    threads.reserve(3);
    for (int thread = 0; thread < 3; ++thread) {
      threads.emplace_back([&] {
        for (int row = 0; row < 5000; ++row) {
          if (!HasCopy(row)) cache_.AddCopy(Id(row), Row(row));
          hits += HasCopy(row) ? 1 : 0;
        }
      });
    }
  }
  EXPECT_GT(hits, 0);
  EXPECT_LE(cache_.bytes(), 1u << 20);
}

}  // namespace
}  // namespace strata::engine
