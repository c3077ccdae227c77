#include "engine/read/row_cache.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "base/crc32c.h"
#include "engine/read/place_list.h"

namespace strata::engine {
namespace {

WantedRow NumberedRow(uint32_t number) {
  return {"key",
          {.newest = {.checksum = crc32c::Value(std::to_string(number))},
           .position = number}};
}

class RowCacheTest : public ::testing::Test {
 protected:
  static std::string Row(int row) {
    return std::to_string(row) + std::string(1000, static_cast<char>(row));
  }
  static void Add(RowCache* cache, int row,
                  RowCache::Admit admit = RowCache::Admit::kAtOnce) {
    cache->Add(NumberedRow(row).checksum, Row(row), admit);
  }
  static WantedRow Find(const RowCache& cache, int number) {
    WantedRow row = NumberedRow(number);
    cache.Find({&row, 1});
    return row;
  }
  bool HasCopy(int number) const {
    const WantedRow row = Find(cache_, number);
    bool right = false;
    if (!row.place.known()) return false;
    cache_.Read({&row, 1}, [&] {
      right = std::string_view(row.place.copy, row.place.size) == Row(number);
    });
    return right;
  }

  uint64_t rows_ = 100'000;
  RowCache cache_{[this] { return rows_; }};
};

TEST_F(RowCacheTest, WithoutALimitNothingIsKept) {
  Add(&cache_, 10);
  EXPECT_FALSE(HasCopy(10));
  EXPECT_EQ(cache_.bytes(), 0u);
}

TEST_F(RowCacheTest, CachesShareABudgetAndReturnIt) {
  constexpr uint64_t kLimit = 1 << 20;
  CacheBudget budget(kLimit);
  std::deque<RowCache> caches;
  const auto fill = [&](RowCache* cache) {
    for (int row = 0; row < 1000; ++row) Add(cache, row);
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
    EXPECT_TRUE(Find(cache, 999).place.known());
  }
  while (caches.size() > 1) caches.pop_front();
  fill(&caches.back());
  EXPECT_GT(caches.back().bytes(), kLimit / 2);
}

TEST_F(RowCacheTest, ARowThatWasSeenIsKeptTheNextTimeThoughTheTableGrew) {
  rows_ = 20'000;
  cache_.set_limit(1 << 30);
  for (int row = 0; row < 20'000; ++row)
    Add(&cache_, row, RowCache::Admit::kSecondTime);
  EXPECT_FALSE(HasCopy(0));
  EXPECT_LE(cache_.bytes(), 32 * rows_);
  int found = 0;
  for (int row = 0; row < 20'000; ++row) {
    Add(&cache_, row, RowCache::Admit::kSecondTime);
    found += HasCopy(row) ? 1 : 0;
  }
  EXPECT_GT(found, 19'800);
}

TEST_F(RowCacheTest, TheOldestCopiesMakeRoomWithinTheLimit) {
  cache_.set_limit(1 << 20);
  Add(&cache_, 0);
  const WantedRow first = Find(cache_, 0);
  ASSERT_TRUE(HasCopy(0));
  for (int row = 1; row < 20'000; ++row) Add(&cache_, row);
  EXPECT_LE(cache_.bytes(), 1u << 20);
  cache_.Read({&first, 1}, [] { ADD_FAILURE() << "it was evicted"; });
  EXPECT_FALSE(Find(cache_, 0).place.known());
  int kept = 0;
  for (int row = 19'600; row < 20'000; ++row) kept += HasCopy(row) ? 1 : 0;
  EXPECT_GT(kept, 350);
}

TEST_F(RowCacheTest, ASmallStoreThatIsOverwrittenKeepsASmallCache) {
  rows_ = 100;
  cache_.set_limit(1 << 30);
  for (int row = 0; row < 20'000; ++row) Add(&cache_, row);
  EXPECT_LT(cache_.bytes(), 5u << 20);
  EXPECT_TRUE(HasCopy(19'999));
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
          if (!HasCopy(row)) Add(&cache_, row);
          hits += HasCopy(row) ? 1 : 0;
        }
      });
    }
  }
  EXPECT_GT(hits, 0);
  EXPECT_LE(cache_.bytes(), 1u << 20);
}

// Lists the rows from `first` to `end`, and returns how many it finds then.
int ListAndFind(PlaceList* list, uint32_t first, uint32_t end) {
  int found = 0;
  for (uint32_t number = first; number < end; ++number) {
    WantedRow row = NumberedRow(number);
    row.place = {.offset = 7ULL * number, .size = 7};
    list->Add({&row, 1});
    row.place = {};
    found += list->Find({&row, 1}) && row.place.offset == 7ULL * number ? 1 : 0;
  }
  return found;
}

TEST(PlaceListTest, StaysWithinItsLimit) {
  PlaceList list;
  EXPECT_EQ(ListAndFind(&list, 0, 10), 0);
  CacheBudget budget(100'000);
  list.ShareBudget(&budget);
  EXPECT_EQ(ListAndFind(&list, 0, 10'000), 10'000);
  EXPECT_EQ(ListAndFind(&list, 1 << 30, (1 << 30) + 1), 0);
  EXPECT_LT(ListAndFind(&list, 10'000, 20'000), 2500);
  EXPECT_LE(list.bytes(), budget.limit());
}

TEST(PlaceListTest, AnotherRowAtThePositionRarelyGetsItsPlace) {
  CacheBudget budget(1 << 20);
  PlaceList list;
  list.ShareBudget(&budget);
  ASSERT_EQ(ListAndFind(&list, 0, 1), 1);
  int found = 0;
  for (uint32_t other = 1; other < 1000; ++other) {
    WantedRow row = NumberedRow(other);
    row.position = 0;
    found += list.Find({&row, 1}) ? 1 : 0;
  }
  EXPECT_LT(found, 20);
}

TEST(PlaceListTest, ThreadsFindWhileOthersAdd) {
  CacheBudget budget(1 << 20);
  PlaceList list;
  list.ShareBudget(&budget);
  const auto walk = [&list] { EXPECT_EQ(ListAndFind(&list, 0, 5000), 5000); };
  const std::jthread other(walk);
  walk();
}

}  // namespace
}  // namespace strata::engine
