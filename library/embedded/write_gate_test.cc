#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include "base/testing/fake_env.h"
#include "strata/db.h"

// Tests writers that outpace the database's disk.
namespace strata::embed {
namespace {

constexpr uint64_t kMemtableBytesMax = 256 << 10;
constexpr uint64_t kValueBytes = 1024;
constexpr int kThreads = 8;
// Without a bound, all of it would be accepted.
constexpr int kPutsOfEach = 250;

class WriteGateTest : public testing::TestWithParam<DurabilityMode> {
 protected:
  WriteGateTest() {
    env_.SetObserver([this](const DiskAccess& access) {
      if (access.operation == DiskOperation::kRead ||
          !access.path.ends_with("/snap/db")) {
        return;
      }
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return !held_; });
    });
    Open();
  }

  void Open() {
    db_ = Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20},
                            .max_tail_bytes = kMemtableBytesMax,
                            .durability = {.mode = GetParam()},
                            .env = &env_,
                            .on_fatal = [](const Status&) {}})
              .value();
  }
  // While held, nothing is flushed to the backend.
  void Hold(bool held) {
    const std::lock_guard lock(mutex_);
    held_ = held;
    changed_.notify_all();
  }

  Status Put(int thread, int i) {
    const auto put =
        db_->Put(std::to_string(thread) + "/" + std::to_string(i),
                 std::string(kValueBytes, static_cast<char>('a' + i % 26)));
    if (put.ok()) ++accepted_;
    return put.status();
  }
  // Puts on a separate thread until a put fails.
  void PutUntilRefused() {
    writer_ = std::thread([this] {
      for (int i = 0; refusal_.ok(); ++i) refusal_ = Put(0, i);
    });
  }
  // Waits until the memtable is nearly full, where the writers block.
  void AwaitFullTail() const {
    while (accepted_ * 5 / 4 * kValueBytes < kMemtableBytesMax) {
      std::this_thread::yield();
    }
  }

  FakeEnv env_;
  std::unique_ptr<Db> db_;
  std::atomic<uint64_t> accepted_ = 0;
  std::thread writer_;
  Status refusal_;  // the writer's until it is joined

  std::mutex mutex_;
  std::condition_variable changed_;
  bool held_ = false;  // guarded by mutex_
};

TEST_P(WriteGateTest, WritersWaitForTheDisk) {
  Hold(true);
  std::vector<std::thread> threads;
  for (int thread = 0; thread < kThreads; ++thread) {
    threads.emplace_back([this, thread] {
      for (int i = 0; i < kPutsOfEach; ++i) CHECK_OK(Put(thread, i));
    });
  }
  AwaitFullTail();
  // Long enough for an unthrottled writer to far exceed the limit.
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_LE(accepted_ * kValueBytes,
            kMemtableBytesMax + kThreads * kValueBytes);
  Hold(false);
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(accepted_, uint64_t{kThreads} * kPutsOfEach);
  CHECK_OK(db_->Close());
  Open();
  for (int thread = 0; thread < kThreads; ++thread) {
    for (int i = 0; i < kPutsOfEach; ++i) {
      const auto record =
          db_->Get(std::to_string(thread) + "/" + std::to_string(i));
      CHECK_OK(record);
      EXPECT_TRUE(record->has_value()) << thread << "/" << i;
    }
  }
}

TEST_P(WriteGateTest, ClosingEndsTheWait) {
  Hold(true);
  PutUntilRefused();
  AwaitFullTail();
  std::thread closer([this] { CHECK_OK(db_->Close()); });
  writer_.join();  // while the disk is still stalled
  EXPECT_EQ(refusal_.message(), "etcdserver: server stopped");
  Hold(false);
  closer.join();
  Open();
  EXPECT_EQ(db_->revision(), Revision(1 + static_cast<int64_t>(accepted_)));
}

TEST_P(WriteGateTest, AFailingDiskEndsTheWait) {
  Hold(true);
  PutUntilRefused();
  AwaitFullTail();
  env_.Inject({.operation = DiskOperation::kWrite,
               .path_part = "/snap/db",
               .count = UINT64_MAX});
  Hold(false);
  writer_.join();
  EXPECT_EQ(refusal_.code(), Code::kDataLoss) << refusal_;
  EXPECT_EQ(Put(1, 1), refusal_);
}

TEST_P(WriteGateTest, AFullDiskEndsTheWaitUntilThereIsRoom) {
  Hold(true);
  PutUntilRefused();
  AwaitFullTail();
  env_.Inject({.operation = DiskOperation::kWrite,
               .path_part = "/snap/db",
               .count = UINT64_MAX,
               .status = ResourceExhaustedError("no space left")});
  Hold(false);
  writer_.join();
  EXPECT_EQ(refusal_.code(), Code::kResourceExhausted) << refusal_;
  EXPECT_NE(refusal_.message().find("no space left"), std::string::npos);
  env_.ClearFaults();
  while (!Put(1, 1).ok()) {
  }
}

INSTANTIATE_TEST_SUITE_P(Durabilities, WriteGateTest,
                         testing::Values(DurabilityMode::kEachWrite,
                                         DurabilityMode::kInterval,
                                         DurabilityMode::kNone));

}  // namespace
}  // namespace strata::embed
