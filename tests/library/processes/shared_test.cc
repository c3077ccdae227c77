// Several Dbs in one process share a store as processes do. The first to open
// it is the writer.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/testing/recording_logger.h"
#include "strata/db.h"
#include "strata/prefixed.h"
#include "strata/restore.h"
#include "strata/transaction.h"
#include "tests/correctness/plants/planted.h"

namespace {
std::atomic<int> signal_at_log_sync = 0;
std::atomic<bool> syncs_stall = false;
std::atomic<int> file_syncs = 0;
}  // namespace

// Replaces the C library's, to interrupt a writer that has logged a write.
extern "C" int fdatasync(int descriptor) {
  while (syncs_stall) std::this_thread::sleep_for(std::chrono::milliseconds(5));
  if (++file_syncs > 0 && signal_at_log_sync != 0 &&
      std::filesystem::read_symlink("/proc/self/fd/" +
                                    std::to_string(descriptor))
              .extension() == ".wal") {
    raise(signal_at_log_sync.exchange(0));
  }
  return static_cast<int>(syscall(SYS_fdatasync, descriptor));
}

namespace strata {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr seconds kPatience(60);

std::string ValueOf(Db* db, std::string_view key) {
  const auto record = db->Get(key).value();
  return record ? std::string((*record)->value) : "(none)";
}

std::vector<std::string> NextValues(WatchReader* watch, size_t count) {
  std::vector<std::string> values;
  while (values.size() < count) {
    const WatchedChanges next = watch->Next(kPatience).value().value();
    for (const WatchedChange& change : next.changes) {
      values.emplace_back(change.is_delete ? "-" + std::string(change.kv->key)
                                           : std::string(change.kv->value));
    }
  }
  return values;
}

constexpr int kAdders = 8;
constexpr int kAdditions = 100;  // of each

int64_t AddByIncrement(Db* db) { return db->Increment("n").value(); }

// Keeps "m" equal to "n". Some attempts read what the ones before them have
// not.
int64_t AddByTransaction(Db* db) {
  int64_t sum = 0;
  const auto add = [&](Transaction& txn) -> Status {
    ASSIGN_OR_RETURN(sum, txn.Increment("n", 1));
    if (sum % 23 == 0) {
      ASSIGN_OR_RETURN(const auto copies, txn.Range({.range = {"m", "n"}}));
      EXPECT_EQ(copies.at(0)->value, std::to_string(sum - 1));
    } else if (sum % 29 == 0) {
      EXPECT_TRUE(txn.Get(std::to_string(sum - 1)).value().has_value());
    }
    EXPECT_EQ(txn.Increment("m", 1).value(), sum);
    txn.Put(std::to_string(sum), "");
    return Status::Ok();
  };
  CHECK_OK(Transact(db, add));
  return sum;
}

// Half of the threads use each Db. Every sum must be returned once.
void ExpectDistinctSums(Db* one, Db* other,
                        int64_t (*add)(Db*) = AddByIncrement) {
  std::vector<int64_t> sums(size_t{kAdders} * kAdditions);
  std::vector<std::thread> threads;
  threads.reserve(kAdders);
  for (size_t adder = 0; adder < kAdders; ++adder) {
    threads.emplace_back(
        [&sums, add, adder, db = adder % 2 == 0 ? one : other] {
          for (size_t i = adder; i < sums.size(); i += kAdders)
            sums[i] = add(db);
        });
  }
  for (std::thread& thread : threads) thread.join();
  std::ranges::sort(sums);
  int64_t expected = 0;
  for (const int64_t sum : sums) ASSERT_EQ(sum, ++expected);
  EXPECT_EQ(ValueOf(other, "n"), std::to_string(expected));
}

class SharedTest : public ::testing::Test {
 protected:
  SharedTest() {
    CHECK(mkdtemp(root_.data()) != nullptr);
    path_ = root_ + "/" + std::string(150, 'd');
  }
  ~SharedTest() override {
    KillWriter();
    std::filesystem::remove_all(root_);
  }

