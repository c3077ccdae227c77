// A store whose files are deleted, replaced or shared with a copy.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <string>

#include "base/env.h"
#include "strata/db.h"
#include "tests/harness/eventually.h"

namespace strata::embed {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

struct Kind {
  const char* name;
  BackendKind backend = BackendKind::kBtree;
  DurabilityMode durability = DurabilityMode::kEachWrite;
  bool shared = false;
};

class LostFilesTest : public testing::TestWithParam<Kind> {
 protected:
  LostFilesTest() {
    const auto* info = testing::UnitTest::GetInstance()->current_test_info();
    root_ = JoinPath(std::getenv("TEST_TMPDIR"), info->name());
    options_.backend = GetParam().backend;
    options_.durability.mode = GetParam().durability;
    options_.shared = GetParam().shared;
    db_ = Db::Open(root_ / "store", options_).value();
    CHECK_OK(db_->Put("key", "original"));
  }

  void Copy(fs::copy_options how = fs::copy_options::none) {
    fs::copy(root_ / "store", root_ / "copy",
             fs::copy_options::recursive | how);
  }
  std::map<fs::path, std::string> Files() const {
    std::map<fs::path, std::string> files;
    for (const auto& file : fs::recursive_directory_iterator(root_ / "store")) {
      if (!file.is_regular_file()) continue;
      files[file] = ReadFile(Env::Posix(), file.path(), 1 << 30).value();
    }
    return files;
  }
  void ExpectWritesToFail(const std::string& text) {
    Status status;
    ASSERT_TRUE(Eventually([&] {
      status = db_->Put("key", "lost").status();
      return !status.ok();
    }));
    EXPECT_THAT(status.message(), HasSubstr(text));
    EXPECT_FALSE(db_->Close().ok());
  }

  fs::path root_;
  DbOptions options_;
  std::unique_ptr<Db> db_;
};

TEST_P(LostFilesTest, ADeletedDirectoryIsAFailedDisk) {
  fs::remove_all(root_ / "store");
  ExpectWritesToFail("/store/member/");
}

TEST_P(LostFilesTest, SoIsALogThatIsReplacedByACopy) {
  Copy();
  fs::rename(root_ / "store/member/wal", root_ / "old");
  fs::rename(root_ / "copy/member/wal", root_ / "store/member/wal");
  ExpectWritesToFail("was replaced");
}

TEST_P(LostFilesTest, SoIsADeletedDatabase) {
  fs::remove_all(root_ / "store/member/snap");
  ExpectWritesToFail("/store/member/snap/");
}

TEST_P(LostFilesTest, ARenamedDirectoryKeepsWorking) {
  fs::rename(root_ / "store", root_ / "moved");
  CHECK_OK(db_->Put("key", "later"));
  EXPECT_EQ(db_->Close(), Status::Ok());
}

TEST_P(LostFilesTest, AWriteToALinkedCopyLeavesTheOriginal) {
  CHECK_OK(db_->Close());
  Copy(fs::copy_options::create_hard_links);
  const auto before = Files();
  const auto copy = Db::Open(root_ / "copy", options_).value();
  CHECK_OK(copy->Put("key", "changed"));
  CHECK_OK(copy->Compact(copy->revision()));
  CHECK_OK(copy->Shrink());
  CHECK_OK(copy->Close());
  EXPECT_TRUE(Files() == before);
}

TEST_P(LostFilesTest, ALinkedCopyOfAnOpenStoreIsRefused) {
  CHECK_OK(db_->Shrink());  // no file comes or goes during the copy
  Copy(fs::copy_options::create_hard_links);
  for (const char* name : {"copy", "store"}) {
    const Status status = Db::Open(root_ / name, options_).status();
    EXPECT_EQ(status.reason(), Reason::kLockHeld) << status;
    EXPECT_THAT(status.message(), HasSubstr("hard links"));
  }
  CHECK_OK(db_->Put("key", "later"));
  EXPECT_EQ(db_->Close(), Status::Ok());
}

INSTANTIATE_TEST_SUITE_P(
    Kinds, LostFilesTest,
    testing::Values(Kind{.name = "Btree"},
                    Kind{.name = "LevelDb", .backend = BackendKind::kLevelDb},
                    Kind{.name = "Unsynced",
                         .durability = DurabilityMode::kNone},
                    Kind{.name = "Shared", .shared = true}),
    [](const auto& info) { return info.param.name; });

}  // namespace
}  // namespace strata::embed
