// A file that is opened without a walk: how little the open reads, how its free
// pages are found, and what happens during the search.

#include "engine/btree/free_search.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/page/node.h"
#include "engine/btree/testing/database_fixture.h"
#include "engine/btree/testing/file_testing.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::btree {
namespace {

constexpr uint32_t kPageSize = 1024;
// Only the test advances the search.
constexpr SearchOptions kByHand = {
    .walked_bytes = 0, .pages_per_commit = 0, .growth_max = 1000};

class FreeSearchTest : public DatabaseFixture {
 protected:
  void Open(const SearchOptions& search = kByHand) {
    OpenWith({.page_size = kPageSize}, search);
  }

  // Keys [from, to), one in `n`; some values take some pages.
  void Put(int from, int to, char letter, int n = 1) {
    Batch batch;
    for (int i = from; i < to; i += n) {
      const size_t size = i % large_each_ == 0 ? 3 * kPageSize : 200;
      batch.Put(Table::kKey, Key(i), std::string(size, letter));
    }
    batch.Put(Table::kMeta, "last", std::string(1, letter));
    CHECK_OK(backend_->Write(batch));
  }
  void Erase(int from, int to) {
    Batch batch;
    for (int i = from; i < to; ++i) batch.Erase(Table::kKey, Key(i));
    CHECK_OK(backend_->Write(batch));
  }
  static std::string Key(int i) { return std::to_string(100000 + i); }

  // 3000 keys, in a file of which a half is free in many places.
  void MakeFile(const SearchOptions& search = kByHand) {
    Open(search);
    Put(0, 3000, 'a');
    Put(0, 3000, 'b', 2);
    Erase(1000, 2000);
    Put(0, 1, 'c');
    Put(0, 1, 'd');
  }

  std::vector<std::string> Scrub() {
    std::vector<std::string> faults;
    for (bool finished = false; !finished;) {
      auto progress = backend_->ScrubStep(
          10000, [&](const std::string& fault) { faults.push_back(fault); });
      CHECK_OK(progress);
      finished = progress->finished;
    }
    return faults;
  }

  int large_each_ = 7;
};

std::string PlaceOf(uint64_t page) {
  return "d/db offset " + std::to_string(page * kPageSize) + ": page " +
         std::to_string(page) + ": ";
}

// All pages but three are made unreadable, and the open does not see it. The
// default is for files of more than 1 MiB.
TEST_F(FreeSearchTest, AnOpenReadsThreePages) {
  Open();
  for (int i = 0; i < 40; ++i) Put(i * 1000, i * 1000 + 1000, 'a');
  std::string file = File();
  const Layout layout = LayoutOf(file);
  ASSERT_GT(layout.meta.high_water * kPageSize, SearchOptions().walked_bytes);
  for (uint64_t page = 2; page < layout.meta.high_water; ++page) {
    if (page == layout.meta.root.root) continue;
    file.replace(page * kPageSize, kPageSize, kPageSize, 'x');
  }
  ReplaceFile(file);
  uint64_t read = 0;
  env_.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kRead) read += access.size;
  });
  Open(SearchOptions());
  EXPECT_LE(read, 4 * kPageSize) << "the metas";
  env_.SetObserver({});
  auto view = backend_->NewView();
  CHECK_OK(view);
  EXPECT_EQ(**(*view)->Get(Table::kMeta, "last"), "a");
  EXPECT_EQ((*view)->Get(Table::kKey, Key(5)).status().code(), Code::kDataLoss);
}

// The reported sizes do not wait for the search.
TEST_F(FreeSearchTest, SizesAreKnownAtOnce) {
  MakeFile();
  Open(SearchOptions());
  const BackendSizes walked = backend_->Sizes();
  Open();
  EXPECT_EQ(backend_->Sizes().file_bytes, walked.file_bytes);
  EXPECT_EQ(backend_->Sizes().in_use_bytes, walked.in_use_bytes);
  EXPECT_LT(walked.in_use_bytes, walked.file_bytes * 3 / 4);
}