  StatusOr<std::unique_ptr<Db>> TryOpen(DbOptions options = {}) const {
    options.shared = true;
    return Db::Open(path_, std::move(options));
  }
  std::unique_ptr<Db> Open(DbOptions options = {}) const {
    return TryOpen(std::move(options)).value();
  }

  // Starts a process that puts k=old, and raises `signal` in a later write.
  void ForkWriter(int signal, int syncs_before = 0) {
    writer_ = fork();
    if (writer_ == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      const auto db = Open();
      CHECK_OK(db->Put("k", "old"));
      file_syncs = -syncs_before;
      signal_at_log_sync = signal;
      raise(SIGSTOP);
      for (;;) pause();
    }
    waitpid(writer_, nullptr, WUNTRACED);
    kill(writer_, SIGCONT);
  }
  void KillWriter() {
    if (writer_ == 0) return;
    kill(writer_, SIGKILL);
    waitpid(std::exchange(writer_, 0), nullptr, 0);
  }

  bool WriterWasKilled() {
    int status = 0;
    waitpid(std::exchange(writer_, 0), &status, 0);
    return WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;
  }

  std::string PreviousValueOfInterruptedPut() {
    ForkWriter(SIGKILL);
    const auto db = Open();
    const PutResult put =
        db->Put({.key = "k", .value = "new", .prev_kv = true}).value();
    EXPECT_EQ(ValueOf(db.get(), "k"), "new");
    EXPECT_EQ(db->revision(), put.revision);
    return std::string(put.prev[0].value);
  }

  bool TakeoverKeepsLeaseTime() {
    auto first = Open();
    const auto second = Open();
    const LeaseId lease = second->GrantLease(1000).value();
    std::this_thread::sleep_for(milliseconds(300));
    const auto renewed = std::chrono::steady_clock::now();
    CHECK_OK(second->KeepLeaseAlive(lease));
    std::this_thread::sleep_for(seconds(1));
    first = nullptr;
    const Duration used = seconds(1000) - second->GetLease(lease)->left;
    EXPECT_LE(used, std::chrono::steady_clock::now() - renewed);
    return used >= milliseconds(900);
  }

