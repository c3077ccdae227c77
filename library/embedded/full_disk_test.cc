#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/testing/fake_env.h"
#include "strata/db.h"

// An embedded store, with its default sizes, on a disk that it fills.
namespace strata::embed {
namespace {

class EmbeddedFullDiskTest : public testing::TestWithParam<BackendKind> {
 protected:
  static constexpr uint64_t kDiskBytes = 140 << 20;

  void Open() {
    db_.reset();
    DbOptions options;
    options.env = &env_;
    options.backend = GetParam();
    options.btree.initial_mmap_bytes = 1 << 20;
    options.leveldb.compress = false;
    options.leveldb.write_buffer_bytes = 4 << 20;
    auto db = Db::Open("db", options);
    ASSERT_TRUE(db.ok()) << db.status();
    db_ = *std::move(db);
  }

  // A refusal may be temporary on a busy machine: this one lasts for a second.
  Status PutPatiently(const std::string& key, int tries = 10) {
    Status status = db_->Put(key, value_).status();
    for (int i = 0; i < tries && !status.ok(); ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      status = db_->Put(key, value_).status();
    }
    return status;
  }

  const std::string value_ = std::string(1 << 20, 'v');
  FakeEnv env_{{.capacity_bytes = kDiskBytes}};
  std::unique_ptr<Db> db_;
};

TEST_P(EmbeddedFullDiskTest, IsFreedAfterAReopen) {
  Open();
  Status refusal;
  uint64_t puts = 0;
  while (refusal.ok()) refusal = PutPatiently("k" + std::to_string(puts++));
  EXPECT_EQ(refusal.code(), Code::kResourceExhausted) << refusal;
  if (GetParam() == BackendKind::kLevelDb) {
    // These are only a few flushes, so one merge may copy nearly all of them.
    EXPECT_LE(puts * value_.size(), kDiskBytes / 2);
  }
  EXPECT_EQ(db_->Close(), Status::Ok());
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_TRUE(db_->Get("k0").value().has_value());
  ASSERT_EQ(db_->DeleteRange({.range = {.key = "k", .end = "l"}}).status(),
            Status::Ok());
  ASSERT_EQ(db_->Compact(db_->revision()), Status::Ok());
  for (int i = 0; i < 30; ++i) {
    ASSERT_EQ(PutPatiently("k" + std::to_string(i), /*tries=*/600),
              Status::Ok());
  }
  EXPECT_EQ(db_->Shrink(nullptr).status(), Status::Ok());
}

INSTANTIATE_TEST_SUITE_P(Backends, EmbeddedFullDiskTest,
                         testing::Values(BackendKind::kBtree,
                                         BackendKind::kLevelDb));

}  // namespace
}  // namespace strata::embed
