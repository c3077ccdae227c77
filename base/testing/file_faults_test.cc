#include "base/testing/file_faults.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"

namespace strata {
namespace {

class FileFaultsTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(env_.MakeDirs("data/wal").ok());
    Write("data/empty", "");
    Write("data/wal/log", "old");
    older_.push_back(Image());
    Write("data/wal/log", std::string(2000, 'x') + std::string(200000, '\0'));
  }
  void Write(const std::string& path, const std::string& content) {
    ASSERT_TRUE(WriteFileAtomically(&env_, path, content).ok());
  }
  DirectoryImage Image() { return TakeImage(&env_, "data").value(); }

  FakeEnv env_;
  std::vector<DirectoryImage> older_;
  Random random_{1};
};

TEST_F(FileFaultsTest, AFaultChangesOneFileDurablyAndCanBeUndone) {
  const DirectoryImage healthy = Image();
  std::set<FileFaultKind> kinds;
  for (int i = 0; i < 100; ++i) {
    const FileFault fault =
        InjectFileFault(&env_, "data", older_, &random_).value();
    SCOPED_TRACE(fault.description);
    kinds.insert(fault.kind);
    env_.Crash(PowerLoss::Nothing());
    DirectoryImage expected = healthy;
    expected.erase(fault.path);
    if (fault.after.has_value()) expected[fault.path] = *fault.after;
    EXPECT_TRUE(Image() == expected);
    EXPECT_FALSE(Image() == healthy);
    ASSERT_TRUE(UndoFileFault(&env_, fault).ok());
    ASSERT_TRUE(Image() == healthy);
  }
  EXPECT_EQ(kinds.size(), std::size(kFileFaultKinds));
}

TEST_F(FileFaultsTest, OffsetsFavorTheUsedPart) {
  const DirectoryImage now = Image();
  int inside = 0;
  for (int i = 0; i < 100; ++i) {
    const auto fault = ChooseFileFault(now, {}, "data/wal/log",
                                       FileFaultKind::kFlippedBit, &random_);
    inside += fault.value().after.value().used.size() <= 2000;
  }
  EXPECT_GT(inside, 80);
}

TEST_F(FileFaultsTest, AnEmptyFileCanOnlyBeDeleted) {
  for (const FileFaultKind kind : kFileFaultKinds) {
    EXPECT_EQ(ChooseFileFault(Image(), older_, "data/empty", kind, &random_)
                  .has_value(),
              kind == FileFaultKind::kDeletion);
  }
}

TEST_F(FileFaultsTest, MisleadingValuesHaveZerosAndCopies) {
  int zeros = 0;
  int copies = 0;
  for (int i = 0; i < 100; ++i) {
    const std::string value = MisleadingValue("another log", 1500, &random_);
    EXPECT_LE(value.size(), 1500u);
    zeros += value.contains(std::string(1024, '\0'));
    copies += value.contains("another log");
  }
  EXPECT_GT(zeros, 10);
  EXPECT_GT(copies, 10);
}

}  // namespace
}  // namespace strata