  std::string root_ = ::testing::TempDir() + "/sharedXXXXXX";
  std::string path_;
  pid_t writer_ = 0;
};

TEST_F(SharedTest, AWriteThatADyingWriterLoggedIsAppliedOnce) {
  EXPECT_EQ(PreviousValueOfInterruptedPut(), "old");
}

TEST_F(SharedTest, AnIncrementThatADyingWriterLoggedReturnsItsSum) {
  ASSERT_TRUE(Open()->Put("n", "37").ok());
  ForkWriter(SIGKILL);
  const auto db = Open();
  EXPECT_EQ(db->Increment("n", -42).value(), -5);
  EXPECT_TRUE(WriterWasKilled());
  EXPECT_EQ(db->Increment("n").value(), -4);
  EXPECT_EQ(db->Increment("k").status().code(), Code::kFailedPrecondition);
}

TEST_F(SharedTest, ATransactionThatADyingWriterLoggedIsNotRepeated) {
  ForkWriter(SIGKILL);
  const auto db = Open();
  const Revision before = db->revision();
  const auto committed = db->Update("k", [](auto value) {
    return std::optional(std::string(value.value_or("")) + "+");
  });
  EXPECT_EQ(committed.value(), before + 1);
  EXPECT_TRUE(WriterWasKilled());
  EXPECT_EQ(ValueOf(db.get(), "k"), "old+");
}

TEST_F(SharedTest, ADeleteThatADyingWriterLoggedReturnsItsCount) {
  ForkWriter(SIGKILL);
  EXPECT_EQ(Open()->DeleteRange({.range = {"a", "z"}})->deleted, 1);
  EXPECT_TRUE(WriterWasKilled());
}

TEST_F(SharedTest, ALargeBatchThatADyingWriterLoggedReachesTheReaders) {
  ForkWriter(SIGKILL);
  const auto db = Open();
  const Revision before = db->revision();
  WriteBatch batch;
  for (int i = 1000; i < 4000; ++i) batch.Put(std::to_string(i), "value");
  const WriteResult written = db->Write(batch).value();
  EXPECT_TRUE(WriterWasKilled());
  EXPECT_EQ(written.revision, before + 1);
  EXPECT_FALSE(written.unchanged);
  EXPECT_EQ(db->revision(), before + 1);
  EXPECT_EQ(ValueOf(db.get(), "3999"), "value");
}

TEST_F(SharedTest, IncrementsShareTheirSyncs) {
  const auto writer = Open();
  const auto other = Open();
  const int before = file_syncs;
  ExpectDistinctSums(writer.get(), other.get());
  EXPECT_LT(file_syncs - before, kAdders * kAdditions);
}

TEST_F(SharedTest, TransactionsThatConflictShareTheirSyncs) {
  const auto writer = Open();
  const auto other = Open();
  const auto one = Prefixed(writer.get(), "p/");
  const auto two = Prefixed(other.get(), "p/");
  [[maybe_unused]] const int before = file_syncs;
  ExpectDistinctSums(one.get(), two.get(), AddByTransaction);
  // Only quick attempts share a sync, and a sanitizer makes all of them slow.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
  EXPECT_LT(file_syncs - before, kAdders * kAdditions);
#endif
}

TEST_F(SharedTest, TransactionsThatConflictSurviveTheirWriter) {
  ForkWriter(SIGKILL, /*syncs_before=*/20);
  const auto one = Open();
  ExpectDistinctSums(one.get(), Open().get(), AddByTransaction);
  EXPECT_TRUE(WriterWasKilled());
}

TEST_F(SharedTest, CallersThatServeEachOtherLoseNoIncrement) {
  const DbOptions options = {.durability = {.mode = DurabilityMode::kNone}};
  const auto writer = Open(options);
  ExpectDistinctSums(writer.get(), Open(options).get());
}

TEST_F(SharedTest, AfterACompactionOnlyARangeThatDiffersIsAConflict) {
  using Kind = Transaction::Outcome::Kind;
  const auto writer = Open();
  const auto db = Open();
  ASSERT_TRUE(writer->Put("a1", "v").ok());
  const auto outcome_after_deleting = [&](std::string_view key) {
    const auto txn = Transaction::Begin(db.get()).value();
    EXPECT_EQ(txn->Range({.range = {"a", "b"}})->size(), 1u);
    txn->Put("total", "1");
    if (key != "a1") CHECK_OK(writer->Put(key, "v"));
    CHECK_OK(writer->Delete(key));
    CHECK_OK(writer->Compact(writer->Put("other", "v")->revision));
    return txn->Commit(kPatience)->kind;
  };
  EXPECT_EQ(outcome_after_deleting("a2"), Kind::kCommitted);
  EXPECT_EQ(outcome_after_deleting("a1"), Kind::kRetry);
}

TEST_F(SharedTest, TheReadsOfATransactionHaveNoLimit) {
  const auto writer = Open({.max_request_bytes = 16 << 10});
  const auto db = Open();
  const auto body = [](Transaction& txn) -> Status {
    for (int i = 10'000; i < 20'000; ++i)
      RETURN_IF_ERROR(txn.Get(std::to_string(i)).status());
    txn.Put("k", "v");
    return Status::Ok();
  };
  EXPECT_EQ(Transact(db.get(), body).status(), Status::Ok());
}

TEST_F(SharedTest, FindsAnInjectedRepeatedWrite) {
  const planted::Scope bug("processes/forget_taken");
  EXPECT_EQ(PreviousValueOfInterruptedPut(), "new");
}

TEST_F(SharedTest, ALeaseKeepsItsTimeAcrossATakeover) {
  EXPECT_TRUE(TakeoverKeepsLeaseTime());
}

TEST_F(SharedTest, FindsAnInjectedRestartOfLeases) {
  const planted::Scope bug("processes/forget_renewals");
  EXPECT_FALSE(TakeoverKeepsLeaseTime());
}

TEST_F(SharedTest, ASlowDiskEndsNeitherACallNorALeaseThatIsRenewed) {
  const auto db = Open({.shared_timeout = seconds(2)});
  const LeaseId lease = db->GrantLease(3).value();
  syncs_stall = true;
  std::thread writer([&] { EXPECT_TRUE(db->Put("k", "v").ok()); });
  std::thread renewer([&] {
    for (; syncs_stall; std::this_thread::sleep_for(milliseconds(100))) {
      EXPECT_EQ(db->KeepLeaseAlive(lease).status(), Status::Ok());
    }
  });
  std::this_thread::sleep_for(milliseconds(3500));
  syncs_stall = false;
  writer.join();
  renewer.join();
}

TEST_F(SharedTest, AWriterThatHangsInItsDiskIsNamedInTheEnd) {
  const auto writer = Open();
  const auto db = Open({.shared_timeout = milliseconds(500)});
  syncs_stall = true;
  const Status put = db->Put("k", "v").status();
  syncs_stall = false;
  EXPECT_EQ(put.code(), Code::kDeadlineExceeded);
  EXPECT_THAT(put.message(), HasSubstr("process " + std::to_string(getpid())));
}

TEST_F(SharedTest, AStoppedWriterIsNamedAndItsUnsyncedWriteIsInvisible) {
  ForkWriter(SIGSTOP);
  const auto db = Open({.shared_timeout = seconds(1)});
  const Status begun = db->Put("k", "begun").status();
  EXPECT_EQ(begun.code(), Code::kDeadlineExceeded);
  EXPECT_THAT(begun.message(), HasSubstr("process " + std::to_string(writer_)));
  EXPECT_THAT(begun.message(), HasSubstr("may still take effect"));
  EXPECT_THAT(db->Put("k", "withdrawn").ToString(), HasSubstr("had no effect"));
  EXPECT_EQ(ValueOf(Open().get(), "k"), "old");
  kill(writer_, SIGCONT);
  ASSERT_TRUE(db->Put("other", "v").ok());
  EXPECT_EQ(ValueOf(db.get(), "k"), "begun");
}

TEST_F(SharedTest, ExcludesAnUnsharedOpenAlsoBetweenWriters) {
  ForkWriter(0);
  auto db = Open();
  KillWriter();
  EXPECT_EQ(Db::Open(path_).status().code(), Code::kUnavailable);
  ASSERT_TRUE(db->Put("k", "shared").ok());
  EXPECT_EQ(ValueOf(Db::Open(path_, {.read_only = true})->get(), "k"),
            "shared");
  ASSERT_EQ(db->Close(), Status::Ok());

  db = Db::Open(path_).value();
  ASSERT_TRUE(db->Put("k", "alone").ok());
  EXPECT_THAT(TryOpen().ToString(), HasSubstr("DbOptions::shared"));
  db = nullptr;
  EXPECT_EQ(ValueOf(Open().get(), "k"), "alone");
}

TEST_F(SharedTest, RefusesASecondGroupAfterItsFolderWasDeleted) {
  const auto db = Open();
  std::filesystem::remove_all(path_ + "/member/processes");
  EXPECT_EQ(TryOpen().status().code(), Code::kUnavailable);
}

TEST_F(SharedTest, ACopyOfAnOpenDirectoryIsAStoreOfItsOwn) {
  ForkWriter(0);
  kill(writer_, SIGSTOP);
  waitpid(writer_, nullptr, WUNTRACED);
  const auto original = Open();
  std::filesystem::copy(path_, root_ + "/copy",
                        std::filesystem::copy_options::recursive);
  path_ = root_ + "/copy";
  EXPECT_EQ(Open()->Put("k", "copy")->revision, original->revision() + 1);
  EXPECT_EQ(ValueOf(original.get(), "k"), "old");
}

TEST_F(SharedTest, ViewsAndWatchesContinueAfterARenameAndATakeover) {
  auto first = Open();
  const auto second = Open();
  ASSERT_TRUE(first->Put("k", "1").ok());
  const ReadView view = second->NewView().value();
  const auto watch = second->Watch({.range = {"k"}}).value();
  std::filesystem::rename(path_, root_ + "/moved");
  first = nullptr;
  ASSERT_TRUE(second->Put("k", "2").ok());
  EXPECT_EQ(watch->Next(kPatience)->value().changes.at(0).kv->value, "2");
  EXPECT_EQ(view.Get("k")->value()->value, "1");
  EXPECT_FALSE(std::filesystem::exists(path_));
}

TEST_F(SharedTest, ACompactionDoesNotCancelAWatchThatKeepsUp) {
  const auto db = Open();
  const auto watch = db->Watch({.range = {"k"}}).value();
  const Revision first = db->Put("k", "1")->revision;
  ASSERT_EQ(db->Compact(db->Put("k", "2")->revision), Status::Ok());
  EXPECT_THAT(NextValues(watch.get(), 2), ElementsAre("1", "2"));
  const auto late = db->Watch({.range = {"k"}, .start = first}).value();
  EXPECT_EQ(late->Next(kPatience).status().code(), Code::kOutOfRange);
}

// A Shrink ends only after every process has replaced its replica.
TEST_F(SharedTest, AnUnreadWatchOutlastsCompactions) {
  const auto writer = Open();
  const auto db = Open();
  const auto watch = db->Watch({.range = {"k"}, .prev_kv = true}).value();
  ASSERT_TRUE(writer->Put("k", "1").ok());
  for (int i = 0; i < 2; ++i) {
    ASSERT_EQ(writer->Compact(writer->Put("other", "v")->revision),
              Status::Ok());
    ASSERT_TRUE(writer->Shrink().ok());
  }
  EXPECT_THAT(NextValues(watch.get(), 1), ElementsAre("1"));
  ASSERT_TRUE(writer->Put("k", "2").ok());
  EXPECT_EQ(watch->Next(kPatience)->value().changes.at(0).prev.value()->value,
            "1");
  ASSERT_EQ(db->Close(), Status::Ok());
  EXPECT_EQ(watch->Next(kPatience).status().code(), Code::kCanceled);
}

TEST_F(SharedTest, OnlyTheWatchesOfAChangedKeyAreWoken) {
  std::atomic<int> woken = 0;
  const auto db = Open();
  const auto idle = db->Watch({.range = {"idle"}}).value();
  const auto busy = db->Watch({.range = {"k"}}).value();
  ASSERT_FALSE(idle->Next(Duration::zero())->has_value());
  ASSERT_TRUE(idle->NotifyWhenReady([&] { ++woken; }));
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(db->Put("k", "v").ok());
    EXPECT_THAT(NextValues(busy.get(), 1), ElementsAre("v"));
  }
  EXPECT_EQ(woken, 0);
}