// And reads no leaf that has a page in use behind it, but for the first ones:
// it does not meet damage there.
TEST_F(FreeSearchTest, FindsWhatAWalkFinds) {
  MakeFile();
  std::string file = File();
  const Layout layout = LayoutOf(file);
  int damaged = 0;
  for (uint64_t first : FirstPages(layout)) {
    Page page;
    const char* reason = nullptr;
    std::string_view key;
    ASSERT_TRUE(Page::Parse({file.data() + first * kPageSize, kPageSize}, &page,
                            &reason));
    if (!page.is_leaf() || first == layout.meta.root.root) continue;
    if (!page.Key(0, &key) || key < Key(100)) continue;
    if (!layout.used(first + 1) || layout.first_of[first + 1] == first)
      continue;
    file.replace(first * kPageSize, kPageSize, kPageSize, 'x');
    ++damaged;
  }
  EXPECT_GT(damaged, 100);
  const std::string path = kPath;
  PageNotes notes(layout.meta.high_water);
  const PageSource source =
      PageSource(file.data(), kPageSize, PageId(layout.meta.high_water), &path)
          .WithChecksums(ChecksumRule::kEverywhere, &notes);
  uint64_t used = 2;
  for (uint64_t page = 2; page < layout.meta.high_water; ++page) {
    used += layout.used(page);
  }
  FreeSearch search({layout.meta, layout.slot, Mark{.used_pages = used}});
  uint64_t read = 0;
  while (!search.done()) {
    const uint64_t step = search.Step(source, 10);
    EXPECT_LE(step, 15u);
    read += step;
  }
  EXPECT_TRUE(search.faults().empty());
  EXPECT_LT(read, used);
  for (const PageRun& run : search.Unreached()) {
    for (uint64_t i = 0; i < run.count; ++i) {
      EXPECT_FALSE(layout.used((run.first + i).value()));
      ++used;
    }
  }
  EXPECT_EQ(used, layout.meta.high_water);
}

// Until they are found the file grows; then it does not.
TEST_F(FreeSearchTest, WhatItFindsIsUsedAgain) {
  MakeFile();
  Open();
  const uint64_t before = backend_->Sizes().file_bytes;
  for (int i = 0; i < 5; ++i) Put(i * 10, i * 10 + 10, 'e');
  const uint64_t grown = backend_->Sizes().file_bytes;
  EXPECT_GT(grown, before);
  EXPECT_TRUE(Scrub().empty());
  for (int i = 0; i < 50; ++i) Put(i * 10, i * 10 + 10, 'f');
  EXPECT_EQ(backend_->Sizes().file_bytes, grown);
  ExpectSound();
}

TEST_F(FreeSearchTest, CommitsBringItToItsEnd) {
  MakeFile();
  Open({.walked_bytes = 0, .pages_per_commit = 50, .growth_max = 1000});
  uint64_t last = 0;
  for (int i = 0; i < 300; ++i) {
    if (i == 200) last = backend_->Sizes().file_bytes;
    Put(i * 3, i * 3 + 3, 'e');
  }
  EXPECT_EQ(backend_->Sizes().file_bytes, last);
  ExpectSound();
}

// So the limit on growth, at which one commit does all the rest, is not
// reached.
TEST_F(FreeSearchTest, CommitsSearchInProportionToTheirSize) {
  MakeFile(SearchOptions());
  Open({.walked_bytes = 0, .pages_per_commit = 0});
  const auto pages = [this] { return LayoutOf(File()).meta.high_water; };
  const uint64_t before = pages();
  for (int i = 0; i < 30; ++i) Put(1000 + i * 21, 1021 + i * 21, 'e');
  EXPECT_LT(pages() - before, before / 16 * 3 / 4);
  ExpectSound();
}

