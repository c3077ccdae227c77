#include "engine/btree/find_many.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/posix/disk_reads.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/state.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::btree {
namespace {

constexpr uint32_t kPage = 4096;

std::string KeyOf(ChangeId id, bool tombstone = false) {
  return std::string(RevisionKey(id, tombstone).view());
}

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
      const std::string key = KeyOf({Revision(2 + i), 0});
      if (i % stride == 0) ids_.insert(ids_.begin(), {Revision(2 + i), 0});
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
    FindMany(source, table, ids_, values_, *cold_, read_ahead);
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
  std::vector<ChangeId> ids_;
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

TEST_F(FindManyTest, RequestsALeafWithItsOverflowIfTheNextOneFollows) {
  Fill(5, 10'000);
  EXPECT_EQ(ReadableAfter(ReadAhead::kExtents), 64);
  EXPECT_LE(cold_->requests, 75u);
}

TEST_F(FindManyTest, OnlyManySearchesOfTheLibraryBuildALeafTable) {
  Fill(20, 1000);
  auto& state =
      const_cast<State&>(static_cast<const StateView&>(*view_).state());
  values_.resize(keys_.size());
  view_->GetManyUnverified(Table::kKey, keys_, values_);
  EXPECT_EQ(state.leaves()->get(), nullptr);
  // A search counts many times toward building the leaf table if this thread
  // has just read from a disk, as it may have to load this program. So the test
  // reports its few searches with CountSearches instead of running them.
  state.leaves()->CountSearches(8, state.source(), state.table(Table::kKey),
                                state.mapping());
  EXPECT_EQ(state.leaves()->get(), nullptr);
  std::ranges::fill(values_, "");
  view_->mapped()->Locate(ids_, values_);
  EXPECT_NE(state.leaves()->get(), nullptr);
}

// Single puts and transactions of all sizes, with gaps and tombstones.
class IrregularRowsTest : public FindManyTest {
 protected:
  IrregularRowsTest() {
    backend_ =
        OpenDatabase(&env_, "/db",
                     {.page_size = kMinPageSize, .initial_mmap_bytes = 0},
                     Logger::Null(), {})
            .value();
    Batch batch;
    for (Revision main(2); ids_.size() < 8000; ++main) {
      if (random_.OneIn(300)) main = main + 1'000'000;
      const bool is_compacted = ids_.size() < 4000;
      const uint64_t subs = random_.OneIn(20) ? random_.Below(200) : 1;
      for (uint32_t sub = 0; sub < subs; ++sub) {
        if (is_compacted && !random_.OneIn(3)) continue;
        const bool tombstone = random_.OneIn(10);
        const std::string key = KeyOf({main, sub}, tombstone);
        batch.Put(Table::kKey, key,
                  key + std::string(
                            random_.Below(random_.OneIn(99) ? 3000 : 99), 'v'));
        if (!tombstone) ids_.push_back({main, sub});
      }
    }
    CHECK_OK(backend_->Write(batch));
    view_ = backend_->NewView().value();
  }

  // Searches a copy of the file, and counts the wrong results.
  int CountWrong(std::string_view file, bool with_table, size_t together) {
    const State& state = static_cast<const StateView&>(*view_).state();
    const PageSource source(file.data(), kMinPageSize,
                            state.source().high_water(),
                            &state.source().path());
    const Bucket& table = state.table(Table::kKey);
    const auto leaves =
        with_table ? LeafTable::Build(source, table, state.mapping()) : nullptr;
    tables_ += leaves != nullptr ? 1 : 0;
    values_.assign(ids_.size(), {});
    int wrong = 0;
    for (size_t i = 0; i < ids_.size(); ++i) {
      const size_t count =
          i % together == 0 ? std::min(together, ids_.size() - i) : 0;
      FindMany(source, table, std::span(ids_).subspan(i, count),
               std::span(values_).subspan(i, count), state.mapping(),
               ReadAhead::kNone, leaves.get());
      const std::string_view value = values_[i];
      EXPECT_TRUE(value.empty() || (value.data() > file.data() &&
                                    &value.back() <= &file.back()));
      wrong += value.starts_with(KeyOf(ids_[i])) ? 0 : 1;
    }
    return wrong;
  }

  Random random_{1};
  int tables_ = 0;
};

TEST_F(IrregularRowsTest, NearlyAllAreFoundAtOnceAndTheRestByTheView) {
  for (const size_t together : {size_t{1}, MappedView::kLocateRows}) {
    EXPECT_LE(
        CountWrong(view_->mapped()->bytes(), /*with_table=*/false, together),
        8);
    EXPECT_LE(
        CountWrong(view_->mapped()->bytes(), /*with_table=*/true, together), 8);
  }
  EXPECT_EQ(tables_, 2);
  for (const ChangeId id : ids_) {
    const auto value = view_->GetUnverified(Table::kKey, KeyOf(id)).value();
    ASSERT_TRUE(value.value_or("").starts_with(KeyOf(id)));
    ASSERT_FALSE(
        view_->GetUnverified(Table::kKey, KeyOf({id.main, 999})).value());
  }
}

TEST_F(IrregularRowsTest, NoDamageLeadsOutsideTheFile) {
  for (int round = 0; round < 16; ++round) {
    std::string file(view_->mapped()->bytes());
    for (int i = 0; i < 1000 << round / 2; ++i) {
      file[random_.Below(file.size())] = static_cast<char>(random_.Next());
    }
    EXPECT_GT(CountWrong(file, /*with_table=*/round % 2 == 0, 1 + round % 3),
              0);
  }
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
    for (int i = 0; i < 4 * ReadAheadPolicy::kQuietSamples; ++i)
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
  EXPECT_EQ(after(5000, 16), ReadAhead::kPages);  // the open read from the disk
  EXPECT_EQ(after(1, 16), ReadAhead::kPages);     // a short scan
  EXPECT_EQ(after(1, 16), ReadAhead::kNone);      // a long one
  policy.Restart();
  EXPECT_EQ(after(1, 16), ReadAhead::kPages);
  EXPECT_EQ(after(0, 16), ReadAhead::kNone);
  EXPECT_EQ(after(1, 16), ReadAhead::kPages);
  EXPECT_EQ(after(32, 16), ReadAhead::kPages);  // it does not stay cached
  // Rare misses in a file that is larger than the memory.
  for (int i = 0; i < 1000; ++i) {
    ASSERT_EQ(after(i % 10 == 0 ? 1 : 0, 4000), ReadAhead::kPages);
  }
  for (int i = 0; i < ReadAheadPolicy::kQuietSamples; ++i) after(0, 4000);
  EXPECT_EQ(after(0, 4000), ReadAhead::kNone);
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
  EXPECT_EQ(calls, 3 * int{ReadAheadPolicy::kKeysPerGet});
}

}  // namespace
}  // namespace strata::engine::btree