TEST_F(SharedTest, AWatchContinuesAfterAWriteThatBypassesTheFeed) {
  const auto db = Open({.max_request_bytes = 8 << 20});
  const auto watch = db->Watch({.range = {"k"}}).value();
  ASSERT_TRUE(db->Put("k", "1").ok());
  ASSERT_TRUE(db->Put("large", std::string(3 << 20, 'v')).ok());
  ASSERT_TRUE(db->Put("k", "2").ok());
  EXPECT_THAT(NextValues(watch.get(), 2), ElementsAre("1", "2"));
}

// Each reader applies the same entries in another way: as they are published,
// from the feed while it opens, and from the log with the leases loaded.
TEST_F(SharedTest, ReadersRepeatWhatDependsOnLeases) {
  const auto writer = Open(
      {.batch_interval = std::chrono::hours(1), .max_request_bytes = 8 << 20});
  const auto following = Open();
  const auto watch = following->Watch({.range = {"a", "z"}}).value();
  const LeaseId lease = writer->GrantLease(1000).value();
  for (const char* key : {"c", "a", "b"}) {
    ASSERT_TRUE(writer->Put({.key = key, .value = key, .lease = lease}).ok());
  }
  ASSERT_TRUE(writer->Put("b", "kept").ok());
  ASSERT_EQ(writer->RevokeLease(lease), Status::Ok());
  ASSERT_FALSE(
      writer->Put({.key = "d", .value = "refused", .lease = lease}).ok());
  const Revision last = writer->Put("e", "last")->revision;
  EXPECT_THAT(NextValues(watch.get(), 7),
              ElementsAre("c", "a", "b", "kept", "-a", "-c", "last"));
  const auto expect_state = [last](Db* db) {
    EXPECT_EQ(ValueOf(db, "a") + ValueOf(db, "b") + ValueOf(db, "d"),
              "(none)kept(none)");
    EXPECT_EQ(db->Get("e")->value()->mod_revision, last);
  };
  expect_state(following.get());
  expect_state(Open().get());
  ASSERT_TRUE(writer->Put("zz", std::string(3 << 20, 'v')).ok());
  expect_state(Open().get());
}