// A batch that is large compared with the file does not grow it.
TEST_F(FreeSearchTest, ALargeCommitWaitsForIt) {
  MakeFile();
  Open({.walked_bytes = 0, .pages_per_commit = 0});
  const uint64_t before = backend_->Sizes().file_bytes;
  Put(1000, 1500, 'e');
  EXPECT_EQ(backend_->Sizes().file_bytes, before);
  ExpectSound();
}

// A program that reopens the file repeatedly, and never finishes the search.
uint64_t GrowthByOpens(FakeEnv* env) {
  BtreeOptions options;
  options.page_size = kPageSize;
  options.initial_mmap_bytes = 0;
  uint64_t first = 0;
  uint64_t last = 0;
  for (int i = 0; i < 500; ++i) {
    auto backend =
        OpenDatabase(env, DatabaseFixture::kPath, options, Logger::Null(),
                     {.walked_bytes = 0, .pages_per_commit = 1});
    CHECK_OK(backend);
    Batch batch;
    batch.Put(Table::kKey, std::to_string(100000 + i), std::string(300, 'e'));
    CHECK_OK((*backend)->Write(batch));
    last = (*backend)->Sizes().file_bytes;
    if (i == 0) first = last;
  }
  return last * 100 / first;
}

TEST_F(FreeSearchTest, ManyOpensDoNotMakeTheFileGrowForEver) {
  MakeFile();
  backend_.reset();
  auto copy = env_.AfterPowerLoss(PowerLoss::Everything());
  EXPECT_LE(GrowthByOpens(&env_), 108u);
  Open();
  ExpectSound();
  const planted::Scope mistake("btree/growth_forgotten");
  EXPECT_GT(GrowthByOpens(copy.get()), 120u);
}

TEST_F(FreeSearchTest, AShrinkingSearchesFirst) {
  MakeFile();
  Open();
  const uint64_t before = backend_->Sizes().file_bytes;
  for (bool done = false; !done;) {
    auto progress = backend_->ShrinkStep(20000);
    CHECK_OK(progress);
    done = progress->done;
  }
  EXPECT_LT(backend_->Sizes().file_bytes, before * 3 / 4);
  ExpectSound();
}

// etcd has no buckets in its tables, but bbolt's users may.
TEST_F(FreeSearchTest, BucketsInBucketsAreFound) {
  MakeFile();
  std::string file = File();
  const Layout layout = LayoutOf(file);
  uint64_t used = 2;
  for (uint64_t page = 2; page < layout.meta.high_water; ++page) {
    used += layout.used(page);
  }
  Meta meta = layout.meta;
  const BucketHeader old = {meta.root.root, 0};
  Node names;
  names.items.push_back({kBucketFlag,
                         "outer",
                         {reinterpret_cast<const char*>(&old), sizeof old},
                         PageId()});
  meta.root.root = meta.high_water++;
  std::string root(kPageSize, '\0');
  EncodePiece(WholeNode(names), PageId(meta.root.root), 0, root.data());
  Seal(root.data(), root.size());
  file.resize(std::max<size_t>(file.size(), meta.high_water * kPageSize));
  file.replace(meta.root.root * kPageSize, kPageSize, root);
  file.replace(layout.slot * kPageSize, kPageSize,
               EncodeMeta(meta, layout.slot, Mark{.used_pages = used + 1}));
  ReplaceFile(file);
  Open();
  EXPECT_TRUE(Scrub().empty());
  for (int i = 0; i < 5; ++i) Put(0, 500, 'e');
  ExpectSound();
}

// --- Damage. ---

