#include "base/loop/reclaimer.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <utility>

#include "base/testing/sim_loop.h"

namespace strata {
namespace {

constexpr uint64_t kBytes = 10 * Reclaimer::kPieceBytes;

// Uses the real disk, because only the kernel knows about a file's other users.
class ReclaimerTest : public ::testing::Test {
 protected:
  ReclaimerTest() { CHECK_OK(file_->Resize(kBytes)); }

  void RemoveAndRun(int milliseconds) {
    CHECK_OK(env_->Remove(path_));
    reclaimer_.Add(std::move(file_));
    world_.RunFor(std::chrono::milliseconds(milliseconds));
  }

  Env* const env_ = Env::Posix();
  const std::string path_ = JoinPath(::testing::TempDir(), "reclaimed");
  std::unique_ptr<File> file_ = *env_->Open(path_, OpenMode::kCreateNew);
  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("background");
  Reclaimer reclaimer_{loop_.get()};
};

TEST_F(ReclaimerTest, AFileGoesInPieces) {
  const File* const file = file_.get();
  RemoveAndRun(50);
  EXPECT_EQ(*file->Size(), kBytes - 3 * Reclaimer::kPieceBytes);
}

TEST_F(ReclaimerTest, AHardLinkKeepsAllOfIt) {
  const std::string backup = path_ + ".backup";
  ASSERT_EQ(link(path_.c_str(), backup.c_str()), 0);
  RemoveAndRun(1000);
  EXPECT_EQ(*(*env_->Open(backup, OpenMode::kReadOnly))->Size(), kBytes);
  CHECK_OK(env_->Remove(backup));
}

TEST_F(ReclaimerTest, AReaderKeepsAllOfIt) {
  const auto reader = *env_->Open(path_, OpenMode::kReadOnly);
  RemoveAndRun(1000);
  EXPECT_EQ(*reader->Size(), kBytes);
}

TEST_F(ReclaimerTest, AMappingKeepsAllOfIt) {
  CHECK_OK(file_->WriteAt(kBytes - 1, "x"));
  const auto mapping =
      *(*env_->Open(path_, OpenMode::kReadOnly))->Map(kBytes, {});
  RemoveAndRun(1000);
  EXPECT_EQ(mapping->data()[kBytes - 1], 'x');
}

}  // namespace
}  // namespace strata
