#include "engine/btree/pinned_backend.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "engine/btree/database.h"
#include "engine/btree/page/checksum.h"

namespace strata::engine::btree {
namespace {

constexpr char kPinnedPath[] = "/db";
constexpr int kPinnedKeys = 200;

class PinnedBackendTest : public testing::Test {
 protected:
  void StartWriter(const SearchOptions& search = {}) {
    writer_.reset();
    writer_ = OpenDatabase(&env_, kPinnedPath,
                           {.page_size = 4096, .initial_mmap_bytes = 0},
                           Logger::Null(), search)
                  .value();
  }
  void Fill(char letter, size_t bytes = 500) {
    Batch batch;
    for (int i = 0; i < kPinnedKeys; ++i) {
      batch.Put(Table::kKey, std::to_string(i), std::string(bytes, letter));
    }
    ASSERT_EQ(writer_->Write(batch), Status::Ok());
  }
  static Status Verify(PinnedBackend* reader, char letter) {
    const auto view = reader->NewView().value();
    for (int i = 0; i < kPinnedKeys; ++i) {
      ASSIGN_OR_RETURN(const auto value,
                       view->Get(Table::kKey, std::to_string(i)));
      if (value != std::string(500, letter))
        return InternalError("wrong value");
    }
    return Status::Ok();
  }
  // Until it is done or blocked.
  ShrinkProgress Shrink() {
    for (;;) {
      const ShrinkProgress progress = writer_->ShrinkStep(1 << 20).value();
      if (progress.done || progress.blocker) return progress;
    }
  }

