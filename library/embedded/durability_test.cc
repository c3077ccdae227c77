#include <gtest/gtest.h>

#include <atomic>
#include <semaphore>
#include <thread>

#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "strata/storage_options.h"

// Tests each mode's guarantees against a power loss, in which a seed decides
// which unsynced sectors survive.
namespace strata::embed {
namespace {

std::unique_ptr<Db> OpenOn(Env* env, const Durability& durability) {
  return Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20},
                           .durability = durability,
                           .env = env,
                           .on_fatal = [](const Status&) {}})
      .value();
}

// Values of different lengths, some of many sectors.
std::string Value(int64_t i) {
  return std::to_string(i) + std::string(i * 37 % 3000, 'v');
}

void Put(Db* db, int64_t i) {
  CHECK_OK(db->Put("key" + std::to_string(i), Value(i)));
}

// Returns how many changes survived, and checks that they are a prefix.
int64_t Prefix(Env* env) {
  const auto db = OpenOn(env, {});
  const int64_t count = db->revision().value() - 1;
  for (int64_t i = 0; i < count; ++i) {
    const auto record = db->Get("key" + std::to_string(i));
    CHECK_OK(record);
    CHECK(record->has_value()) << i << " of " << count;
    CHECK_EQ((**record)->value, Value(i));
  }
  CHECK_OK(db->Close());
  return count;
}

int64_t PrefixAfter(const FakeEnv& env, const PowerLoss& loss) {
  return Prefix(env.AfterPowerLoss(loss).get());
}

TEST(DurabilityTest, EachWriteLosesNothing) {
  FakeEnv env;
  const auto db = OpenOn(&env, {.mode = DurabilityMode::kEachWrite});
  for (int64_t i = 0; i < 30; ++i) {
    Put(db.get(), i);
    if (i % 6 != 0) continue;
    EXPECT_GE(PrefixAfter(env, PowerLoss::Random(i)), i + 1);
    EXPECT_GE(PrefixAfter(env, PowerLoss::Nothing()), i + 1);
  }
  CHECK_OK(db->Close());
}

// Puts on a thread of its own, only as often as allowed, so that it does not
// get far ahead of the checks.
class Writer {
 public:
  explicit Writer(Db* db)
      : thread_([this, db] {
          for (int64_t i = 0;; ++i) {
            allowed_.acquire();
            if (stop_) return;
            Put(db, i);
            acknowledged_ = i + 1;
          }
        }) {}
  ~Writer() {
    stop_ = true;
    allowed_.release();
    thread_.join();
  }
  void Allow(int puts) { allowed_.release(puts); }
  int64_t acknowledged() const { return acknowledged_; }

 private:
  std::counting_semaphore<> allowed_{0};
  std::atomic<bool> stop_{false};
  std::atomic<int64_t> acknowledged_{0};
  std::thread thread_;
};

// A power loss at any moment during the puts leaves a prefix.
void LoseManyTimes(const Durability& durability) {
  FakeEnv env;
  const auto db = OpenOn(&env, durability);
  {
    Writer writer(db.get());
    constexpr int kPuts = 200;
    for (uint64_t seed = 1; seed <= 4; ++seed) {
      const int64_t before = writer.acknowledged();
      writer.Allow(kPuts);
      // The remaining puts continue concurrently.
      while (writer.acknowledged() < before + kPuts / 5) {
        std::this_thread::yield();
      }
      PrefixAfter(env, PowerLoss::Random(seed));
      PrefixAfter(env, PowerLoss::Nothing());
    }
  }
  CHECK_OK(db->Close());
}

TEST(DurabilityTest, IntervalLeavesAPrefix) {
  LoseManyTimes({.mode = DurabilityMode::kInterval,
                 .interval = std::chrono::milliseconds(10)});
}

TEST(DurabilityTest, NoneLeavesAPrefix) {
  LoseManyTimes({.mode = DurabilityMode::kNone});
}

// Whether a power loss right after a put loses it, in at least one of several
// attempts.
bool LosesTheNewest(const Durability& durability) {
  FakeEnv env;
  const auto db = OpenOn(&env, durability);
  bool lost = false;
  for (int64_t i = 0; i < 12 && !lost; ++i) {
    Put(db.get(), i);
    lost = PrefixAfter(env, PowerLoss::Nothing()) <= i;
  }
  CHECK_OK(db->Close());
  return lost;
}

TEST(DurabilityTest, OnlyEachWriteWaitsForTheDisk) {
  EXPECT_FALSE(LosesTheNewest({.mode = DurabilityMode::kEachWrite}));
  EXPECT_TRUE(LosesTheNewest(
      {.mode = DurabilityMode::kInterval, .interval = std::chrono::hours(1)}));
  EXPECT_TRUE(LosesTheNewest({.mode = DurabilityMode::kNone}));
}

// The log is synced though nothing more is put, and no flush is due to do it:
// that one is much later than the first interval.
TEST(DurabilityTest, IntervalSyncsByItself) {
  FakeEnv env;
  const auto db = OpenOn(&env, {.mode = DurabilityMode::kInterval,
                                .interval = std::chrono::milliseconds(1)});
  for (int64_t i = 0; i < 5; ++i) {
    Put(db.get(), i);
    while (PrefixAfter(env, PowerLoss::Nothing()) <= i) {
      std::this_thread::yield();
    }
  }
  CHECK_OK(db->Close());
}

// A process crash loses nothing that was written to the OS.
TEST(DurabilityTest, AKilledProcessLosesNothing) {
  for (const DurabilityMode mode :
       {DurabilityMode::kEachWrite, DurabilityMode::kInterval,
        DurabilityMode::kNone}) {
    FakeEnv env;
    const auto db = OpenOn(&env, {.mode = mode});
    for (int64_t i = 0; i < 30; ++i) {
      Put(db.get(), i);
      if (i % 10 != 9) continue;
      EXPECT_EQ(PrefixAfter(env, PowerLoss::Everything()), i + 1);
    }
    CHECK_OK(db->Close());
  }
}

}  // namespace
}  // namespace strata::embed
