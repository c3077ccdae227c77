#include "base/posix/file_watch.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "base/testing/sim_loop.h"

namespace strata {
namespace {

class FileWatchTest : public testing::Test {
 protected:
  FileWatchTest() { watch_->Add(path_); }

  Env* const env_ = Env::Posix();
  const std::string path_ = JoinPath(std::getenv("TEST_TMPDIR"), "watched");
  const std::unique_ptr<File> file_ =
      env_->Open(path_, OpenMode::kCreate).value();
  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("clock");
  const std::shared_ptr<FileWatch> watch_ =
      std::make_shared<FileWatch>(env_, loop_.get());
};

TEST_F(FileWatchTest, AWriterLearnsOfALossWithinASecondAndKeepsIt) {
  ASSERT_EQ(watch_->CheckIfDue(), Status::Ok());
  ASSERT_EQ(env_->Rename(path_, path_ + ".away"), Status::Ok());
  world_.RunFor(std::chrono::milliseconds(500));
  EXPECT_EQ(watch_->CheckIfDue().code(), Code::kDataLoss);
  ASSERT_EQ(env_->Rename(path_ + ".away", path_), Status::Ok());
  EXPECT_EQ(watch_->CheckIfDue().code(), Code::kDataLoss);
}

TEST_F(FileWatchTest, APollReportsAReplacementOnceWithinASecond) {
  int losses = 0;
  watch_->StartPolling([&](const Status&) { ++losses; });
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(losses, 0);
  ASSERT_EQ(WriteFileAtomically(env_, path_, "another"), Status::Ok());
  world_.RunFor(std::chrono::milliseconds(500));
  EXPECT_EQ(losses, 1);
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(losses, 1);
}

TEST_F(FileWatchTest, ALinkedFileIsNotCopiedToBeReclaimed) {
  EXPECT_NE(OpenToReclaim(env_, path_), nullptr);
  const std::string link = path_ + ".link";
  std::filesystem::create_hard_link(path_, link);
  EXPECT_EQ(OpenToReclaim(env_, link), nullptr);
  EXPECT_TRUE(StillNames(env_, link, *file_));
  CHECK_OK(env_->Open(link, OpenMode::kReadWrite));
  EXPECT_FALSE(StillNames(env_, link, *file_));
  EXPECT_EQ(watch_->Check(), Status::Ok());
}

TEST_F(FileWatchTest, AFileThatIsNoLongerWatchedMayGo) {
  watch_->Remove(path_);
  ASSERT_EQ(env_->Remove(path_), Status::Ok());
  EXPECT_EQ(watch_->Check(), Status::Ok());
}

}  // namespace
}  // namespace strata
