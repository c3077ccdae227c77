#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "base/limits.h"
#include "base/loop.h"
#include "base/loop/run_and_wait.h"
#include "node/common/errors.h"
#include "node/replication/shared/appender.h"
#include "node/replication/shared/read_barrier.h"
#include "node/replication/shared/shared_context.h"
#include "tests/replication/shared_log/fixture.h"

// The limits on waiting writes and reads. A Db needs a thread for each, so
// these tests use the queues directly. No follower runs, so all requests wait.
namespace strata {
namespace {

class SharedLogQueueTest : public testing::Test {
 protected:
  ~SharedLogQueueTest() override {
    FailAll();
    OnLoop([this] { context_.stopped = true; });
    appender_.Join();
    barrier_.Join();
    OnLoop([] {});
  }

  void OnLoop(const std::function<void()>& function) {
    RunAndWait(loop_.get(), function);
  }
  void FailAll() {
    OnLoop([this] {
      appender_.Fail(UnavailableError("down"), /*all=*/true);
      barrier_.Fail(UnavailableError("down"));
    });
  }
  void Count(const Status& status) {
    ++(status == errors::TooManyRequests() ? refused_ : failed_);
  }
  void Write(uint64_t bytes) {
    auto proposal = std::make_unique<node::Proposal>();
    proposal->bytes = bytes;
    proposal->reply = [this](const StatusOr<node::ApplyResult>& result) {
      Count(result.status());
    };
    appender_.Add({}, std::move(proposal));
  }
  // Twice, to show that refused and failed requests release their capacity.
  void ExpectRoomFor(uint64_t limit, const std::function<void()>& add) {
    for (int round = 0; round < 2; ++round) {
      refused_ = failed_ = 0;
      for (uint64_t i = 0; i < limit; ++i) add();
      EXPECT_EQ(refused_, 0u);
      add();
      EXPECT_EQ(refused_, 1u);
      EXPECT_EQ(failed_, 0u);
      FailAll();
      EXPECT_EQ(failed_, limit);
    }
  }

  std::atomic<uint64_t> refused_ = 0;
  std::atomic<uint64_t> failed_ = 0;
  const std::shared_ptr<MemoryReplication> link_ =
      std::make_shared<MemoryLog>()->Connect();
  const std::unique_ptr<Loop> loop_ = NewThreadedLoop("queues");
  const node::NodeOptions options_ = {};
  const node::NodeDeps world_ = {.loop = loop_.get(),
                                 .logger = Logger::Null(),
                                 .on_fatal = nullptr,
                                 .replication = link_.get()};
  node::NodeCounters counters_;
  node::SharedContext context_{
      {.options = &options_, .world = &world_, .counters = &counters_},
      node::LogState::Begin(1)};
  node::Appender appender_{&context_, 2};
  node::ReadBarrier barrier_{&context_};
};

TEST_F(SharedLogQueueTest, TheNumberOfWritesIsLimited) {
  ExpectRoomFor(limits::kMaxPendingProposals, [this] { Write(1); });
}

TEST_F(SharedLogQueueTest, TheBytesOfWritesAreLimited) {
  ExpectRoomFor(16, [this] { Write(limits::kMaxPendingProposalBytes / 16); });
}

TEST_F(SharedLogQueueTest, TheLargestWriteLeavesRoomForOthers) {
  ExpectRoomFor(4, [this] { Write(node::kMaxProposalBytes); });
}

TEST_F(SharedLogQueueTest, TheNumberOfReadsIsLimited) {
  const std::string_view first = "first";
  ASSERT_EQ(link_->Append({&first, 1}), Status::Ok());
  ExpectRoomFor(limits::kMaxPendingReads, [this] {
    barrier_.Add([this](const Status& status) { Count(status); });
  });
}

}  // namespace
}  // namespace strata
