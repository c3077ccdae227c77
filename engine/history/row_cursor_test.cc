#include "engine/history/row_cursor.h"

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "engine/backends/mem_backend.h"
#include "engine/history/journal_reader.h"

namespace strata::engine::keep {
namespace {

// A table whose blocks have one version each, and that counts its readers.
class RowCursorTest : public testing::Test, private View {
 protected:
  void Fill(int rows, uint64_t cache_bytes) {
    cache_.ShareBudget(&budget_.emplace(cache_bytes));
    Batch batch;
    BlockEncoder encoder;
    for (int i = 0; i < rows; ++i) {
      const std::string key = std::to_string(3 * i);
      const Version version = {
          {.key = key, .value = key}, {Revision(2), 0}, {Revision(9), 0}};
      const std::string name = VersionRowKey(kBaseRun, key, version.begin);
      batch.Put(Table::kKept, name, *encoder.Encode({&version, 1}, 1));
      keys_[name] = key;
    }
    Write(batch);
  }
  void Write(const Batch& batch) {
    CHECK_OK(backend_->Write(batch));
    view_ = backend_->NewView().value();
  }
  RowCursor NewCursor() { return {this, &cache_, &known_}; }
  JournalReader NewJournalReader() { return {this, NewCursor()}; }

  // Compares a seek and the next few rows with the table.
  void Walk(uint64_t from, int steps) {
    RowCursor cursor = NewCursor();
    const std::string name = RowKeyOf(kVersionsRow, std::to_string(from));
    CHECK_OK(cursor.Seek(name));
    for (auto row = keys_.lower_bound(name); row != keys_.end(); ++row) {
      ASSERT_EQ(cursor.key(), row->first);
      EXPECT_TRUE(cursor.Header<VersionsRow>().value()->MayHave(row->second));
      const auto block = from % 2 == 0 ? cursor.Load<Version>()
                                       : cursor.LoadAt(Revision(2 + from % 3));
      EXPECT_EQ(block.value()->items().at(0).kv.value, row->second);
      if (steps-- == 0) return;
      CHECK_OK(cursor.Next());
    }
    EXPECT_EQ(cursor.key(), RowCursor::kEnd);
  }

  std::optional<CacheBudget> budget_;
  BlockCache cache_;
  KnownRows known_{&cache_};
  mutable std::atomic<int> iterators_ = 0;

 private:
  StatusOr<std::optional<std::string_view>> Get(
      Table table, std::string_view key) const override {
    return view_->Get(table, key);
  }
  std::unique_ptr<Iterator> NewIterator(Table table) const override {
    ++iterators_;
    return view_->NewIterator(table);
  }

  const std::unique_ptr<Backend> backend_ = NewMemBackend();
  std::shared_ptr<const View> view_;
  std::map<std::string, std::string> keys_;
};

TEST_F(RowCursorTest, RepeatedReadsDoNotReachTheBackend) {
  Fill(100, 64 << 20);
  for (int pass = 0; pass < 4; ++pass) {
    iterators_ = 0;
    for (const uint64_t from : {0, 44, 151, 98, 999}) Walk(from, 3);
    EXPECT_TRUE(pass > 0 || iterators_ == 5);
  }
  EXPECT_EQ(iterators_, 0);
}

TEST_F(RowCursorTest, ThreadsFindTheSameRowsInACacheThatIsTooSmall) {
  constexpr uint64_t kCacheBytes = 1 << 20;
  Fill(600, kCacheBytes);
  const auto read = [this](uint64_t seed) {
    Random random(seed);
    for (int i = 0; i < 3000; ++i) Walk(random.Below(1 + i / 2), i % 3);
    EXPECT_GT(cache_.bytes(), kCacheBytes / 8);
    EXPECT_LE(cache_.bytes(), kCacheBytes / 4);
  };
  const std::jthread other(read, 1);
  read(2);
}

TEST_F(RowCursorTest, ADamagedRowIsReportedAtEachRead) {
  Fill(3, 64 << 20);
  Batch batch;
  const std::string name = VersionRowKey(kBaseRun, "z", {Revision(2), 0});
  batch.Put(Table::kKept, name, "damaged");
  Write(batch);
  Walk(0, 0);
  for (int pass = 0; pass < 4; ++pass) {
    RowCursor cursor = NewCursor();
    CHECK_OK(cursor.Seek(name));
    EXPECT_EQ(cursor.Header<VersionsRow>().status().code(), Code::kDataLoss);
  }
}

// Strata 1.2 writes the first kind of row. The second has no usable frame.
TEST_F(RowCursorTest, TimesComeFromTheFrameOnlyIfTheRowLacksThem) {
  Fill(0, 64 << 20);
  const std::vector<JournalEntry> entries = {{{Revision(2), 0}, 50, "a"},
                                             {{Revision(4), 0}, 70, "a"},
                                             {{Revision(5), 0}, 60, "a"},
                                             {{Revision(9), 0}, 90, "a"}};
  Batch batch;
  for (const size_t first : {0, 2}) {
    const std::string value =
        *BlockEncoder().Encode(std::span(entries).subspan(first, 2));
    JournalRow row = *DecodeRow<JournalRow>("", value);
    row.frame = first == 0 ? row.frame : "";
    batch.Put(Table::kKept, JournalRowKey(kJournalRow, entries[first + 1].id),
              first == 0 ? EncodeRow<BlockRow>(row) : EncodeRow(row));
  }
  Write(batch);
  std::vector<int64_t> found;
  CHECK_OK(NewJournalReader().ForEachTime(
      Revision(3), Revision(8), [&](Revision revision, int64_t micros) {
        found.insert(found.end(), {revision.value(), micros});
      }));
  EXPECT_EQ(found, (std::vector<int64_t>{4, 70, 5, 60}));
}

}  // namespace
}  // namespace strata::engine::keep
