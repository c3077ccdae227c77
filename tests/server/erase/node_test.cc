// An erasure on a simulated node: readers, crashes and disk errors.

#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/testing/fake_env.h"
#include "engine/store/pinned_reader.h"
#include "node/erasure.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"
#include "tests/correctness/plants/planted.h"
#include "tests/server/erase/search.h"

namespace strata::erase_testing {
namespace {

using std::chrono::milliseconds;

constexpr char kPassword[] = "Password-5b8d2046";
constexpr int kNodeKeys = 60;

class NodeErasureTest : public testing::Test {
 protected:
  void Open() {
    node_.options().index_file.changes = 20;
    node_.options().max_wals = 0;  // keeps all segments
    CHECK_OK(node_.Open());
  }
  void PutAll(const std::string& value) {
    for (int i = 0; i < kNodeKeys; ++i) {
      CHECK_OK(node_.Put(std::to_string(i), value + std::string(i * 5, '.')));
    }
    node_.RunFor(std::chrono::seconds(6));
  }
  void Compact() {
    CHECK_OK(
        node_.Propose(requests::Compact(node_->store()->revision().value())));
  }
  void FillAndCompact() {
    PutAll(kPassword);
    PutAll("new");
    Compact();
  }

  // DeadlineExceeded once the power is off.
  StatusOr<EraseResult> Erase(const ArchiveOptions& archive = {}) {
    const auto erasure = node_->NewErasure();
    for (; !env_.powered_off(); node_.RunFor(milliseconds(10))) {
      ASSIGN_OR_RETURN(const bool done, erasure->Poll(archive));
      if (done) return erasure->result();
    }
    return Status(Code::kDeadlineExceeded, "the power is off");
  }
  void ExpectErases() {
    const StatusOr<EraseResult> result = Erase();
    ASSERT_TRUE(result.ok()) << result.status();
    EXPECT_TRUE(result->remnants.empty());
    EXPECT_EQ(Find(), std::set<std::string>());
    for (int i = 0; i < kNodeKeys; ++i) {
      EXPECT_EQ(node_.Get(std::to_string(i)), "new" + std::string(i * 5, '.'));
    }
  }
  void ExpectReader() {
    const EraseResult result = Erase().value();
    ASSERT_EQ(result.remnants.size(), 1u);
    EXPECT_EQ(result.remnants[0].kind, Remnant::Kind::kReader);
    EXPECT_EQ(Find("data/member/wal"), std::set<std::string>());
  }
  std::set<std::string> Find(const std::string& path = "data") {
    return Search(&env_).Find(path, kPassword);
  }
  std::string Backup() {
    std::string bytes;
    CHECK_OK(
        node_->store()->Image().value()->Write([&](std::string_view piece) {
          bytes += piece;
          return Status::Ok();
        }));
    return bytes;
  }

