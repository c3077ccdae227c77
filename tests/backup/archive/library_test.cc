// DbOptions::archive, in Db::Open and in Member::Start.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "engine/key_value.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/scratch_store.h"
#include "extras/archive/store/testing/memory_store.h"
#include "extras/archive/writer/s3_driver.h"
#include "strata/bulk_loader.h"
#include "strata/db.h"
#include "strata/member.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr Duration kPatience = 60s;

class LibraryTest : public testing::Test {
 protected:
  LibraryTest() {
    CHECK_OK(env_.MakeDirs("/archive"));
    CHECK_OK(env_.SyncDir("/"));
  }

  std::unique_ptr<Db> Open() { return Db::Open("data", options_).value(); }

  // The keys of each timeline's latest state: "a b | a c ".
  std::string Restored() {
    const auto clock = NewThreadedLoop("clock");
    const auto opened = OpenArchive(
        options_.archive, {.env = options_.env, .clock = clock.get()});
    CHECK_OK(opened);
    return RestoredFrom(opened->archive);
  }
  static std::string RestoredFrom(const Archive& archive) {
    const StatusOr<Catalog> catalog = ReadCatalog(archive);
    CHECK_OK(catalog);
    std::string text;
    for (const TimelineInfo& timeline : catalog->timelines) {
      const auto plan = PlanRestore(archive, *catalog,
                                    {.timeline = TimelineText(timeline.id())});
      CHECK_OK(plan);
      const auto scratch = ScratchStore::Open(
          archive, *plan, testing::TempDir(), {.env = Env::Posix()});
      CHECK_OK(scratch);
      const auto range = (*scratch)->store().Range({.range = {"a", "z"}});
      CHECK_OK(range);
      if (!text.empty()) text += "| ";
      for (const auto& kv : range->kvs) {
        text += std::string(engine::DecodeKeyValue(kv)->key) + " ";
      }
    }
    return text;
  }

  // Replaces the archive by a bucket whose calls a test can delay.
  MemoryBucket* UseBucket() {
    static MemoryBucket* bucket = nullptr;
    static constexpr S3Driver kDriver = {
        [](std::string_view, const S3Options&,
           const StoreDeps&) -> StatusOr<std::unique_ptr<ObjectStore>> {
          return bucket->NewStore();
        }};
    options_.archive.url = "s3://bucket/prefix";
    options_.archive.s3.driver = &kDriver;
    return bucket = &bucket_;
  }

  FakeEnv env_;
  MemoryBucket bucket_;
  DbOptions options_ = {.btree = {.initial_mmap_bytes = 1 << 20},
                        .env = &env_,
                        .on_fatal = [](const Status&) {},
                        .archive = {.url = "file:///archive", .interval = 1h}};
};

