#include "engine/btree/find_many.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/posix/disk_reads.h"
#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/state.h"
#include "tests/plants/planted.h"

namespace strata::engine::btree {
namespace {

constexpr uint32_t kPage = 4096;

// A copy of a file, whose bytes read as zeros until they are requested.
class ColdMapping : public Mapping {
 public:
  explicit ColdMapping(std::string_view file)
      : file_(file), memory_(file.size(), '\0') {}

  const char* data() const override { return memory_.data(); }
  size_t size() const override { return memory_.size(); }
  void Prefetch(size_t offset, size_t bytes) const override {
    ASSERT_LE(offset + bytes, size());
    file_.copy(memory_.data() + offset, bytes, offset);
    ++requests;
    requested_bytes += bytes;
  }

  mutable size_t requests = 0;
  mutable size_t requested_bytes = 0;

 private:
  const std::string_view file_;
  mutable std::string memory_;
};

class FindManyTest : public testing::Test {
 protected:
  // Writes 64 * `stride` rows, and chooses 64 of them.
  void Fill(int stride, size_t value_bytes) {
    backend_ = OpenDatabase(&env_, "/db",
                            {.page_size = kPage, .initial_mmap_bytes = 0},
                            Logger::Null(), {})
                   .value();
    value_.assign(value_bytes, 'v');
    Batch batch;
    for (int i = 0; i < 64 * stride; ++i) {
      const std::string key = std::to_string(100'000 + i);
      batch.Put(Table::kKey, key, value_);
      if (i % stride == 0) names_.push_back(key);
    }
    CHECK_OK(backend_->Write(batch));
    keys_.assign(names_.rbegin(), names_.rend());
    view_ = backend_->NewView().value();
  }

  // Searches with only the root in memory. Returns how many values can then be
  // read whole.
  int ReadableAfter(ReadAhead read_ahead) {
    const State& state = static_cast<const StateView&>(*view_).state();
    const PageSource& real = state.source();
    const Bucket& table = state.table(Table::kKey);
    cold_ = std::make_unique<ColdMapping>(std::string_view(
        real.at(PageId(0)), real.high_water().value() * kPage));
    cold_->Prefetch(table.root * kPage, kPage);
    const PageSource source(cold_->data(), kPage, real.high_water(),
                            &real.path());
    values_.assign(keys_.size(), {});
    FindMany(source, table, keys_, values_, *cold_, read_ahead);
    return std::ranges::count_if(keys_, [&](std::string_view key) {
      const auto item = Find(source, table, key);
      return item.ok() && item->has_value() && (*item)->value == value_;
    });
  }

  FakeEnv env_;
  std::unique_ptr<Backend> backend_;
  std::shared_ptr<const View> view_;
  std::unique_ptr<ColdMapping> cold_;
  std::string value_;
  std::vector<std::string> names_;
  std::vector<std::string_view> keys_, values_;
};

TEST_F(FindManyTest, RequestsEachPageBeforeItReadsIt) {
  Fill(20, 1000);
  EXPECT_EQ(ReadableAfter(ReadAhead::kPages), 64);
  EXPECT_EQ(std::ranges::count(values_, value_), 64);
  EXPECT_LE(cold_->requested_bytes,
            72 * kPage);  // the leaves and some branches
  EXPECT_EQ(ReadableAfter(ReadAhead::kNone), 0);
}

TEST_F(FindManyTest, MergesAdjacentPages) {
  Fill(1, 1000);
  EXPECT_EQ(ReadableAfter(ReadAhead::kPages), 64);
  EXPECT_LE(cold_->requests, 4u);
}

TEST_F(FindManyTest, RequestsOverflowPages) {
  Fill(5, 10'000);
  EXPECT_EQ(ReadableAfter(ReadAhead::kPages), 64);
  const planted::Scope bug("btree/no_overflow_read_ahead");
  EXPECT_EQ(ReadableAfter(ReadAhead::kPages), 0);
}

TEST_F(FindManyTest, BoundsTheOverflowThatItRequests) {
  Fill(1, 200'000);
  EXPECT_GE(ReadableAfter(ReadAhead::kPages), 16);
  EXPECT_LE(cold_->requested_bytes, kMaxOverflowAheadBytes + 65 * kPage);
}

TEST_F(FindManyTest, AViewReadsAheadOnlyWhileItsThreadReadsFromADisk) {
  Fill(2, 1000);
  values_.resize(keys_.size());
  const auto requests = [&] {
    const uint64_t before = env_.prefetches();
    for (int i = 0; i < 8; ++i)
      view_->GetManyUnverified(Table::kKey, keys_, values_);
    return env_.prefetches() - before;
  };
  requests();
  const std::string path = JoinPath(testing::TempDir(), "find_many");
  const auto file = Env::Posix()->Open(path, OpenMode::kCreate).value();
  CHECK_OK(Env::Posix()->RemoveAll(path));
  std::string bytes(1 << 20, 'x');  // more than twice the database
  CHECK_OK(file->WriteAt(0, bytes));
  CHECK_OK(file->Sync());
  file->DropCache(0);
  const uint64_t before = ThreadDiskReadBytes();
  CHECK_OK(file->ReadAt(0, bytes.size(), bytes.data()));
  if (ThreadDiskReadBytes() == before)
    GTEST_SKIP() << path << " is not on a disk";
  EXPECT_GT(requests(), 0u);
  requests();  // the last call may have read this program's code from the disk
  EXPECT_EQ(requests(), 0u);
}

TEST(ReadAheadPolicyTest, FollowsTheThreadsDiskReads) {
  ReadAheadPolicy policy;
  uint64_t read = 0;
  const auto after = [&](uint64_t read_mib, uint64_t file_mib) {
    read += read_mib << 20;
    return policy.Next(
        ReadAheadPolicy::kKeysPerSample, file_mib << 20, [&] { return read; },
        [] { return 3000u << 20; });
  };
  EXPECT_EQ(after(5000, 1600), ReadAhead::kNone);   // before the first search
  EXPECT_EQ(after(10, 1600), ReadAhead::kPages);    // a short scan
  EXPECT_EQ(after(10, 1600), ReadAhead::kNone);     // a long one
  EXPECT_EQ(after(3200, 1600), ReadAhead::kPages);  // it does not stay cached
  EXPECT_EQ(after(0, 1600), ReadAhead::kNone);
  EXPECT_EQ(after(10, 1600), ReadAhead::kPages);
  for (int i = 0; i < 100; ++i) ASSERT_EQ(after(1, 4000), ReadAhead::kPages);
}

TEST(ReadAheadPolicyTest, WarmSearchesMakeFewSystemCalls) {
  ReadAheadPolicy policy;
  int calls = 0;
  const auto call = [&calls] {
    ++calls;
    return 0u;
  };
  for (size_t i = 0; i < 3 * ReadAheadPolicy::kKeysPerSample; ++i) {
    ASSERT_EQ(policy.Next(1, 100, call, call), ReadAhead::kNone);
  }
  EXPECT_EQ(calls, 3);
}

}  // namespace
}  // namespace strata::engine::btree
