// Tests the cost of opening and closing a store, and the options that control
// it.

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <iterator>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "base/env.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"

namespace strata::embed {
namespace {

namespace fs = std::filesystem;

// Of each file, the larger of its length and its allocated size.
uint64_t DiskBytes(const fs::path& directory) {
  uint64_t bytes = 0;
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    struct stat info = {};
    EXPECT_EQ(stat(entry.path().c_str(), &info), 0);
    bytes += std::max<uint64_t>(info.st_size, info.st_blocks * 512);
  }
  return bytes;
}

// The size of the anonymous files that this process has open.
uint64_t MemoryFileBytes() {
  uint64_t bytes = 0;
  for (const auto& entry : fs::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    struct stat info = {};
    if (fs::read_symlink(entry, closed).string().starts_with("/memfd:strata") &&
        stat(entry.path().c_str(), &info) == 0) {
      bytes += info.st_blocks * 512;
    }
  }
  return bytes;
}

// Counts the files of a store's log, except for 0.synced.
size_t Segments(Env* env, const std::string& store) {
  std::vector<std::string> names = env->List(store + "/member/wal").value();
  std::erase(names, "0.synced");
  return names.size();
}

uint64_t LogBytes(Env* env) {
  uint64_t bytes = 0;
  const std::vector<std::string> names = env->List("db/member/wal").value();
  for (const std::string& name : names) {
    if (!name.ends_with(".wal")) continue;
    const auto file = env->Open("db/member/wal/" + name, OpenMode::kReadOnly);
    bytes += file.value()->Size().value();
  }
  return bytes;
}

int64_t ThreadCount() {
  return std::distance(fs::directory_iterator("/proc/self/task"), {});
}

class OpenTest : public testing::Test {
 protected:
  OpenTest() {
    options_.env = &env_;
    options_.btree.initial_mmap_bytes = 1 << 20;
  }
  Code TryOpen() { return Db::Open("db", options_).status().code(); }
  // Writes keys "0" to `keys` - 1, each with its name and `padding` bytes.
  static void Fill(Db* db, int keys, size_t padding) {
    WriteBatch batch;
    for (int i = 0; i < keys; ++i) {
      const std::string key = std::to_string(i);
      batch.Put(key, key + std::string(padding, ' '));
      if (i % 50 < 49 && i + 1 < keys) continue;
      ASSERT_TRUE(db->Write(batch).ok());
      batch = WriteBatch();
    }
  }

