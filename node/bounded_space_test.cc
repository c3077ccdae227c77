#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "node/node.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"

// A writer that takes no time, and so outruns all work in the background unless
// it is held back.
namespace strata::node {
namespace {

class BoundedSpaceTest : public testing::Test {
 protected:
  static constexpr uint64_t kSegmentBytes = 1 << 20;

  BoundedSpaceTest() {
    NodeOptions& options = node_.options();
    options.wal_segment_bytes = kSegmentBytes;
    options.snapshot_bytes = 2 * kSegmentBytes;
    options.snapshot_catch_up_entries = 1;
    options.max_wals = 1;
    options.max_request_bytes = 128 << 10;
    options.index_file.changes = 5000;
  }

  uint64_t Bytes(const std::string& directory) {
    uint64_t bytes = 0;
    const auto names = env_.List(directory);
    if (!names.ok()) return 0;
    for (const std::string& name : *names) {
      const auto file =
          env_.Open(JoinPath(directory, name), OpenMode::kReadOnly);
      if (file.ok()) bytes += (*file)->Size().value();
    }
    return bytes;
  }
  uint64_t StoreBytes() {
    return Bytes("data/member/snap") + Bytes("data/member/index");
  }

  // Puts the keys from `first` on, or random ones if it is negative.
  Status Write(int first, int count, int keys, size_t value_bytes) {
    etcdserverpb::InternalRaftRequest request;
    const int from = first >= 0 ? first : static_cast<int>(random_.Below(keys));
    const int step = first >= 0 ? 1 : 37;
    for (int i = 0; i < count; ++i) {
      auto* put = request.mutable_txn()->add_success()->mutable_request_put();
      put->set_key(std::to_string(1'000'000 + (from + i * step) % keys));
      put->set_value(std::string(value_bytes, 'v'));
    }
    return node_.Propose(std::move(request)).status();
  }

  void OverwriteOnASmallDisk(int keys, int batch, size_t value_bytes) {
    ASSERT_EQ(node_.Open(), Status::Ok());
    for (int first = 0; first < keys; first += batch) {
      ASSERT_EQ(Write(first, batch, keys, value_bytes), Status::Ok());
    }
    node_.RunFor(std::chrono::seconds(20));
    const uint64_t loaded = StoreBytes();
    env_.SetCapacity(3 * loaded + 5 * kSegmentBytes);
    uint64_t peak = 0;
    env_.SetObserver([&](const DiskAccess& access) {
      if (access.operation == DiskOperation::kSync)
        peak = std::max(peak, StoreBytes());
    });
    const int pass = keys / batch;
    for (int i = 1; i <= 3 * pass; ++i) {
      EXPECT_EQ(Write(-1, batch, keys, value_bytes), Status::Ok()) << i;
      if (HasFailure()) break;
      if (i % (pass / 10) != 0) continue;
      const int64_t revision = node_->store()->revision().value();
      EXPECT_TRUE(node_.Propose(requests::Compact(revision)).ok());
    }
    node_.RunFor(std::chrono::seconds(1));
    env_.SetObserver(nullptr);
    EXPECT_LE(peak, loaded * 5 / 2);
    EXPECT_EQ(node_.fatal(), Status::Ok());
    RecordProperty("loaded", std::to_string(loaded));
    RecordProperty("peak", std::to_string(peak));
  }

  Random random_{1};
  FakeEnv env_;
  SimNode node_{&env_};
};

TEST_F(BoundedSpaceTest, SmallValues) {
  OverwriteOnASmallDisk(/*keys=*/40'000, /*batch=*/100, /*value_bytes=*/120);
}

TEST_F(BoundedSpaceTest, Documents) {
  OverwriteOnASmallDisk(/*keys=*/3000, /*batch=*/10, /*value_bytes=*/5000);
}

TEST_F(BoundedSpaceTest, ALowDiskDoesNotTakeASnapshotForEachShortSegment) {
  env_.SetCapacity(2 * kSegmentBytes);
  ASSERT_EQ(node_.Open(), Status::Ok());
  for (int i = 0; i < 1500; ++i) {
    ASSERT_EQ(Write(0, 1, 1, /*value_bytes=*/1000), Status::Ok()) << i;
    node_.RunFor(std::chrono::milliseconds(5));
    if (i % 20 != 0) continue;
    const int64_t revision = node_->store()->revision().value();
    ASSERT_TRUE(node_.Propose(requests::Compact(revision)).ok());
  }
  uint64_t snapshots = 0;
  const NodeStats stats = node_->stats();
  for (const uint64_t count : stats.snap_save.counts) snapshots += count;
  EXPECT_LE(snapshots, 8u);
}

}  // namespace
}  // namespace strata::node