  FakeEnv env_;
  std::unique_ptr<Backend> writer_;
};

TEST_F(PinnedBackendTest, HoldsOnlyItsOwnPages) {
  StartWriter();
  Fill('a');
  const auto reader = PinnedBackend::Open(&env_, kPinnedPath).value();
  for (int i = 0; i < 5; ++i) Fill('b');
  const uint64_t bytes = writer_->Sizes().file_bytes;
  for (int i = 0; i < 20; ++i) Fill('c');
  EXPECT_EQ(writer_->Sizes().file_bytes, bytes);
  EXPECT_EQ(Verify(reader.get(), 'a'), Status::Ok());
}

TEST_F(PinnedBackendTest, SurvivesRestartsAndShrinking) {
  // Free pages are found by the open, or by a later search.
  for (const uint64_t walked_bytes : {uint64_t{1} << 30, uint64_t{0}}) {
    StartWriter();
    for (int i = 0; i < 3; ++i) Fill('a');
    auto reader = PinnedBackend::Open(&env_, kPinnedPath).value();
    for (int life = 0; life < 3; ++life) {
      for (int i = 0; i < 4; ++i) Fill('b', 10);
      EXPECT_TRUE(Shrink().blocker.has_value());
      ASSERT_EQ(Verify(reader.get(), 'a'), Status::Ok()) << life;
      StartWriter({.walked_bytes = walked_bytes});
    }
    reader.reset();
    EXPECT_LT(Shrink().file_bytes, 100'000u);
    EXPECT_EQ(writer_->Check([](const std::string& fault) { FAIL() << fault; }),
              Status::Ok());
  }
}

TEST_F(PinnedBackendTest, StartsOverIfTheWriterWasFaster) {
  std::function<void()> on_second_meta;
  env_.SetObserver([&](const DiskAccess& access) {
    if (access.offset != 4096 || access.size != 4096) return;
    if (on_second_meta) std::exchange(on_second_meta, nullptr)();
  });
  StartWriter();
  Fill('a');
  // Both metas have been read, and the mark is not yet set.
  on_second_meta = [this] {
    for (int i = 0; i < 4; ++i) Fill('b');
  };
  EXPECT_EQ(PinnedBackend::Open(&env_, kPinnedPath).status().code(),
            Code::kAborted);
}

TEST_F(PinnedBackendTest, DetectsAForeignPageInAFileThatEtcdHasUsed) {
  StartWriter();
  Fill('a');
  writer_.reset();
  const auto file = env_.Open(kPinnedPath, OpenMode::kReadWrite).value();
  for (const uint64_t mark_at : {80, 4096 + 80}) {
    ASSERT_EQ(file->WriteAt(mark_at, std::string(32, '\0')), Status::Ok());
  }
  const auto reader = PinnedBackend::Open(&env_, kPinnedPath).value();
  ASSERT_EQ(Verify(reader.get(), 'a'), Status::Ok());
  // As bbolt would write the page: other content, and no checksum.
  const size_t value =
      ReadFile(&env_, kPinnedPath, 1 << 30).value().find("aaaaaaaa");
  ASSERT_EQ(file->WriteAt(value, "b"), Status::Ok());
  ASSERT_EQ(file->WriteAt(value / 4096 * 4096 + RoomIn(4096),
                          std::string(kChecksumBytes, '\0')),
            Status::Ok());
  EXPECT_EQ(Verify(reader.get(), 'a').code(), Code::kDataLoss);
}

TEST_F(PinnedBackendTest, BytesOverwrittenDuringAReadAreNeverReturned) {
  StartWriter();
  Fill('a');
  writer_.reset();
  const std::string expected(500, 'a');
  const auto reader = PinnedBackend::Open(&env_, kPinnedPath).value();
  const auto view = reader->NewView().value();
  const auto rows = view->NewIterator(Table::kKey);
  int count = 0;
  for (rows->SeekToFirst(); rows->Valid(); rows->Next()) ++count;
  EXPECT_EQ(rows->status(), Status::Ok());
  EXPECT_EQ(count, kPinnedKeys);

  const std::string_view keys[] = {"1"};
  std::string_view located[1];
  view->GetManyUnverified(Table::kKey, keys, located);
  const auto verified = view->Get(Table::kKey, "1").value();
  const auto unverified = view->GetUnverified(Table::kKey, "1").value();
  rows->SeekToFirst();

  const auto file = env_.Open(kPinnedPath, OpenMode::kReadWrite).value();
  const std::string bytes = ReadFile(&env_, kPinnedPath, 1 << 30).value();
  for (size_t at = bytes.find(expected); at != std::string::npos;
       at = bytes.find(expected, at + expected.size())) {
    ASSERT_EQ(file->WriteAt(at, "b"), Status::Ok());
  }
  EXPECT_TRUE(located[0] == expected);
  EXPECT_TRUE(verified == expected);
  EXPECT_TRUE(unverified == expected);
  for (; rows->Valid(); rows->Next()) ASSERT_TRUE(rows->value() == expected);
  EXPECT_EQ(rows->status().code(), Code::kDataLoss);
}

TEST(ReadMarksTest, TheWriterListsEveryMarkOfARealFile) {
  Env* const env = Env::Posix();
  const std::string path = JoinPath(std::getenv("TEST_TMPDIR"), "marks");
  auto writer = env->Open(path, OpenMode::kCreate).value();
  ASSERT_EQ(writer->LockAllowingReaders(), Status::Ok());
  constexpr uint64_t kLast = (uint64_t{1} << 60) - 1;
  std::vector<std::unique_ptr<File>> readers;
  for (const uint64_t mark : std::vector<uint64_t>{7, 0, 7, kLast, 3}) {
    readers.push_back(env->Open(path, OpenMode::kReadOnly).value());
    ASSERT_EQ(readers.back()->AddReadMark(mark), Status::Ok());
  }
  ASSERT_EQ(readers.back()->AddReadMark(4), Status::Ok());
  EXPECT_EQ(writer->ReadMarks().value(),
            (std::vector<uint64_t>{0, 3, 4, 7, kLast}));
  EXPECT_TRUE(readers[0]->HasWriter().value());
  EXPECT_EQ(readers[0]->Lock().code(), Code::kUnavailable);
  readers.resize(1);
  EXPECT_EQ(writer->ReadMarks().value(), std::vector<uint64_t>{7});

  writer = env->Open(path, OpenMode::kReadWrite).value();
  EXPECT_FALSE(readers[0]->HasWriter().value());
  EXPECT_EQ(writer->Lock().code(), Code::kUnavailable);
  readers[0] = env->Open(path, OpenMode::kReadOnly).value();
  ASSERT_EQ(writer->Lock(), Status::Ok());
  EXPECT_EQ(readers[0]->AddReadMark(7).code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::engine::btree