  FakeEnv env_{{.file_bytes_max = 16 << 20}};
  node::SimNode node_{&env_};
};

// Backups, snapshots for peers and an archive's bases are all such images.
TEST_F(NodeErasureTest, AnImageHasNoFreePages) {
  Open();
  FillAndCompact();
  node_.RunFor(std::chrono::seconds(6));
  ASSERT_FALSE(Find("data/member/snap").empty());
  EXPECT_EQ(Backup().find(kPassword), std::string::npos);
  const planted::Scope bug("btree/free_pages_copied");
  EXPECT_NE(Backup().find(kPassword), std::string::npos);
}

TEST_F(NodeErasureTest, AReaderThatHoldsBackTheCompactionIsReported) {
  Open();
  PutAll(kPassword);
  auto reader = node_->store()->Pin();
  PutAll("new");
  Compact();
  ExpectReader();
  reader.reset();
  ExpectErases();
}

TEST_F(NodeErasureTest, AReaderOfOldPagesIsReportedAndKeepsThem) {
  Open();
  PutAll(kPassword);
  auto image = node_->store()->Image().value();
  PutAll("new");
  Compact();
  ExpectReader();
  CHECK_OK(image->Write([](std::string_view) { return Status::Ok(); }));
  image.reset();
  ExpectErases();
}

TEST_F(NodeErasureTest, TheArchiveIsReportedWithItsExpiry) {
  Open();
  ArchiveOptions archive = {.url = "file:///archive"};
  const Remnant week = Erase(archive).value().remnants.at(0);
  EXPECT_EQ(week.kind, Remnant::Kind::kArchive);
  archive.retention += std::chrono::hours(1);
  EXPECT_NEAR(Erase(archive).value().remnants.at(0).until - week.until, 3600,
              10);
  archive.retention = {};
  EXPECT_EQ(Erase(archive).value().remnants.at(0).until, 0);
}

TEST_F(NodeErasureTest, FilesThatCannotBeWrittenAreErrors) {
  Open();
  FillAndCompact();
  node_.RunFor(std::chrono::seconds(1));
  for (const char* directory : {"member/index", "member/wal"}) {
    env_.Inject({.operation = DiskOperation::kCreate,
                 .path_part = directory,
                 .count = UINT64_MAX,
                 .status = ErrnoError("injected", ENOSPC)});
    env_.Inject({.operation = DiskOperation::kRename,
                 .path_part = directory,
                 .count = UINT64_MAX,
                 .status = ErrnoError("injected", ENOSPC)});
    EXPECT_FALSE(Erase().ok()) << directory;
    EXPECT_TRUE(node_.Put("other", "v").ok()) << directory;
    env_.ClearFaults();
  }
  ExpectErases();
}

TEST_F(NodeErasureTest, AnIoErrorWhileTheLogIsReplacedIsReturnedPromptly) {
  const DiskFault faults[] = {{DiskOperation::kSync, "member/snap/db"},
                              {DiskOperation::kWrite, ".snap"},
                              {DiskOperation::kSync, "member/wal"},
                              {DiskOperation::kRemove, ".wal"}};
  for (DiskFault fault : faults) {
    SCOPED_TRACE(fault.path_part);
    fault.count = UINT64_MAX;
    Open();
    FillAndCompact();
    const auto erasure = node_->NewErasure();
    // The poll that begins the step kLog only queues that step's first write,
    // which has not run yet when this loop ends.
    while (erasure->progress().step != EraseStep::kLog) {
      node_.RunFor(milliseconds(10));
      ASSERT_FALSE(erasure->Poll({}).value());
    }
    env_.Inject(fault);
    Status status;
    for (int i = 0; i < 50 && status.ok(); ++i) {
      node_.RunFor(milliseconds(10));
      status = erasure->Poll({}).status();
    }
    EXPECT_NE(status.message().find("injected"), std::string::npos) << status;
    env_.ClearFaults();
    // An earlier failure does not count against the next erasure.
    if (node_.fatal().ok()) ExpectErases();
    node_.Kill();
    env_.Crash(PowerLoss::Nothing());
  }
}

TEST_F(NodeErasureTest, NoResultAdvisesDeletingWhatTheMemberNeeds) {
  node_.options().wal_dir = "/data/member/logs/wal";  // "data" is relative
  Open();
  const auto write = [this](const std::string& path) {
    CHECK_OK(env_.MakeDirs(DirName(path)));
    CHECK_OK(WriteFileAtomically(&env_, path, "x"));
  };
  write("data/standby/state");
  CHECK_OK(env_.MakeDirs("data/standby/restored"));
  CHECK_OK(env_.MakeDirs("data/member/set-aside/1"));
  FillAndCompact();
  ExpectErases();

  write("data/member/snap/00000000ffffffff.snap.db");
  write("data/standby/member/snap/db");
  const EraseResult result = Erase().value();
  ASSERT_EQ(result.remnants.size(), 2u);
  EXPECT_EQ(result.remnants[0].description.find("delete"), std::string::npos);
  EXPECT_TRUE(
      result.remnants[1].description.starts_with("data/standby/member "));
}

class ErasureCrashTest : public NodeErasureTest,
                         public testing::WithParamInterface<Compression> {};

INSTANTIATE_TEST_SUITE_P(Formats, ErasureCrashTest,
                         testing::Values(Compression::kNone,
                                         Compression::kZstd));

TEST_P(ErasureCrashTest, APowerLossAtAnyPointLosesNothing) {
  node_.options().compression = GetParam();
  Open();
  for (uint64_t operations = 1;; operations += 3) {
    FillAndCompact();
    env_.PowerOffAt(operations);
    const bool finished = Erase().ok();
    node_.Kill();
    env_.Crash(PowerLoss::Random(operations));
    Open();
    ExpectErases();
    if (HasFailure()) break;
    if (!finished) continue;
    EXPECT_GT(operations, 20u);
    break;
  }
}

}  // namespace
}  // namespace strata::erase_testing
