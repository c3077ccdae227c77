#include "extras/archive/store/file_store.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "extras/archive/store/open.h"
#include "extras/archive/store/testing/contract.h"

namespace strata::archive {
namespace {

using Names = std::vector<std::string>;

// All stores get the same seed, so their temporary names collide.
StoreOpener NewDirectory() {
  static int count = 0;
  const std::string root =
      JoinPath(testing::TempDir(), "archive" + std::to_string(++count));
  CHECK(Env::Posix()->RemoveAll(root).ok());
  CHECK(Env::Posix()->MakeDirs(root).ok());
  return [root, clock = std::shared_ptr(NewThreadedLoop("clock"))] {
    const StoreDeps deps = {.env = Env::Posix(), .clock = clock.get()};
    return OpenObjectStore("file://" + root, {}, deps).value();
  };
}

INSTANTIATE_TEST_SUITE_P(File, StoreContract, testing::Values(NewDirectory));

class FileStoreTest : public testing::Test {
 protected:
  FileStoreTest() { CHECK(env_.MakeDirs("/mnt/a").ok()); }

  std::unique_ptr<ObjectStore> Open(Env* env) {
    return NewFileStore(env, "/mnt/a", clock_.get(), 1);
  }

  FakeEnv env_;
  const std::unique_ptr<Loop> clock_ = NewThreadedLoop("clock");
  const std::unique_ptr<ObjectStore> store_ = Open(&env_);
};

TEST_F(FileStoreTest, APowerLossLeavesAllOrNothingAndKeepsWhatWasAcknowledged) {
  const std::string bytes(2000, 'x');
  for (uint64_t point = 1;; ++point) {
    FakeEnv env;
    ASSERT_EQ(env.MakeDirs("/mnt/a"), Status::Ok());
    env.PowerOffAt(point);
    const bool acknowledged = Open(&env)->Put("t/u/v", bytes).ok();
    for (uint64_t seed = 0; seed < 20; ++seed) {
      const auto after = env.AfterPowerLoss(PowerLoss::Random(seed));
      const auto store = Open(after.get());
      if (!acknowledged && ListNames(store.get()).empty()) continue;
      ASSERT_EQ(ListNames(store.get()), Names{"t/u/v"}) << point;
      ASSERT_EQ(store->Get("t/u/v").value(), bytes) << point;
    }
    if (!env.powered_off()) break;
  }
}

TEST_F(FileStoreTest, AMissingRootIsAnErrorAndIsNotCreated) {
  ASSERT_EQ(env_.Remove("/mnt/a"), Status::Ok());
  EXPECT_EQ(store_->Put("x", "").ToString(),
            "FailedPrecondition: cannot write file:///mnt/a/x: the directory "
            "/mnt/a does not exist; mount its file system, or create it for a "
            "new archive");
  EXPECT_EQ(store_->Get("x").status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(store_->List("", "", 1).status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(store_->Delete("x").code(), Code::kFailedPrecondition);
  EXPECT_FALSE(env_.Exists("/mnt/a"));
}

TEST_F(FileStoreTest, AnEmptyMountPointDoesNotBecomeANewArchive) {
  ASSERT_EQ(store_->Put("x", "1"), Status::Ok());
  const auto reader = Open(&env_);
  ASSERT_EQ(ListNames(reader.get()), Names{"x"});
  ASSERT_EQ(env_.Rename("/mnt/a", "/mnt/away"), Status::Ok());
  ASSERT_EQ(env_.MakeDirs("/mnt/a"), Status::Ok());
  EXPECT_EQ(store_->Put("y", "").code(), Code::kUnavailable);
  EXPECT_EQ(reader->Get("x").status().code(), Code::kUnavailable);
  EXPECT_EQ(reader->List("", "", 1).status().code(), Code::kUnavailable);
  ASSERT_EQ(env_.Remove("/mnt/a"), Status::Ok());  // it is still empty
  ASSERT_EQ(env_.Rename("/mnt/away", "/mnt/a"), Status::Ok());
  EXPECT_EQ(store_->Put("y", ""), Status::Ok());
  EXPECT_EQ(ListNames(reader.get()), (Names{"x", "y"}));
}

TEST_F(FileStoreTest, RemovesOldTemporaryFilesAndListsOnlyObjects) {
  const std::string recent =
      std::to_string(clock_->WallNow() / 1'000'000'000) + "-ab";
  ASSERT_EQ(env_.MakeDirs("/mnt/a/.incomplete"), Status::Ok());
  ASSERT_EQ(env_.MakeDirs("/mnt/a/lost+found"), Status::Ok());
  for (const std::string& name :
       Names{".incomplete/1000-ab", ".incomplete/" + recent, "lost+found/1"}) {
    ASSERT_EQ(WriteFileAtomically(&env_, "/mnt/a/" + name, ""), Status::Ok());
  }
  ASSERT_EQ(store_->Put("x", ""), Status::Ok());
  env_.Inject({.operation = DiskOperation::kWrite,
               .status = ErrnoError("write", ENOSPC)});
  EXPECT_EQ(store_->Put("y", "1").code(), Code::kResourceExhausted);
  EXPECT_EQ(env_.List("/mnt/a/.incomplete").value(), Names{recent});
  EXPECT_EQ(ListNames(store_.get()), Names{"x"});
}

TEST_F(FileStoreTest, DeleteRemovesEmptyFolders) {
  ASSERT_EQ(store_->Put("t/u/v", ""), Status::Ok());
  ASSERT_EQ(store_->Put("t/w", ""), Status::Ok());
  ASSERT_EQ(store_->Delete("t/u/v"), Status::Ok());
  EXPECT_EQ(env_.List("/mnt/a/t").value(), Names{"w"});
}

TEST_F(FileStoreTest, ListReadsOnlyTheFoldersThatItNeeds) {
  Names read;
  env_.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kRead) read.push_back(access.path);
  });
  for (int i = 10; i < 40; ++i) {
    ASSERT_EQ(store_->Put("t/" + std::to_string(i) + "/x", ""), Status::Ok());
  }
  read.clear();
  EXPECT_EQ(ListNames(store_.get(), "t/", "t/20/x", 1), Names{"t/21/x"});
  EXPECT_EQ(read, (Names{"/mnt/a/t/", "/mnt/a/t/20/", "/mnt/a/t/21/"}));
}

TEST_F(FileStoreTest, AnUnreadableFolderIsAnErrorRatherThanEmpty) {
  ASSERT_EQ(store_->Put("t/x", ""), Status::Ok());
  env_.Inject({.operation = DiskOperation::kRead, .path_part = "/t/"});
  EXPECT_EQ(store_->List("", "", 1).status().code(), Code::kUnavailable);
}

// A server's archive, in a directory in which any user may write.
class FileStoreOfTwoUsers : public testing::Test {
 protected:
  static constexpr uid_t kServer = 65534;