  FakeEnv env_;
  DbOptions options_;
};

TEST_F(OpenTest, AStoreWithOneKeyTakesLittleSpaceAndOneThread) {
  const std::string directory = testing::TempDir() + "/one_key";
  std::thread([] {}).join();  // a sanitizer starts its own with the first
  const int64_t threads = ThreadCount();
  for (int run = 0; run < 3; ++run) {
    const auto db = Db::Open(directory).value();
    ASSERT_TRUE(db->Put("k", "v").ok());
    ASSERT_TRUE(db->Snapshot(directory + ".snapshot").ok());  // flushes
    EXPECT_LE(DiskBytes(directory), 1U << 20);
    if (run == 0) {
      EXPECT_LE(ThreadCount(), threads + 1);
    }
    ASSERT_TRUE(db->Close().ok());
    EXPECT_LE(DiskBytes(directory), 1U << 20);
  }
}

TEST_F(OpenTest, CreateIfMissingAndErrorIfExists) {
  options_.create_if_missing = false;
  EXPECT_EQ(TryOpen(), Code::kNotFound);
  EXPECT_FALSE(env_.Exists("db"));
  ASSERT_TRUE(env_.MakeDirs("db").ok());
  EXPECT_EQ(TryOpen(), Code::kNotFound);
  options_.create_if_missing = options_.error_if_exists = true;
  EXPECT_EQ(TryOpen(), Code::kOk);
  EXPECT_EQ(TryOpen(), Code::kAlreadyExists);
  options_.create_if_missing = options_.error_if_exists = false;
  EXPECT_EQ(TryOpen(), Code::kOk);
  ASSERT_TRUE(env_.RemoveAll("db/member/wal").ok());
  EXPECT_EQ(TryOpen(), Code::kDataLoss);
}

TEST_F(OpenTest, TheParentOfAStoreNeedsAFolderMember) {
  const std::string root = testing::TempDir() + "/parent";
  for (const char* name : {"/a", "/b", "/a/nested"}) {
    ASSERT_EQ(Db::Open(root + name).status(), Status::Ok());
  }
  for (const bool shared : {false, true}) {
    const Status refused = Db::Open(root, {.shared = shared}).status();
    EXPECT_EQ(refused.code(), Code::kFailedPrecondition);
    EXPECT_TRUE(refused.message().contains("/parent/a has one")) << refused;
    EXPECT_EQ(Env::Posix()->List(root)->size(), 2U);
  }
  EXPECT_EQ(Db::Open(root + "/a").status(), Status::Ok());
  ASSERT_TRUE(fs::create_directory(root + "/member"));
  EXPECT_EQ(Db::Open(root).status(), Status::Ok());
}

TEST_F(OpenTest, AFileIsNotAStore) {
  ASSERT_TRUE(WriteFileAtomically(&env_, "db", "text").ok());
  const Status refused = Db::Open("db", options_).status();
  EXPECT_EQ(refused.code(), Code::kInvalidArgument);
  EXPECT_EQ(refused.message(), "db is a file, but a store is a directory");
}

TEST_F(OpenTest, ARelativePathKeepsItsMeaningAfterChdir) {
  const fs::path before = fs::current_path();
  const fs::path root = testing::TempDir() + "/chdir";
  ASSERT_TRUE(Db::Open(root / "other/db").value()->Put("k", "other").ok());
  fs::current_path(root);
  const auto writer = Db::Open("db").value();
  const auto reader = Db::Open("db", {.read_only = true}).value();
  fs::current_path(root / "other");
  // Large enough that Close creates files.
  EXPECT_TRUE(writer->Put("large", std::string(1 << 20, 'v')).ok());
  EXPECT_TRUE(writer->Put("k", "own").ok());
  EXPECT_TRUE(reader->Refresh().ok());
  EXPECT_EQ((**reader->Get("k").value()).value, "own");
  EXPECT_TRUE(writer->Close().ok());
  fs::current_path(before);
  EXPECT_EQ(Segments(Env::Posix(), root / "db"), 2U);
  EXPECT_EQ(Segments(Env::Posix(), root / "other/db"), 1U);
}

TEST_F(OpenTest, CompactThenShrinkReturnsTheSpaceOfOverwrittenValues) {
  const std::string directory = testing::TempDir() + "/overwritten";
  DbOptions options;
  options.durability.mode = DurabilityMode::kNone;
  options.shrink.free_fraction = 1;  // never by itself
  auto db = Db::Open(directory, options).value();
  for (int i = 0; i < 70; ++i) {
    ASSERT_TRUE(db->Put("k", std::string(1 << 20, 'v')).ok());
  }
  {
    // The view holds the compaction back, but not the Shrink.
    const ReadView view = db->NewView().value();
    ASSERT_TRUE(db->Put("k", "last").ok());
    ASSERT_TRUE(db->Compact(db->revision()).ok());
    EXPECT_GT(db->Shrink().value().file_bytes, 30U << 20);
  }
  EXPECT_LT(db->Shrink().value().file_bytes, 1U << 20);
  ASSERT_TRUE(db->Close().ok());
  EXPECT_LT(DiskBytes(directory), 2U << 20);
  db = Db::Open(directory).value();
  EXPECT_EQ((**db->Get("k").value()).value, "last");
}

TEST_F(OpenTest, AfterACloseTheNextOpenReadsLittleOfTheLog) {
  Fill(Db::Open("db", options_).value().get(), 12'000, 20);
  EXPECT_EQ(env_.List("db/member/index").value().size(), 1U);
  env_.Inject({.operation = DiskOperation::kRead,
               .path_part = "0000000000000000-0000000000000000.wal"});
  const auto db = Db::Open("db", options_).value();
  EXPECT_EQ(db->GetStats().value().keys, 12'000);
  EXPECT_TRUE((**db->Get("11999").value()).value.starts_with("11999 "));
}

TEST_F(OpenTest, AnOpenThatOnlyReadsChangesNoFile) {
  const auto contents = [&] {
    std::string all = ReadFile(&env_, "db/member/snap/db", 1 << 20).value();
    const std::vector<std::string> names = env_.List("db/member/wal").value();
    for (const std::string& name : names) {
      all += ReadFile(&env_, "db/member/wal/" + name, 1 << 20).value();
    }
    return all;
  };
  for (const char* value : {"first", "second"}) {
    ASSERT_TRUE(Db::Open("db", options_).value()->Put("k", value).ok());
    const std::string before = contents();
    EXPECT_EQ((**Db::Open("db", options_).value()->Get("k").value()).value,
              value);
    EXPECT_TRUE(contents() == before);
  }
}

TEST_F(OpenTest, TheErrorForADamagedSnapFileSaysHowToRecover) {
  Fill(Db::Open("db", options_).value().get(), 500, 10'000);
  std::string path;
  const std::vector<std::string> names = env_.List("db/member/snap").value();
  for (const std::string& name : names) {
    if (name.ends_with(".snap"))
      path = std::max(path, "db/member/snap/" + name);
  }
  std::string bytes = ReadFile(&env_, path, 1 << 20).value();
  bytes[bytes.size() / 2] ^= 1;
  ASSERT_TRUE(WriteFileAtomically(&env_, path, bytes).ok());
  const Status refused = Db::Open("db", options_).status();
  EXPECT_EQ(refused.code(), Code::kDataLoss);
  EXPECT_NE(refused.message().find(path + " out of its directory"),
            std::string::npos)
      << refused;
  ASSERT_TRUE(env_.Remove(path).ok());
  EXPECT_EQ(Db::Open("db", options_).value()->GetStats().value().keys, 500);
}

// The parameter is whether the log is large enough for Close to remove it.
class CheckpointTest : public OpenTest,
                       public testing::WithParamInterface<bool> {};
INSTANTIATE_TEST_SUITE_P(Sizes, CheckpointTest, testing::Bool());

TEST_P(CheckpointTest, APowerLossAtAnyPointOfACloseLosesNothing) {
  options_.batch_interval = std::chrono::hours(1);
  options_.scrub = {};
  std::atomic<uint64_t> losses = 0;
  std::atomic<bool> closing = false;
  env_.SetObserver([&](const DiskAccess&) {
    if (!closing) return;
    const auto image = env_.AfterPowerLoss(PowerLoss::Random(losses++));
    DbOptions options = options_;
    options.env = image.get();
    // On another thread, because this one holds the locks of a store.
    std::thread([&] {
      const auto reopened = Db::Open("db", options);
      ASSERT_TRUE(reopened.ok()) << reopened.status();
      EXPECT_EQ((*reopened)->GetStats().value().keys, 30);
      // The next Close makes up for the interrupted one.
      ASSERT_TRUE((*reopened)->Close().ok());
      EXPECT_LE(LogBytes(image.get()), 4U << 20);
    }).join();
  });
  auto db = Db::Open("db", options_).value();
  for (int i = GetParam() ? 15 : 1; i > 0; --i) Fill(db.get(), 30, 10'000);
  closing = true;
  ASSERT_TRUE(db->Close().ok());
  db.reset();
  env_.SetObserver(nullptr);
  EXPECT_GT(losses, 10U);
  EXPECT_EQ(Segments(&env_, "db"), GetParam() ? 1U : 2U);
}

TEST_F(OpenTest, AnInMemoryStoreTouchesOnlyTheFileOfASnapshot) {
  std::atomic<int> accesses = 0;
  env_.SetObserver([&](const DiskAccess&) { ++accesses; });
  options_.in_memory = true;
  options_.backend = BackendKind::kLevelDb;
  options_.durability.mode = DurabilityMode::kInterval;
  for (const char* directory : {"", "db", "db"}) {
    const auto db = Db::Open(directory, options_).value();
    EXPECT_FALSE(db->Get("k").value().has_value());
    ASSERT_TRUE(db->Put("k", "v").ok());
    EXPECT_EQ((**db->Get("k").value()).value, "v");
    EXPECT_TRUE(db->Close().ok());
    EXPECT_EQ(MemoryFileBytes(), 0U);
  }
  EXPECT_EQ(accesses, 0);
  EXPECT_TRUE(Db::Open("", options_).value()->Snapshot("backup").ok());
  EXPECT_TRUE(env_.Exists("backup"));
  env_.SetObserver(nullptr);
  options_.create_if_missing = false;
  EXPECT_EQ(TryOpen(), Code::kInvalidArgument);
}

TEST_F(OpenTest, CompactionFreesTheMemoryOfAnInMemoryStore) {
  options_.in_memory = true;
  const auto db = Db::Open("", options_).value();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(db->Put("k", std::string(1 << 20, 'v')).ok());
  }
  const auto eventually = [](const auto& holds) {
    for (int i = 0; i < 3000 && !holds(); ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return holds();
  };
  ASSERT_TRUE(eventually([] { return MemoryFileBytes() > 20U << 20; }));
  ASSERT_TRUE(db->Compact(db->revision()).ok());
  EXPECT_TRUE(eventually([] { return MemoryFileBytes() < 6U << 20; }))
      << MemoryFileBytes();
}

}  // namespace
}  // namespace strata::embed
