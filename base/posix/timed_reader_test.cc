#include "base/posix/timed_reader.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <semaphore>
#include <string>
#include <thread>

namespace strata {
namespace {

constexpr Duration kShortTimeout = std::chrono::milliseconds(10);
constexpr Duration kLongTimeout = std::chrono::minutes(1);

// Each read of the fake file waits until the test releases a permit. The file's
// content is the number of that read.
class TimedReaderTest : public testing::Test {
 protected:
  struct Disk {
    std::counting_semaphore<> permits{0};
    std::atomic<int> reads = 0;
  };

  void FinishRead() {
    disk_->permits.release();
    while (reader_.IsStalled(kShortTimeout)) std::this_thread::yield();
  }

  const std::shared_ptr<Disk> disk_ = std::make_shared<Disk>();
  TimedReader reader_{Env::Posix(),
                      {"", "/keys/a.pem"},
                      [disk = disk_](Env*, const std::string&) {
                        const int number = ++disk->reads;
                        disk->permits.acquire();
                        return std::to_string(number);
                      }};
};

TEST_F(TimedReaderTest, AStallCostsOneWaitAndOneThread) {
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(reader_.Read(kShortTimeout).status().code(),
              Code::kDeadlineExceeded);
  }
  while (disk_->reads == 0) std::this_thread::yield();
  EXPECT_EQ(reader_.Read(kShortTimeout).status().message(),
            "/keys/a.pem: the file system does not respond");
  EXPECT_EQ(disk_->reads, 1);
  EXPECT_FALSE(reader_.IsStalled(kLongTimeout));

  FinishRead();
  disk_->permits.release();
  EXPECT_EQ(reader_.Read(kLongTimeout).value(),
            (TimedReader::Contents{"", "2"}));
}

TEST_F(TimedReaderTest, AFileSystemThatIsAlwaysLateStillBringsNewFiles) {
  EXPECT_FALSE(reader_.Read(kShortTimeout).ok());
  FinishRead();
  EXPECT_EQ(reader_.Read(kShortTimeout).value().back(), "1");
  EXPECT_FALSE(reader_.Read(kShortTimeout).ok());
  FinishRead();
}

}  // namespace
}  // namespace strata
