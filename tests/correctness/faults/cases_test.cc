// Faults that the sweep has found.

#include <gtest/gtest.h>

#include <string>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "base/testing/file_faults.h"
#include "tests/correctness/faults/program.h"

namespace strata::faults {
namespace {

constexpr char kIdentity[] = "data/raft-member";
constexpr char kDatabase[] = "data/member/snap/db";

class FileFaultTest : public testing::Test {
 protected:
  // Returns the files as they were right after the open.
  DirectoryImage Live(const DirectoryKind& kind, int writes) {
    const auto program = kind.open(&env_).value();
    const DirectoryImage opened = Image();
    for (int i = 0; i < writes; ++i) CHECK_OK(program->Write(&workload_));
    CHECK_OK(program->Close());
    return opened;
  }

  DirectoryImage Image() {
    const auto frozen = env_.AfterPowerLoss(PowerLoss::Everything());
    return TakeImage(frozen.get(), kDirectory).value();
  }
  void Revert(const std::string& path, const DirectoryImage& older) {
    CHECK_OK(RestoreImage(&env_, {{path, older.at(path)}}));
  }
  std::vector<std::string> Segments() {
    std::vector<std::string> paths;
    for (const auto& [path, file] : Image()) {
      if (path.ends_with(".wal")) paths.push_back(path);
    }
    return paths;
  }

  Status Try(const OpenProgram& open) {
    ASSIGN_OR_RETURN(const auto program, open(&env_));
    return program->Close();
  }
  void ExpectRefused(const OpenProgram& open, const std::string& path) {
    const DirectoryImage before = Image();
    const Status status = Try(open);
    EXPECT_EQ(status.code(), Code::kDataLoss) << status;
    EXPECT_TRUE(status.ToString().contains(path)) << status;
    EXPECT_TRUE(Image() == before);
  }

  FakeEnv env_{{.file_bytes_max = 64 << 20}};
  Workload workload_{1};
  const DirectoryKind group_ = GroupKind();
  const DirectoryKind server_ = ServerKind();
};

TEST_F(FileFaultTest, AnOldIdentityDoesNotEraseAGroupsLog) {
  const DirectoryImage unfounded = Live(group_, 3);
  const DirectoryImage founded = Image();
  Revert(kIdentity, unfounded);
  ExpectRefused(group_.open, kIdentity);
  Revert(kIdentity, founded);
  EXPECT_EQ(Try(group_.open), Status::Ok());
}

TEST_F(FileFaultTest, AMissingIdentityIsDamage) {
  Live(group_, 3);
  CHECK_OK(env_.Remove(kIdentity));
  ExpectRefused(group_.open, kIdentity);
}

// The second start removes and recreates the log of the first.
TEST_F(FileFaultTest, AMemberWithoutAGroupStartsAfterAnyPowerLoss) {
  Live(group_, 0);
  for (uint64_t point = 1;; ++point) {
    const auto env = env_.AfterPowerLoss(PowerLoss::Everything());
    env->PowerOffAt(point);
    if (auto program = group_.open(env.get()); program.ok()) {
      (*program)->Close().IgnoreError();
    }
    if (!env->powered_off()) break;
    for (const PowerLoss& loss :
         PowerLoss::Sample(env->UnsyncedThings(), /*masked=*/3, /*random=*/2)) {
      const auto after = env->AfterPowerLoss(loss);
      const auto program = group_.open(after.get());
      ASSERT_TRUE(program.ok()) << point << ": " << program.status();
      CHECK_OK((*program)->Close());
    }
  }
}

TEST_F(FileFaultTest, AReaderReportsALostDatabaseAsDamage) {
  Live(server_, 3);
  CHECK_OK(env_.Remove(kDatabase));
  ExpectRefused(server_.open_read_only, kDatabase);
}

TEST_F(FileFaultTest, AReaderFindsNoStoreWhileOneIsCreated) {
  env_.Inject({.operation = DiskOperation::kCreate, .path_part = kDatabase});
  ASSERT_FALSE(Try(server_.open).ok());
  ASSERT_FALSE(Segments().empty());
  EXPECT_EQ(Try(server_.open_read_only).code(), Code::kNotFound);
}

TEST_F(FileFaultTest, AReaderReportsALostLogAsDamage) {
  Live(server_, 3);
  for (const std::string& path : Segments()) CHECK_OK(env_.Remove(path));
  ExpectRefused(server_.open_read_only, "data/member/wal");
}

TEST_F(FileFaultTest, AReaderNamesAnOutdatedDatabase) {
  Revert(kDatabase, Live(server_, 400));
  ExpectRefused(server_.open_read_only, kDatabase);
}

TEST_F(FileFaultTest, AServerReportsALostFirstSegmentAsDamage) {
  workload_.set_padding(10 << 10);
  Live(server_, 30);
  CHECK_OK(env_.Remove(Segments().front()));
  ExpectRefused(server_.open, "data/member/wal");
}

// The segment is valid in itself, and only the next one's checksum is off.
TEST_F(FileFaultTest, ASegmentThatHasLostItsEndIsNamed) {
  const DirectoryKind log = ProgramLogKind();
  const DirectoryImage empty = Live(log, 100);
  const std::string first = Segments().front();
  Revert(first, empty);
  ExpectRefused(log.open, first.substr(log.log.size() + 1));
}

// The damage hides the newest snapshot's record, and the segment of the
// snapshot before it has been removed.
TEST_F(FileFaultTest, AWriterNamesTheDamagedLastSegment) {
  const DirectoryKind store = EmbeddedKinds().front();
  workload_.set_padding(100 << 10);
  Live(store, 70);
  const std::string last = Segments().back();
  env_.FlipBit(last, 20, 0);
  ExpectRefused(store.open, last);
}

}  // namespace
}  // namespace strata::faults
