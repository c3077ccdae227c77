// Whatever is put, deleted, compacted, frozen and merged, the key index knows
// each key at each revision as a list of all changes would.
#include <gtest/gtest.h>

// RapidCheck uses std::aligned_storage, which C++23 deprecates. Clang warns of
// that even in a system header.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
#include <rapidcheck/gtest.h>
#pragma GCC diagnostic pop

#include "engine/testing/index_model.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine {
namespace {

using Steps = std::vector<std::pair<uint8_t, uint8_t>>;

bool AgreesAfterEach(const Steps& steps) {
  IndexModel model;
  Random random(steps.size());
  for (const auto& [choice, number] : steps) {
    const std::string key = (number % 3 == 0 ? "longer/than/a/head/" : "k") +
                            std::to_string(number % 5);
    if (!model.Step(choice % 16, key, &random) ||
        !model.Agrees(key, model.revision()) ||
        !model.Agrees(key, model.ReadableRevision(&random))) {
      return false;
    }
  }
  return true;
}

RC_GTEST_PROP(KeyIndexProperty, KnowsWhatAListOfAllChangesKnows,
              (const Steps& steps)) {
  RC_ASSERT(AgreesAfterEach(steps));
}

TEST(KeyIndexPropertyTest, CatchesInjectedBugs) {
  Random random(1);
  Steps steps(1000);
  for (auto& step : steps) step = {random.Next(), random.Next()};
  EXPECT_TRUE(AgreesAfterEach(steps));
  for (const char* name :
       {"runs/drop_needed_tombstone", "runs/miss_lower_put"}) {
    const planted::Scope bug(name);
    EXPECT_FALSE(AgreesAfterEach(steps)) << name;
  }
}

// Keys that are prefixes of each other, share long prefixes, end in zeros or
// have all bits set; and a few that fill a leaf.
std::string AwkwardKey(Random* random, uint64_t keys) {
  const std::string prefixes[] = {"",
                                  "a",
                                  "/registry/pods/",
                                  "/registry/",
                                  std::string(12, '\xff'),
                                  std::string(90, 'x')};
  std::string key = prefixes[random->Below(6)];
  if (!random->OneIn(100)) key += std::to_string(random->Below(keys));
  if (random->OneIn(8)) key += std::string(random->Between(1, 9), '\0');
  if (random->OneIn(5000)) key += std::string(70'000, 'l');
  return key;
}

TEST(KeyIndexPropertyTest, HoldsInDeepTrees) {
  for (const uint64_t keys : {20, 300, 5000}) {
    IndexModel model;
    Random random(keys);
    for (int step = 1; step <= 30'000; ++step) {
      const std::string key = AwkwardKey(&random, keys);
      ASSERT_TRUE(model.Step(random.Below(500 + 3 * keys), key, &random));
      const Revision at =
          random.OneIn(2) ? model.revision() : model.ReadableRevision(&random);
      ASSERT_TRUE(*model.GetAgrees(AwkwardKey(&random, keys), at)) << step;
      ASSERT_TRUE(step % 1000 != 0 || model.Agrees(key, at)) << step;
    }
    model.index.Check();
    model.MergeAll();
    model.index.Check();
    EXPECT_TRUE(model.Agrees("", model.revision()));
  }
}

std::string JobKey(uint64_t number) {
  return std::to_string(1'000'000 + number);
}

// Long stretches are deleted, and read at revisions just before further
// changes.
bool SkipsOnlyDeletedKeys() {
  IndexModel model;
  Random random(1);
  for (uint64_t i = 0; i < 2000; ++i) model.Put(JobKey(i));
  for (int round = 0; round < 150; ++round) {
    const uint64_t first = random.Below(2000);
    const uint64_t end = first + random.Below(300);
    for (uint64_t i = first; i < end; ++i) model.Delete(JobKey(i));
    const std::string lone = JobKey(random.Below(2000));
    model.Put(lone);
    const Revision at = model.revision() - (round % 5 == 0 ? 50 : 0);
    if (random.OneIn(2)) model.Delete(lone);
    model.Step(random.Between(1, 8), JobKey(first), &random);
    if (!model.Agrees("", at) || !model.Agrees(JobKey(end), at)) return false;
  }
  return true;
}

TEST(KeyIndexPropertyTest, ACursorSkipsOnlyDeletedKeys) {
  EXPECT_TRUE(SkipsOnlyDeletedKeys());
  const planted::Scope bug("runs/skip_later_delete");
  EXPECT_FALSE(SkipsOnlyDeletedKeys());
}

// A few changes in trees of three levels, at first in the delta of the load.
bool FindsRareChanges() {
  constexpr uint64_t kJobs = 10'000;
  IndexModel model;
  Random random(1);
  for (uint64_t i = 0; i < kJobs; ++i) model.Put(JobKey(2 * i));
  for (int round = 0; round < 24; ++round) {
    const Revision at = model.revision();
    for (uint64_t i = random.Below(5); i > 0; --i) {
      const std::string key = JobKey(random.Below(2 * kJobs));
      for (int change = 0; change < 2; ++change) {
        model.Step(random.Between(5, 7), key, &random);
      }
    }
    if (round >= 8 && round % 2 == 0) model.MergeAll();
    const std::string from =
        round % 3 == 0 ? "" : JobKey(random.Below(2 * kJobs));
    if (!model.SkipsAgree(from, at)) return false;
  }
  return true;
}

TEST(KeyIndexPropertyTest, RareChangesAreFoundAmongManyKeys) {
  EXPECT_TRUE(FindsRareChanges());
  const planted::Scope bug("runs/forget_older_toggle");
  EXPECT_FALSE(FindsRareChanges());
}

TEST(KeyIndexPropertyTest, TheHeadOfADrainedQueueTakesFewSteps) {
  IndexModel model;
  for (uint64_t i = 0; i < 40'000; ++i) model.Put(JobKey(i));
  model.MergeAll();
  for (uint64_t i = 0; i < 40'000; ++i) {
    if (i != 20'000) model.Delete(JobKey(i));
    if (i == 10'000 || i == 30'000) model.Freeze();
    if (i == 10'000) model.Merge(model.index.frozen().last(1));
  }
  const Revision at = model.revision();
  model.Delete(JobKey(20'000));  // by another consumer
  for (uint64_t i = 50'000; i < 50'100; ++i) {
    model.Put("0" + JobKey(i));
    model.Delete("0" + JobKey(i));
  }
  for (const bool reverse : {false, true}) {
    KeyCursor cursor(model.index, EndOf(at), reverse);
    CHECK_OK(cursor.Seek(reverse ? "" : JobKey(0)));
    for (int steps = 0; cursor.record() == nullptr; ++steps) {
      ASSERT_LT(steps, 200);
      CHECK_OK(cursor.Next());
    }
    EXPECT_EQ(cursor.key(), JobKey(20'000));
  }
}

// Returns the most steps to the first job; nothing if a walk is wrong.
// With `requeues`, some jobs come back.
std::optional<int> StepsToTheHead(bool requeues) {
  IndexModel model;
  Random random(1);
  int most = 0;
  for (uint64_t job = 0; job < 300; ++job) {
    model.Put(JobKey(job + 3));
    if (requeues && random.OneIn(20)) model.Put(JobKey(random.Below(job + 1)));
    if (random.OneIn(30)) model.MergeAll();
    const Revision past = model.ReadableRevision(&random);
    for (const Revision at : {model.revision(), past, model.revision()}) {
      if (!model.WalkAgrees("", at, /*reverse=*/false).value())
        return std::nullopt;
    }
    KeyCursor cursor(model.index, EndOf(model.revision()));
    CHECK_OK(cursor.Seek(""));
    int steps = 0;
    for (; cursor.record() == nullptr; ++steps) CHECK_OK(cursor.Next());
    most = std::max(most, steps);
    model.Delete(std::string(cursor.key()));
  }
  return most;
}

TEST(KeyIndexPropertyTest, TheHeadOfAQueueIsRemembered) {
  EXPECT_LE(StepsToTheHead(/*requeues=*/false).value(), 8);
  EXPECT_TRUE(StepsToTheHead(/*requeues=*/true).has_value());
  for (const char* name :
       {"runs/keep_filled_stretch", "runs/skip_stretch_in_the_past"}) {
    const planted::Scope bug(name);
    EXPECT_FALSE(StepsToTheHead(/*requeues=*/true).has_value()) << name;
  }
}

}  // namespace
}  // namespace strata::engine
