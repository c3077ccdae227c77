#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/testing/recording_logger.h"
#include "engine/backends/btree_backend.h"
#include "engine/store/store.h"
#include "node/replication/shared/envelope.h"
#include "node/replication/shared/shared_replicator.h"
#include "raft/shell/testing/fakes.h"
#include "tests/replication/shared_log/fixture.h"

// Closing an instance whose own disk is full or damaged.
namespace strata {
namespace {

TEST_F(SharedLogTest, CloseEndsASnapshotThatWaitsForDiskSpace) {
  RecordingLogger logger;
  const auto link = log_->Connect();
  link->SetLeader(false);
  DbOptions options = Options();
  options.replication = link;
  options.replication_snapshot_bytes = 1;
  options.batch_interval = std::chrono::hours(1);
  options.logger = &logger;
  const auto db = Db::Open("a", options).value();
  CHECK_OK(db->Put("k", std::string(100'000, 'v')));
  env_.Inject({.operation = DiskOperation::kWrite,
               .path_part = "snap/db",
               .count = 1'000'000,
               .status = ResourceExhaustedError("the disk is full")});
  link->SetLeader(true);
  ASSERT_TRUE(Eventually(
      [&] { return logger.Count("no space to write to the backend") > 0; }));
  EXPECT_EQ(db->Close().code(), Code::kResourceExhausted);
  env_.ClearFaults();
  EXPECT_EQ(ValueOf(*Open("a"), "k").size(), 100'000u);
}

// The flusher can find damage, and halt the machine, at any moment.
TEST_F(SharedLogTest, TheStoreClosesAfterAHaltInTheMiddleOfAnEntry) {
  const auto link = log_->Connect();
  for (const uint64_t sequence : {1u, 2u}) {
    const std::string entry =
        node::EncodeEnvelope({.writer = 1, .sequence = sequence}, "");
    const std::string_view bytes = entry;
    ASSERT_EQ(link->Append({&bytes, 1}), Status::Ok());
  }
  const auto loop = NewThreadedLoop("node");
  const auto flusher = NewThreadedLoop("flusher");
  engine::StoreOptions store_options;
  store_options.flusher = flusher.get();
  const auto store =
      engine::Store::Open(
          engine::OpenBtreeBackend(&env_, "db", Options().btree, Logger::Null())
              .value(),
          store_options, Logger::Null())
          .value();
  raft::FakeMachine machine;
  machine.before_apply = [&] { machine.halted = true; };
  node::NodeOptions options;
  options.replication_timeout = std::chrono::minutes(1);
  const node::NodeDeps world = {.loop = loop.get(),
                                .logger = Logger::Null(),
                                .on_fatal = nullptr,
                                .replication = link.get()};
  node::NodeCounters counters;
  node::SharedReplicator replicator({.options = &options,
                                     .world = &world,
                                     .store = store.get(),
                                     .machine = &machine,
                                     .counters = &counters},
                                    node::LogState::Begin(1));
  replicator.Start();
  EXPECT_TRUE(Fails(replicator.CatchUp().status(), Code::kDataLoss, "entry 2"));
  replicator.Stop();
  EXPECT_EQ(store->Close(), Status::Ok());
}

}  // namespace
}  // namespace strata