TEST_F(SharedTest, ASnapshotHasTheLeases) {
  const auto db = Open();
  const LeaseId lease = db->GrantLease(1000).value();
  ASSERT_TRUE(db->Put({.key = "k", .value = "v", .lease = lease}).ok());
  ASSERT_EQ(ValueOf(db.get(), "k"), "v");
  ASSERT_EQ(db->Snapshot(root_ + "/snapshot"), Status::Ok());
  ASSERT_TRUE(RestoreBackup(root_ + "/snapshot", root_ + "/restored").ok());
  EXPECT_THAT(Db::Open(root_ + "/restored").value()->GetLease(lease)->keys,
              ElementsAre("k"));
}

TEST_F(SharedTest, CarriesLargeValuesAndShrinksWhileOthersRead) {
  const auto first = Open({.max_request_bytes = 8 << 20});
  const auto second = Open({.max_request_bytes = 8 << 20});
  std::string before;
  for (const size_t size : {10, 13'000, 1'900'000, 5'000'000, 1'900'001, 1}) {
    const std::string value(size, 'v');
    const auto put = second->Put({.key = "k", .value = value, .prev_kv = true});
    EXPECT_TRUE(put->prev[0].value == std::exchange(before, value));
    EXPECT_TRUE(ValueOf(first.get(), "k") == value);
  }
  EXPECT_THAT(second->Put("k", std::string(9 << 20, 'v')).ToString(),
              HasSubstr("max_request_bytes"));
  ASSERT_EQ(second->Compact(second->revision()), Status::Ok());
  EXPECT_LT(second->Shrink()->file_bytes, 4u << 20);
  EXPECT_EQ(second->Snapshot(root_ + "/snapshot"), Status::Ok());
  EXPECT_THAT(*Env::Posix()->List(path_ + "/member/processes"),
              ::testing::ElementsAre("leases", "state"));
}

TEST_F(SharedTest, AShrinkEndsWhileOthersWriteCompactAndRead) {
  const auto db = Open();
  std::atomic<bool> done = false;
  const auto churn = [&] {
    CHECK_OK(db->Compact(db->Put("k", std::string(10'000, 'v'))->revision));
    CHECK_OK(db->Get("k"));
    std::this_thread::sleep_for(milliseconds(10));
  };
  for (int i = 0; i < 30; ++i) churn();
  std::thread other([&] {
    while (!done) churn();
  });
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  const auto shrunk = db->Shrink([&](const ShrinkProgress&) {
    return std::chrono::steady_clock::now() < deadline;
  });
  done = true;
  other.join();
  EXPECT_EQ(shrunk.status(), Status::Ok());
}

TEST_F(SharedTest, MoreCallersThanSlotsWait) {
  constexpr int kThreads = 200;
  ForkWriter(SIGKILL);
  const auto db = Open();
  std::vector<std::thread> threads(kThreads);
  for (std::thread& thread : threads) {
    thread = std::thread([&] { EXPECT_TRUE(db->Put("n", "v").ok()); });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(db->Get("n")->value()->version, kThreads);
}

TEST_F(SharedTest, TheNextWriterContinuesTheArchive) {
  const DbOptions options = {.archive = {.url = "file://" + root_ + "/backup"}};
  std::filesystem::create_directory(root_ + "/backup");
  auto first = Open(options);
  const auto second = Open();
  EXPECT_THAT(TryOpen({.archive = {.url = "file:///other"}}).ToString(),
              HasSubstr("archive_url=\"" + options.archive.url));
  for (int i = 0; i < 2; ++i, first = nullptr) {
    const Revision revision = second->Put("k", "v")->revision;
    EXPECT_EQ(second->WaitArchived(Revision(), kPatience), Status::Ok());
    EXPECT_EQ(second->GetArchiveStatus()->revision, revision);
    EXPECT_EQ(second->GetArchiveStatus()->gaps, 0u);
  }
}

TEST_F(SharedTest, OptionsThatAreNotGivenAreAdoptedAndOutlastTheFirstProcess) {
  auto first = Open({.quota_bytes = 4 << 20,
                     .max_request_bytes = 8 << 20,
                     .file_mode = 0640});
  const auto second = Open();
  EXPECT_THAT(TryOpen({.file_mode = 0660}).ToString(),
              HasSubstr("file_mode=0640"));
  first = nullptr;
  EXPECT_TRUE(second->Put("k", std::string(2 << 20, 'v')).ok());
  EXPECT_EQ(second->Put("k", std::string(5 << 20, 'v')).status().code(),
            Code::kResourceExhausted);
  ASSERT_EQ(second->Snapshot(root_ + "/snapshot"), Status::Ok());
  EXPECT_EQ(std::filesystem::status(root_ + "/snapshot").permissions(),
            std::filesystem::perms{0640});
}

// All processes must adopt the first one's index_value_bytes. A writer with
// another limit would drop the index's copies of values as it merges files.
TEST_F(SharedTest, TheLimitOfCopiesInTheIndexIsAdopted) {
  auto first = Open({.index_value_bytes = 4096});
  RecordingLogger logger;
  const auto second = Open({.logger = &logger});
  first = nullptr;
  ASSERT_TRUE(second->Put("k", "v").ok());
  EXPECT_EQ(logger.Count("index-value-bytes=4096"), 1);
}

// Every release has the version at this place, and checks it when it joins.
TEST_F(SharedTest, RefusesAStoreThatAnotherReleaseHasOpen) {
  auto db = Open();
  const auto state =
      Env::Posix()
          ->Open(path_ + "/member/processes/state", OpenMode::kReadWrite)
          .value();
  uint32_t version = 0;
  const uint32_t of_1_4_0 = 3;
  ASSERT_EQ(state->ReadAt(0, 4, reinterpret_cast<char*>(&version)),
            Status::Ok());
  EXPECT_NE(version, of_1_4_0);
  ASSERT_EQ(state->WriteAt(0, {reinterpret_cast<const char*>(&of_1_4_0), 4}),
            Status::Ok());
  EXPECT_THAT(TryOpen().ToString(), HasSubstr("another version of Strata"));
  db = nullptr;
  EXPECT_TRUE(Open()->Put("k", "v").ok());
}

TEST_F(SharedTest, ChecksItsOptions) {
  const auto code = [this](const DbOptions& options) {
    return TryOpen(options).status().code();
  };
  EXPECT_EQ(code({.create_if_missing = false}), Code::kNotFound);
  EXPECT_EQ(code({.in_memory = true}), Code::kInvalidArgument);
  EXPECT_EQ(code({.read_only = true}), Code::kInvalidArgument);
  EXPECT_EQ(code({.backend = BackendKind::kLevelDb}), Code::kInvalidArgument);
  EXPECT_EQ(code({.shared_timeout = seconds(0)}), Code::kInvalidArgument);
  EXPECT_FALSE(std::filesystem::exists(path_));
  const auto db = Open({.quota_bytes = 1 << 20, .error_if_exists = true});
  EXPECT_EQ(code({.error_if_exists = true}), Code::kAlreadyExists);
  EXPECT_THAT(TryOpen({.quota_bytes = 1 << 21}).ToString(),
              HasSubstr("quota_bytes=1048576"));
  EXPECT_EQ(code({.given_options = {"quota_bytes"}}),
            Code::kFailedPrecondition);
  EXPECT_EQ(db->Put("k", std::string(1 << 20, 'v')).status().code(),
            Code::kResourceExhausted);
}

}  // namespace
}  // namespace strata