  void SetUp() override {
    if (geteuid() != 0 || seteuid(kServer) != 0) GTEST_SKIP() << "needs root";
    Become(0);
    // Not in the test's own directory, which another user may not reach.
    root_ = "/tmp/strata-owners-XXXXXX";
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
    ASSERT_EQ(chmod(root_.c_str(), 0777), 0);
    ASSERT_EQ(OpenAs(kServer)->Put("t/a", "1"), Status::Ok());
  }
  void TearDown() override {
    if (root_.empty()) return;
    Become(0);
    EXPECT_EQ(env_->RemoveAll(root_), Status::Ok());
  }

  static void Become(uid_t user) {
    CHECK(seteuid(0) == 0 && seteuid(user) == 0);
  }
  std::unique_ptr<ObjectStore> OpenAs(uid_t user) {
    Become(user);
    return NewFileStore(env_, root_, clock_.get(), user);
  }

  Env* const env_ = Env::Posix();
  const std::unique_ptr<Loop> clock_ = NewThreadedLoop("clock");
  std::string root_;
};

TEST_F(FileStoreOfTwoUsers, WhatRootWritesBelongsToTheServer) {
  ASSERT_EQ(OpenAs(0)->Put("v", "2"), Status::Ok());
  ASSERT_EQ(env_->Remove(root_ + "/.incomplete"), Status::Ok());
  ASSERT_EQ(OpenAs(0)->Put("u/w/x", "3"), Status::Ok());
  const auto server = OpenAs(kServer);
  EXPECT_EQ(server->Get("v").status(), Status::Ok());
  EXPECT_EQ(server->Get("u/w/x").status(), Status::Ok());
  EXPECT_EQ(server->Put("u/w/y", ""), Status::Ok());
  EXPECT_EQ(env_->List(root_).value(), (Names{".incomplete", "t", "u", "v"}));
}

TEST_F(FileStoreOfTwoUsers, AnotherUsersFilesDoNotStopTheServer) {
  ASSERT_EQ(env_->Remove(root_ + "/.incomplete"), Status::Ok());
  ASSERT_EQ(OpenAs(kServer - 1)->Put("v", "2"), Status::Ok());
  const auto server = OpenAs(kServer);
  EXPECT_EQ(server->Put("t/b", ""), Status::Ok());
  EXPECT_EQ(ListNames(server.get()), (Names{"t/a", "t/b", "v"}));
  EXPECT_EQ(server->Get("v").status().code(), Code::kPermissionDenied);
  // An unreadable folder must not pass for a file.
  EXPECT_EQ(OpenAs(kServer - 1)->List("", "", 9).status().code(),
            Code::kPermissionDenied);
}

}  // namespace
}  // namespace strata::archive
