#include "extras/archive/store/testing/memory_store.h"

#include <gtest/gtest.h>

#include <memory>

#include "base/loop.h"
#include "extras/archive/store/testing/contract.h"

namespace strata::archive {
namespace {

StoreOpener NewBucket() {
  return [bucket = std::make_shared<MemoryBucket>()] {
    return bucket->NewStore();
  };
}

INSTANTIATE_TEST_SUITE_P(Memory, StoreContract, testing::Values(NewBucket));

TEST(MemoryStore, FaultsHitOnlyTheChosenCalls) {
  MemoryBucket bucket;
  const auto store = bucket.NewStore();
  bucket.Inject({.name_part = "x", .skip = 1, .count = 1});
  bucket.Inject(
      {.call = StoreCall::kPut, .name_part = "y", .response_lost = true});
  EXPECT_EQ(store->Put("x1", ""), Status::Ok());
  EXPECT_EQ(store->Put("x2", "").code(), Code::kUnavailable);
  EXPECT_EQ(store->Put("x3", ""), Status::Ok());
  EXPECT_EQ(store->Put("y", "").code(), Code::kUnavailable);
  EXPECT_EQ(ListNames(store.get()),
            (std::vector<std::string>{"x1", "x3", "y"}));
}

TEST(MemoryStore, ClearFaultsAndCancelEndADelay) {
  for (const bool cancel : {false, true}) {
    MemoryBucket bucket;
    const auto store = bucket.NewStore();
    bucket.Inject({.delay = Duration::max()});
    const auto other = NewThreadedLoop("other");
    other->Post([&] {
      while (bucket.calls() == 0) continue;
      cancel ? store->Cancel() : bucket.ClearFaults();
    });
    EXPECT_EQ(store->Put("a", "").code(), cancel ? Code::kCanceled : Code::kOk);
  }
}

}  // namespace
}  // namespace strata::archive