TEST_F(LibraryTest, CloseUploadsEverythingAndAReopenContinues) {
  for (const char* key : {"a", "b", "c"}) {
    const auto db = Open();
    // Large enough for Close to trim the log.
    CHECK_OK(db->Put(key, std::string(400'000, 'v')));
    CHECK_OK(db->Close());
    EXPECT_EQ(db->GetArchiveStatus().status().code(), Code::kUnavailable);
  }
  EXPECT_EQ(Restored(), "a b c ");
}

// Without the archive, only the first load may go past the log.
TEST_F(LibraryTest, HasSortedLoadsFromBeforeItAndDuringIt) {
  const ArchiveOptions archive = options_.archive;
  for (const std::string last : {"a", "b", "c", "d"}) {
    options_.archive = last == "a" || last == "c" ? ArchiveOptions() : archive;
    const auto db = Open();
    if (!options_.archive.url.empty())
      CHECK_OK(db->WaitArchived(db->revision(), kPatience));
    BulkLoader loader(db.get());
    for (int i = 10'000; i < 17'000; ++i)
      CHECK_OK(loader.Put(std::to_string(i), ""));
    CHECK_OK(loader.Put(last, ""));
    CHECK_OK(loader.Finish());
    CHECK_OK(db->Close());
  }
  EXPECT_TRUE(Restored().ends_with("a b c d ")) << Restored();
}

TEST_F(LibraryTest, WaitArchivedDoesNotWaitForTheInterval) {
  const auto db = Open();
  CHECK_OK(db->WaitArchived(Revision(), kPatience));
  const Revision revision = db->Put("a", "1")->revision;
  EXPECT_GT(db->GetArchiveStatus()->backlog_bytes, 0U);
  CHECK_OK(db->WaitArchived(revision, kPatience));
  const ArchiveStatus status = *db->GetArchiveStatus();
  EXPECT_EQ(status.revision, revision);
  EXPECT_EQ(status.lag, 0s);
  EXPECT_EQ(status.backlog_bytes, 0U);
  EXPECT_EQ(Restored(), "a ");
  EXPECT_EQ(db->WaitArchived(revision + 1, 10ms).code(),
            Code::kDeadlineExceeded);
  EXPECT_EQ(db->WaitArchived(Revision(-1), 0s).code(), Code::kInvalidArgument);
}

TEST_F(LibraryTest, AMemberArchivesEncrypted) {
  CHECK_OK(WriteFileAtomically(&env_, "keys", std::string(64, 'a') + "\n"));
  options_.archive.key_file = "keys";
  const auto member = Member::Start("data", {.db = options_});
  CHECK_OK(member);
  CHECK_OK((*member)->Put("a", "1"));
  CHECK_OK((*member)->WaitArchived(Revision(), kPatience));
  EXPECT_EQ((*member)->GetArchiveStatus()->revision, Revision(2));
  CHECK_OK((*member)->Put("b", "1"));
  CHECK_OK((*member)->Close());
  EXPECT_EQ(Restored(), "a b ");
}

TEST_F(LibraryTest, APowerLossThatTakesArchivedWritesBeginsATimeline) {
  options_.durability.mode = DurabilityMode::kNone;
  options_.batch_interval = 1h;
  std::unique_ptr<FakeEnv> after;
  {
    const auto db = Open();
    CHECK_OK(db->WaitArchived(Revision(), kPatience));
    CHECK_OK(db->Put("a", "1"));
    CHECK_OK(db->WaitArchived(Revision(), kPatience));
    after = env_.AfterPowerLoss(PowerLoss::Nothing());
  }
  options_.env = after.get();
  const auto db = Open();
  ASSERT_EQ(db->revision(), Revision(1));
  CHECK_OK(db->Put("b", "1"));
  CHECK_OK(db->Close());
  EXPECT_EQ(Restored(), "a | b ");
}

class ScriptAfterCrashTest : public LibraryTest {
 protected:
  ScriptAfterCrashTest() { UseBucket(); }

  // Leaves the directory as a crash after the put of "a" would, so its record
  // of how far the archive has come is outdated. If `continues` is set, that
  // directory is a copy, and the original store goes on to archive "b" too.
  void Crash(bool continues) {
    const auto db = Open();
    CHECK_OK(db->WaitArchived(Revision(), kPatience));
    CHECK_OK(db->Put("a", "1"));
    CHECK_OK(db->WaitArchived(Revision(), kPatience));
    after_ = env_.AfterPowerLoss(PowerLoss::Nothing());
    if (continues) {
      CHECK_OK(db->Put("b", "1"));
      CHECK_OK(db->WaitArchived(Revision(), kPatience));
    }
    bucket_.Inject({});
    CHECK_OK(db->Close());
    bucket_.ClearFaults();
    options_.env = after_.get();
  }
  // Opens the store without its archive. The last run trims the log.
  void RunScript(int times) {
    DbOptions plain = options_;
    plain.archive = {};
    for (int run = 1; run <= times; ++run) {
      const auto db = Db::Open("data", plain).value();
      after_->ClearFaults();
      for (int i = 0; i < (run == times ? 5 : 1); ++i)
        CHECK_OK(db->Put("s", std::string(run == times ? 1 << 20 : 1, 'v')));
      CHECK_OK(db->Close());
    }
  }
  // Runs the program again, and returns what the archive then has.
  std::string ArchiveAgain() {
    CHECK_OK(Open()->WaitArchived(Revision(), kPatience));
    const auto store = bucket_.NewStore();
    return RestoredFrom(Archive(store.get(), Keys()));
  }

  std::unique_ptr<FakeEnv> after_;
};

TEST_F(ScriptAfterCrashTest, LeavesAGapInTheSameTimeline) {
  Crash(/*continues=*/false);
  RunScript(1);
  EXPECT_EQ(ArchiveAgain(), "a s ");
}

TEST_F(ScriptAfterCrashTest, MayRunMoreOftenThanAStoreRemembersEpochs) {
  Crash(/*continues=*/false);
  RunScript(40);
  EXPECT_EQ(ArchiveAgain(), "a s ");
}

TEST_F(ScriptAfterCrashTest, ACopyOrAnEarlierStateStillBeginsATimeline) {
  Crash(/*continues=*/true);
  RunScript(2);
  EXPECT_EQ(ArchiveAgain(), "a b | a s ");
}

TEST_F(ScriptAfterCrashTest, ACopyThatOpensOnAFullDiskStillBeginsATimeline) {
  Crash(/*continues=*/true);
  after_->Inject({.operation = DiskOperation::kWrite,
                  .path_part = ".wal",
                  .skip = 1,  // the write of the recovery
                  .count = UINT64_MAX,
                  .status = ErrnoError("injected", ENOSPC)});
  RunScript(1);
  EXPECT_EQ(ArchiveAgain(), "a b | a s ");
}

TEST_F(LibraryTest, NoErasureOrShrinkWaitsForAnUnreachableArchive) {
  MemoryBucket* const bucket = UseBucket();
  for (const Duration delay : {Duration(0s), Duration(1h)}) {
    for (const bool erases : {true, false}) {
      CHECK_OK(Open()->Put("a", std::string(1'000'000, 's')));
      bucket->Inject({.delay = delay});
      const auto db = Open();
      CHECK_OK(db->Compact(db->Put("a", "new")->revision));
      if (erases) {
        const EraseResult result = db->EraseCompacted().value();
        ASSERT_EQ(result.remnants.size(), 1U);
        EXPECT_EQ(result.remnants[0].kind, Remnant::Kind::kArchive);
      } else {
        EXPECT_EQ(db->Shrink().status(), Status::Ok());
      }
      bucket->ClearFaults();
      CHECK_OK(db->WaitArchived(Revision(), kPatience));
    }
  }
}

TEST_F(LibraryTest, ADestinationThatHasNeverExistedFailsTheOpen) {
  DbOptions mistyped = options_;
  mistyped.archive.url = "file:///archives";
  for (int run = 0; run < 2; ++run) {  // a new store, and one with an archive
    EXPECT_THAT(Db::Open("data", mistyped).ToString(),
                HasSubstr("/archives does not exist"));
    CHECK_OK(Open()->WaitArchived(Revision(), kPatience));
  }
}

TEST_F(LibraryTest, ANewDirectoryThatIsReadOnlyFailsTheOpen) {
  for (const int error : {EACCES, EROFS}) {
    env_.Inject({.operation = DiskOperation::kCreate,
                 .path_part = "/archive",
                 .count = UINT64_MAX,
                 .status = ErrnoError("injected", error)});
    EXPECT_THAT(Db::Open("data", options_).ToString(),
                HasSubstr("nothing would be backed up"));
    EXPECT_THAT(Member::Start("data", {.db = options_}).ToString(),
                HasSubstr("nothing would be backed up"));
    env_.ClearFaults();
  }
}

TEST_F(LibraryTest, OnlyANewBucketMustTakeWrites) {
  MemoryBucket* const bucket = UseBucket();
  const StoreFault denial = {.call = StoreCall::kPut,
                             .status = {Code::kPermissionDenied, "denied"}};
  bucket->Inject(denial);
  EXPECT_THAT(Db::Open("data", options_).ToString(),
              HasSubstr("nothing would be backed up"));
  bucket->ClearFaults();
  CHECK_OK(Open()->WaitArchived(Revision(), kPatience));
  for (const auto& [name, bytes] : bucket->objects()) {
    EXPECT_THAT(name, testing::StartsWith("timeline-"));
  }
  bucket->Inject(denial);
  EXPECT_EQ(Open()->Put("a", "1").status(), Status::Ok());
}

TEST_F(LibraryTest, ANewBucketMayBeFullOrForbidDeleting) {
  MemoryBucket* const bucket = UseBucket();
  bucket->Inject(
      {.call = StoreCall::kPut, .status = ResourceExhaustedError("full")});
  CHECK_OK(Db::Open("full", options_));
  bucket->ClearFaults();
  bucket->MakeWriteOnce();
  EXPECT_EQ(Open()->WaitArchived(Revision(), kPatience), Status::Ok());
}

TEST_F(LibraryTest, AnEmptyDirectoryBesideArchivedDataFailsTheOpen) {
  const auto db = Open();
  CHECK_OK(db->Put("a", "1"));
  CHECK_OK(db->WaitArchived(Revision(), kPatience));
  CHECK_OK(db->Close());
  EXPECT_THAT(Db::Open("unmounted", options_).ToString(),
              HasSubstr("holds no store, but the archive"));
  EXPECT_FALSE(env_.Exists("unmounted"));
  EXPECT_EQ(Open()->Close(), Status::Ok());
}

TEST_F(LibraryTest, AnEmptyDirectoryNeedsAnArchiveThatResponds) {
  MemoryBucket* const bucket = UseBucket();
  bucket->Inject({});
  EXPECT_THAT(Db::Open("data", options_).ToString(),
              HasSubstr("cannot tell whether the archive has data"));
  EXPECT_FALSE(env_.Exists("data"));
  DbOptions plain = options_;
  plain.archive = {};
  CHECK_OK(Db::Open("data", plain));
  const auto db = Open();
  CHECK_OK(db->Put("a", "1"));
  bucket->ClearFaults();
  EXPECT_EQ(db->WaitArchived(Revision(), kPatience), Status::Ok());
}

TEST_F(LibraryTest, AReplacedStoreRefusesWrites) {
  MemoryBucket* const bucket = UseBucket();
  CHECK_OK(Open()->Put("a", "1"));
  const auto store = bucket->NewStore();
  const Archive archive(store.get(), Keys());
  const TimelineId timeline = archive.ListTimelines()->front();
  CHECK_OK(archive.PutPromotion(timeline));
  auto db = Open();
  EXPECT_THAT(db->Put("a", "2").ToString(), HasSubstr("has been replaced"));
  EXPECT_EQ(db->Get("a").status(), Status::Ok());
  CHECK_OK(db->Close());
  CHECK_OK(store->Delete(PromotionName(timeline)));
  EXPECT_EQ(Open()->Put("a", "2").status(), Status::Ok());
}

TEST_F(LibraryTest, ADestinationThatHasGoneAwayFailsOnlyTheWait) {
  CHECK_OK(Open()->WaitArchived(Revision(), kPatience));
  CHECK_OK(env_.Rename("/archive", "/away"));
  const auto db = Open();
  CHECK_OK(db->Put("a", "1"));
  while (db->GetArchiveStatus()->error.ok()) std::this_thread::sleep_for(1ms);
  const Status status = db->WaitArchived(Revision(), 10ms);
  EXPECT_EQ(status.code(), Code::kDeadlineExceeded);
  EXPECT_THAT(status.message(),
              HasSubstr(db->GetArchiveStatus()->error.message()));
  EXPECT_GT(db->GetArchiveStatus()->lag, 0s);
  EXPECT_TRUE(db->Close().ok());
}

TEST_F(LibraryTest, AHangingDestinationBlocksNeitherWritesNorClose) {
  MemoryBucket* const bucket = UseBucket();
  options_.archive.max_backlog_bytes = 64 << 10;
  const auto db = Open();
  CHECK_OK(db->WaitArchived(Revision(), kPatience));
  bucket->Inject({.delay = 1h});
  CHECK_OK(db->Put("a", "1"));
  auto waiter = std::async(std::launch::async, [&] {
    return db->WaitArchived(Revision(), Duration::max());
  });
  for (int i = 0; i < 100; ++i) CHECK_OK(db->Put("a", std::string(2000, 'v')));
  EXPECT_LE(db->GetArchiveStatus()->backlog_bytes, 64U << 10);
  EXPECT_TRUE(db->Close().ok());
  EXPECT_EQ(waiter.get().code(), Code::kUnavailable);
  bucket->ClearFaults();
  CHECK_OK(Open()->WaitArchived(Revision(), kPatience));
}

TEST_F(LibraryTest, RefusesWhatItCannotArchive) {
  const auto refusal = [&](const auto& change) {
    DbOptions options = options_;
    change(options);
    const Status status = Db::Open("data", options).status();
    EXPECT_FALSE(env_.Exists("data"));
    return status.code() == Code::kInvalidArgument ? status.message() : "";
  };
  EXPECT_THAT(refusal([](auto& o) { o.in_memory = true; }),
              HasSubstr("empty with in_memory"));
  EXPECT_THAT(refusal([](auto& o) { o.read_only = true; }),
              HasSubstr("empty with read_only"));
  EXPECT_THAT(refusal([](auto& o) { o.backend = BackendKind::kLevelDb; }),
              HasSubstr("btree"));
  EXPECT_THAT(refusal([](auto& o) { o.archive.url = "s3://bucket/prefix"; }),
              HasSubstr("GetS3Driver"));
  EXPECT_THAT(refusal([](auto& o) { o.archive.interval = 2h; }),
              HasSubstr("ArchiveOptions::interval"));
  EXPECT_THAT(refusal([](auto& o) { o.archive.retention = -1s; }),
              HasSubstr("ArchiveOptions::retention"));
  options_.archive.url.clear();
  const auto db = Open();
  EXPECT_EQ(db->GetArchiveStatus().status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(db->WaitArchived(Revision(), 0s).code(), Code::kFailedPrecondition);
}

}  // namespace
}  // namespace strata::archive