// Commits that overwrite one key reuse a few pages, so many an older version
// has the same keys.
class LostWriteTest : public FreeSearchTest {
 protected:
  // Loses each page of several commits. Returns how often a get, a scan, a
  // scrub, a snapshot or a commit over that page has not noticed.
  int CountUnnoticed() {
    Open(SearchOptions());
    Put(0, 400, 'a');
    int unnoticed = 0;
    for (char letter = 'b'; letter < 'k'; ++letter) {
      const std::string before = File();
      Put(200, 201, letter);
      const std::string after = File();
      for (size_t at = 2 * kPageSize; at < before.size(); at += kPageSize) {
        std::string file = after;
        if (file.replace(at, kPageSize, before, at, kPageSize) == after)
          continue;
        ReplaceFile(file);
        unnoticed += UseWithoutError();
      }
      ReplaceFile(after);
      Open(SearchOptions());
    }
    return unnoticed;
  }

  int UseWithoutError() {
    backend_.reset();
    auto opened = OpenDatabase(&env_, kPath, {.initial_mmap_bytes = 0},
                               Logger::Null(), kByHand);
    if (!opened.ok()) return 0;
    backend_ = *std::move(opened);
    const auto view = backend_->NewView().value();
    const auto row = view->NewIterator(Table::kKey);
    for (row->SeekToFirst(); row->Valid();) row->Next();
    Batch batch;
    batch.Put(Table::kKey, Key(200), "new");
    const auto drop = [](std::string_view) { return Status::Ok(); };
    const bool passed[] = {
        row->status().ok(), view->Get(Table::kKey, Key(200)).ok(),
        Scrub().empty(), backend_->WriteSnapshot(*view, drop).ok(),
        backend_->Write(batch).ok()};
    return static_cast<int>(std::ranges::count(passed, true));
  }
};

TEST_F(LostWriteTest, EveryUseNoticesAnOlderPage) {
  EXPECT_EQ(CountUnnoticed(), 0);
}

TEST_F(LostWriteTest, FindsUncheckedLinks) {
  const planted::Scope bug("btree/links_not_checked");
  EXPECT_GT(CountUnnoticed(), 0);
}

class DamagedTest : public FreeSearchTest {
 protected:
  void SetUp() override {
    MakeFile();
    before_ = WithoutLinks(File());
    layout_ = LayoutOf(before_);
  }

  // Changes a branch, with a right checksum: its last child is this one, or for
  // 0 its first.
  void MisleadABranch(uint64_t child) {
    std::string file = before_;
    for (uint64_t page : FirstPages(layout_)) {
      char* const bytes = file.data() + page * kPageSize;
      const auto header = Load<PageHeader>(bytes);
      if (header.flags != kBranchPage || header.overflow > 0) continue;
      const auto first = Load<BranchElement>(bytes + kHeaderBytes);
      char* const at =
          bytes + kHeaderBytes + (header.count - 1) * kElementBytes;
      auto last = Load<BranchElement>(at);
      // Without links, the search notices only a different number of pages.
      if (child != 0 &&
          Load<PageHeader>(&file[last.child * kPageSize]).overflow > 0)
        continue;
      last.child = child == 0 ? first.child : child;
      twice_ = last.child;
      std::memcpy(at, &last, sizeof last);
      ClearChecksum(&file, layout_, page);
      Seal(file.data() + page * kPageSize, kPageSize);
      break;
    }
    ReplaceFile(file);
    before_ = file;
  }

  // Writes much, and looks whether a page of the opened state was written.
  void ExpectNothingIsWrittenOver() {
    for (int i = 0; i < 50; ++i) {
      Batch batch;
      for (int j = 0; j < 20; ++j) {
        batch.Put(Table::kLease, Key(j), std::string(300, 'l'));
      }
      CHECK_OK(backend_->Write(batch));
    }
    const std::string after = File();
    const size_t end = layout_.meta.high_water * kPageSize;
    EXPECT_TRUE(after.substr(2 * kPageSize, end - 2 * kPageSize) ==
                before_.substr(2 * kPageSize, end - 2 * kPageSize));
    // Pages that were made since are used again.
    EXPECT_LT(after.size(), before_.size() + 100 * kPageSize);
  }

  Layout layout_;
  uint64_t twice_ = 0;
  std::string before_;
};

TEST_F(DamagedTest, APageThatIsReachedTwice) {
  MisleadABranch(0);
  Open();
  const std::vector<std::string> faults = Scrub();
  ASSERT_FALSE(faults.empty());
  EXPECT_EQ(faults[0], PlaceOf(twice_) + "referenced twice");
  ExpectNothingIsWrittenOver();
  EXPECT_EQ(backend_->ShrinkStep(10000).status().message(), faults[0]);
}

TEST_F(DamagedTest, APageBeyondTheLast) {
  MisleadABranch(1 << 20);
  Open();
  const std::vector<std::string> faults = Scrub();
  ASSERT_FALSE(faults.empty());
  EXPECT_EQ(faults[0], PlaceOf(1 << 20) + "beyond the last page");
  ExpectNothingIsWrittenOver();
}

// A branch that leads to a free page, which still is what it was once.
TEST_F(DamagedTest, AnOldPage) {
  uint64_t old = 0;
  for (uint64_t page = 2; page < layout_.meta.high_water && old == 0; ++page) {
    const auto header = Load<PageHeader>(before_.data() + page * kPageSize);
    if (!layout_.used(page) && header.flags == kLeafPage && header.id == page &&
        header.overflow > 0) {
      old = page;
    }
  }
  ASSERT_NE(old, 0u);
  MisleadABranch(old);
  Open();
  EXPECT_FALSE(Scrub().empty());
  ExpectNothingIsWrittenOver();
}

// The disk lost the last write of a branch, and the old contents lead to the
// same number of pages, which are otherwise unused.
TEST_F(DamagedTest, AnOldBranch) {
  backend_.reset();
  CHECK_OK(env_.Remove(kPath));
  large_each_ = 1 << 20;
  SetUp();
  std::string file = before_;
  std::vector<uint64_t> old;
  for (uint64_t page = 2; page < layout_.meta.high_water; ++page) {
    const auto header = Load<PageHeader>(file.data() + page * kPageSize);
    if (!layout_.used(page) && header.flags == kLeafPage && header.id == page &&
        header.overflow == 0 &&
        ReadChecksum({file.data() + page * kPageSize, kPageSize}) ==
            ChecksumState::kRight) {
      old.push_back(page);
    }
  }
  for (uint64_t page : FirstPages(layout_)) {
    char* const bytes = file.data() + page * kPageSize;
    const auto header = Load<PageHeader>(bytes);
    if (header.flags != kBranchPage || header.overflow > 0) continue;
    ASSERT_GE(old.size(), header.count);
    for (int i = 0; i < header.count; ++i) {
      char* const at = bytes + kHeaderBytes + i * kElementBytes;
      auto element = Load<BranchElement>(at);
      element.child = old[i];
      std::memcpy(at, &element, sizeof element);
      if (i == 0) ++at[element.position + element.key_bytes - 1];
    }
    ClearChecksum(&file, layout_, page);
    Seal(bytes, kPageSize);
    break;
  }
  ReplaceFile(file);
  before_ = file;
  Open();
  EXPECT_FALSE(Scrub().empty());
  ExpectNothingIsWrittenOver();
}

TEST_F(DamagedTest, AFlippedBit) {
  // A leaf that others may follow.
  uint64_t leaf = 0;
  for (uint64_t page : FirstPages(layout_)) {
    const auto header = Load<PageHeader>(before_.data() + page * kPageSize);
    if (header.flags == kLeafPage && header.overflow > 1) leaf = page;
  }
  backend_.reset();
  env_.FlipBit(kPath, leaf * kPageSize + offsetof(PageHeader, overflow), 0);
  before_ = File();
  Open();
  const std::vector<std::string> faults = Scrub();
  ASSERT_FALSE(faults.empty());
  EXPECT_TRUE(faults[0].starts_with(PlaceOf(leaf))) << faults[0];
  ExpectNothingIsWrittenOver();
}

}  // namespace
}  // namespace strata::engine::btree
