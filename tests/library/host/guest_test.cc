// The promises of docs/host.md, with real files, limits and processes.
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/format.h"
#include "gtest/gtest.h"
#include "strata/client.h"
#include "strata/db.h"
#include "strata/member.h"
#include "tests/library/host/faults.h"
#include "tests/library/host/process.h"

namespace strata::host_test {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

// Each kind of Db, in use.
struct Guests {
  explicit Guests(const MemberOptions& options = MemberOf(getpid()))
      : member(Member::Start("member", options).value()),
        client(Client::Connect(options.client_url).value()) {
    EXPECT_TRUE(db->Put("k", "v").ok());
    EXPECT_TRUE(client->Put("k", "v").ok());
  }

  std::unique_ptr<Db> db = Db::Open("db").value();
  std::unique_ptr<Db> reader = Db::Open("db", {.read_only = true}).value();
  std::unique_ptr<Db> memory = Db::Open("", {.in_memory = true}).value();
  std::unique_ptr<Member> member;
  std::unique_ptr<Client> client;
};

int64_t KeysIn(const std::string& directory) {
  return Db::Open(directory).value()->GetStats()->keys;
}

void SetLimit(int resource, rlim_t value) {
  rlimit limit = {};
  getrlimit(resource, &limit);
  limit.rlim_cur = std::min(value, limit.rlim_max);
  ASSERT_EQ(setrlimit(resource, &limit), 0);
}

rlim_t AddressSpaceInUse() {
  rlim_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  return pages * getpagesize();
}

// Leaves the process this much more heap than it has.
void LimitHeap(rlim_t more) {
  rlim_t pages = 0;
  std::ifstream statm("/proc/self/statm");
  for (int field = 0; field < 6; ++field) statm >> pages;
  SetLimit(RLIMIT_DATA, pages * getpagesize() + more);
}

class GuestTest : public testing::Test {
 protected:
  GuestTest() {
    fs::create_directories(home_);
    fs::current_path(home_);
  }
  ~GuestTest() override { fs::remove_all(home_); }

  // For a test that changes the state of its process.
  static void InChild(const std::function<void()>& body) {
    EXPECT_EQ(Join(Spawn(body)), 0);
  }

  const fs::path home_ = testing::TempDir() + "guest";
};

TEST_F(GuestTest, LeavesClosedStandardDescriptorsClosed) {
  InChild([] {
    for (const int standard : {0, 1, 2}) close(standard);
    const std::jthread warnings([](const std::stop_token& stop) {
      for (; !stop.stop_requested(); usleep(50)) {
        for (const int standard : {0, 1, 2})
          EXPECT_EQ(write(standard, "warning\n", 8), -1);
      }
    });
    const Guests guests;
    for (const int standard : {0, 1, 2}) {
      EXPECT_TRUE(
          Eventually([&] { return fcntl(standard, F_GETFD) < 0; }, kWaitLimit));
    }
  });
  EXPECT_EQ(KeysIn("db"), 1);
}

TEST_F(GuestTest, ThreadsTakeNoSignals) {
  InChild([] {
    const Guests guests;
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGALRM, SIGRTMIN}) {
      sigset_t wanted;
      sigset_t before;
      sigemptyset(&wanted);
      sigaddset(&wanted, signal);
      pthread_sigmask(SIG_BLOCK, &wanted, &before);
      EXPECT_EQ(sigismember(&before, signal), 0);
      kill(getpid(), signal);
      EXPECT_EQ(sigwaitinfo(&wanted, nullptr), signal);
    }
  });
}

TEST_F(GuestTest, StaysWithItsDirectory) {
  fs::create_directory("first");
  fs::create_directory_symlink("first", "link");
  const auto db = Db::Open("link/db").value();
  const auto reader = Db::Open("link/db/", {.read_only = true}).value();
  const auto member = Member::Start("link/member").value();
  fs::rename("first", "moved");
  fs::remove("link");
  const auto successor = Db::Open("link/db").value();
  fs::current_path("link");
  for (const char* key : {"a", "b", "c"}) {
    ASSERT_TRUE(db->Put(key, std::string(1 << 20, 'v')).ok());
    ASSERT_TRUE(member->Put(key, std::string(1 << 20, 'v')).ok());
  }
  EXPECT_EQ(db->Close(), Status::Ok());
  EXPECT_EQ(member->Close(), Status::Ok());
  EXPECT_EQ(successor->Close(), Status::Ok());
  EXPECT_EQ(reader->Refresh(), Status::Ok());
  EXPECT_EQ(reader->GetStats()->keys, 3);
  EXPECT_EQ(KeysIn(home_ / "moved/db"), 3);
  EXPECT_EQ(KeysIn(home_ / "moved/member"), 3);
  EXPECT_EQ(KeysIn(home_ / "link/db"), 0);
  EXPECT_FALSE(fs::exists(home_ / "link/member"));
}

TEST_F(GuestTest, ForkedChildHoldsNoLockMarkOrPort) {
  const MemberOptions options = MemberOf(getpid());
  int alive[2];
  ASSERT_EQ(pipe(alive), 0);
  Join(Spawn([&] {
    const Guests guests(options);
    // These map the log's tail.
    for (int i = 0; i < 100; ++i)
      ASSERT_TRUE(guests.db->Put("k", "v", {.sync = false}).ok());
    if (fork() != 0) raise(SIGKILL);
    close(alive[1]);
    std::ofstream("forked").close();
    char byte = 0;
    _exit(static_cast<int>(read(alive[0], &byte, 1)));
  }));
  ASSERT_TRUE(Eventually([] { return fs::exists("forked"); }, kWaitLimit));
  const auto file =
      Env::Posix()->Open("db/member/snap/db", OpenMode::kReadOnly);
  EXPECT_TRUE((*file)->ReadMarks()->empty());
  EXPECT_EQ(Db::Open("db").status(), Status::Ok());
  EXPECT_EQ(Member::Start("member", options).status(), Status::Ok());
  for (const int end : alive) close(end);
}

TEST_F(GuestTest, InheritedObjectsFailAndLeaveTheParentAlone) {
  auto guests = std::make_unique<Guests>();
  auto watch = guests->db->Watch({.range = {.key = "k"}}).value();
  Iterator keys = guests->db->NewIterator();
  InChild([&] {
    for (Db* const db :
         std::vector<Db*>{guests->db.get(), guests->reader.get(),
                          guests->member.get(), guests->client.get()}) {
      EXPECT_EQ(db->Get("k").status().code(), Code::kFailedPrecondition);
      EXPECT_EQ(db->Close().code(), Code::kFailedPrecondition);
    }
    EXPECT_EQ(watch->Next(0s).status().code(), Code::kFailedPrecondition);
    keys.SeekToFirst();
    EXPECT_EQ(keys.status().code(), Code::kFailedPrecondition);
    watch.reset();
    guests.reset();
    EXPECT_EQ(Db::Open("db").status().code(), Code::kUnavailable);
    EXPECT_TRUE(Db::Open("own").value()->Put("k", "v").ok());
  });
  EXPECT_TRUE(guests->db->Put("k", "w").ok());
  EXPECT_TRUE(guests->client->Put("k", "w").ok());
}

TEST_F(GuestTest, RefusesTheDirectoryOfAnotherEngine) {
  using Files = std::map<std::string, std::string>;
  const std::string zeros(16, '\0');
  const std::map<std::string, Files> engines = {
      {"LevelDB", {{"CURRENT", "MANIFEST-000002\n"}}},
      {"RocksDB", {{"CURRENT", "MANIFEST-000005\n"}, {"IDENTITY", "1"}}},
      {"LMDB", {{"data.mdb", zeros + "\xde\xc0\xef\xbe" + zeros}}}};
  for (const auto& [engine, files] : engines) {
    fs::create_directory("db");
    for (const auto& [name, bytes] : files)
      std::ofstream("db/" + name) << bytes;
    for (const Status& status :
         {Db::Open("db").status(), Db::Open("db", {.read_only = true}).status(),
          Member::Start("db").status()}) {
      EXPECT_EQ(status.code(), Code::kFailedPrecondition);
      EXPECT_NE(status.message().find(engine), std::string::npos) << status;
    }
    EXPECT_EQ(fs::remove_all("db"), files.size() + 1);
  }
  fs::create_directory("db");
  for (const char* name : {"db/CURRENT", "db/data.mdb", "db/LOCK"})
    std::ofstream(name) << std::string(100, 'x');
  EXPECT_EQ(KeysIn("db"), 0);
  std::ofstream("db/CURRENT") << "MANIFEST-000002\n";
  EXPECT_EQ(KeysIn("db"), 0);
}

TEST_F(GuestTest, LockHoldsUnderOtherNamesAndAfterAnUnrelatedClose) {
  const auto db = Db::Open("db").value();
  for (const auto& entry : fs::recursive_directory_iterator("db"))
    std::ifstream(entry.path()).close();
  fs::create_directory_symlink("db", "symbolic");
  fs::copy("db", "hard",
           fs::copy_options::recursive | fs::copy_options::create_hard_links);
  for (const char* name : {"db", "symbolic", "hard"}) {
    EXPECT_EQ(Db::Open(name).status().code(), Code::kUnavailable) << name;
  }
}

TEST_F(GuestTest, RefusesAStoreWithoutItsLog) {
  ASSERT_TRUE(Db::Open("db").value()->Put("k", "v").ok());
  fs::remove_all("db/member/wal");
  EXPECT_FALSE(Db::Open("db").ok());
}

TEST_F(GuestTest, WaitsForTheLock) {
  const auto holder = Member::Start("db", MemberOf(getpid())).value();
  const auto began = std::chrono::steady_clock::now();
  const Status refused = Db::Open("db", {.lock_timeout = 100ms}).status();
  EXPECT_GE(std::chrono::steady_clock::now() - began, 100ms);
  EXPECT_EQ(refused.code(), Code::kUnavailable);
  EXPECT_NE(refused.message().find("held by process"), std::string::npos);
  MemberOptions patient = MemberOf(getpid());
  patient.db.lock_timeout = Duration::max();
  const std::jthread closer([&] {
    std::this_thread::sleep_for(100ms);
    EXPECT_TRUE(holder->Close().ok());
  });
  EXPECT_EQ(Member::Start("db", patient).status(), Status::Ok());
}

TEST_F(GuestTest, ProcessesThatCreateOneStoreTakeTurns) {
  std::vector<pid_t> children(8);
  for (pid_t& child : children) {
    child = Spawn([] {
      const auto db = Db::Open("db", {.lock_timeout = 60s}).value();
      EXPECT_TRUE(db->Put(std::to_string(getpid()), "v").ok());
    });
  }
  for (const pid_t child : children) EXPECT_EQ(Join(child), 0);
  EXPECT_EQ(KeysIn("db"), 8);
}

TEST_F(GuestTest, CreatesFilesWithTheGivenModes) {
  InChild([] {
    umask(077);
    const auto db = Db::Open("db", {.file_mode = 0640}).value();
    ASSERT_TRUE(db->Put("k", std::string(1 << 20, 'v')).ok());
    ASSERT_TRUE(db->Snapshot("snapshot").ok());
    ASSERT_TRUE(Member::Start("member", {.db = {.file_mode = 0640}}).ok());
  });
  for (const auto& entry : fs::recursive_directory_iterator(".")) {
    EXPECT_EQ(entry.status().permissions() & fs::perms::all,
              fs::perms(entry.is_directory() ? 0750 : 0640))
        << entry;
  }
  ASSERT_TRUE(Db::Open("group", {.directory_mode = 02770}).ok());
  EXPECT_EQ(fs::status("group/member").permissions(), fs::perms(02770));
  EXPECT_EQ(Db::Open("decimal", {.file_mode = 640}).status().code(),
            Code::kInvalidArgument);
}

void Overwrite(Db* db, int times) {
  WriteBatch small;
  for (int i = 0; i < 2000; ++i) small.Put(std::to_string(i), "v");
  ASSERT_TRUE(db->Write(small).ok());
  for (int i = 0; i < times; ++i) {
    ASSERT_EQ(db->Put("state", std::string(200'000, 'v')).status(),
              Status::Ok())
        << i;
    ASSERT_TRUE(db->Get("state", db->revision() - std::min(i, 3)).ok());
  }
}

TEST_F(GuestTest, CompactsByBytesAndBeforeTheQuotaRefuses) {
  DbOptions options = {.max_txn_ops = 2000,
                       .auto_compaction = {.keep_revisions = 3}};
  const auto roomy = Db::Open("roomy", options).value();
  Overwrite(roomy.get(), 20);
  EXPECT_TRUE(Eventually(
      [&] { return roomy->GetStats()->oldest_revision > Revision(1); },
      kWaitLimit));

  options.quota_bytes = 4 << 20;
  Overwrite(Db::Open("db", options).value().get(), 60);
  Overwrite(Member::Start("member", {.db = options}).value().get(), 60);

  options.auto_compaction.keep_age = 1h;
  const auto young = Db::Open("young", options).value();
  Status status;
  for (int i = 0; i < 60 && status.ok(); ++i)
    status = young->Put("state", std::string(200'000, 'v')).status();
  EXPECT_EQ(status.code(), Code::kResourceExhausted);
  EXPECT_EQ(young->GetStats()->oldest_revision, Revision(1));
}

// Writes under a limit until that fails, and again without the limit.
void WriteThroughLimit(Db* db, int resource, rlim_t limit) {
  const std::string value(1 << 20, 'v');
  SetLimit(resource, limit);
  int written = 0;
  while (written < 100 && db->Put(std::to_string(written), value).ok())
    ++written;
  SetLimit(resource, RLIM_INFINITY);
  EXPECT_LT(written, 100);
  EXPECT_EQ(db->Put("after", value).status(), Status::Ok());
  EXPECT_EQ(db->Close(), Status::Ok());
  EXPECT_GT(KeysIn("db"), written);
}

TEST_F(GuestTest, SurvivesTheDescriptorLimit) {
  InChild([] {
    WriteThroughLimit(Db::Open("db").value().get(), RLIMIT_NOFILE, 3);
  });
}

TEST_F(GuestTest, SurvivesTheAddressSpaceLimit) {
  InChild([] {
    SetLimit(RLIMIT_AS, AddressSpaceInUse() + (256 << 20));
    const auto db = Db::Open("db", {.max_tail_bytes = 32 << 20}).value();
    WriteThroughLimit(db.get(), RLIMIT_AS, AddressSpaceInUse() / 2);
  });
}

// These keys do not fit into kHeapBytes with a message, or a copy, for each.
constexpr int kManyKeys = 800'000;
constexpr rlim_t kHeapBytes = 220 << 20;
constexpr DeleteRangeRequest kDeleteOfManyKeys = {.range = {"n/", "n0"}};

WriteBatch SmallPuts(int first, int end) {
  WriteBatch batch;
  for (int i = first; i < end; ++i) batch.Put(Format("n/{:07}", i), "1");
  return batch;
}

void PutManyKeys(Db* db) {
  constexpr int kStep = kManyKeys / 10;
  for (int i = 0; i < kManyKeys; i += kStep)
    ASSERT_EQ(db->Write(SmallPuts(i, i + kStep)).status(), Status::Ok());
}

void ExpectRefusedForMemory(const Status& status) {
  EXPECT_EQ(status.code(), Code::kResourceExhausted) << status;
  EXPECT_EQ(status.reason(), Reason::kShortage) << status;
  EXPECT_TRUE(status.message().contains("MiB of memory")) << status;
}

class LargeWriteTest : public GuestTest,
                       public testing::WithParamInterface<bool> {
 protected:
  // Runs `body` with little memory, and ends it as a crash would.
  static void WithLittleMemory(const std::function<void(Db*)>& body,
                               bool read_only = false) {
    InChild([&] {
      LimitHeap(kHeapBytes);
      DbOptions options;
      options.read_only = read_only;
      options.shared = GetParam() && !read_only;
      auto db = Db::Open("db", options);
      ASSERT_EQ(db.status(), Status::Ok());
      body(db->release());
    });
  }

  // The reader comes first, because the writer may flush what it replays.
  static void ExpectToOpenWith(int64_t keys) {
    const auto count = [keys](Db* db) {
      const auto all =
          db->Range({.range = kDeleteOfManyKeys.range, .count_only = true});
      ASSERT_EQ(all.status(), Status::Ok());
      EXPECT_EQ(all->count, keys);
    };
    WithLittleMemory(count, /*read_only=*/true);
    WithLittleMemory([&](Db* db) {
      EXPECT_EQ(db->Put("next", "write").status(), Status::Ok());
      count(db);
    });
  }
};

INSTANTIATE_TEST_SUITE_P(Shared, LargeWriteTest, testing::Bool());

TEST_P(LargeWriteTest, ABatchOfSmallPutsFitsAndIsReplayed) {
  constexpr int kPuts = 500'000;
  WithLittleMemory([](Db* db) {
    EXPECT_EQ(db->Write(SmallPuts(0, kPuts)).status(), Status::Ok());
  });
  ExpectToOpenWith(kPuts);
}

TEST_P(LargeWriteTest, TheDeleteOfAPrefixFitsAndIsReplayed) {
  InChild([] { PutManyKeys(Db::Open("db").value().get()); });
  WithLittleMemory([](Db* db) {
    const auto erased = db->DeleteRange(kDeleteOfManyKeys);
    ASSERT_EQ(erased.status(), Status::Ok());
    EXPECT_EQ(erased->deleted, kManyKeys);
  });
  ExpectToOpenWith(0);
}

TEST_P(LargeWriteTest, WhatCannotFitIsRefusedBeforeItIsLogged) {
  WithLittleMemory([](Db* db) {
    const Revision before = db->revision();
    WriteBatch batch;
    for (int i = 0; i < 48; ++i)
      batch.Put(Format("n/{}", i), std::string(1 << 20, 'v'));
    LimitHeap(130 << 20);
    ExpectRefusedForMemory(db->Write(batch).status());
    EXPECT_EQ(db->revision(), before);
    EXPECT_EQ(db->Write(SmallPuts(0, 10)).status(), Status::Ok());
  });
  ExpectToOpenWith(10);
}

TEST_F(GuestTest, ADeleteIsRefusedWhereTheBackendNeedsMemoryForEachKey) {
  InChild([] {
    const auto db = Db::Open("db", {.backend = BackendKind::kMem}).value();
    PutManyKeys(db.get());
    LimitHeap(kHeapBytes);
    ExpectRefusedForMemory(db->DeleteRange(kDeleteOfManyKeys).status());
    TxnRequest otherwise;
    otherwise.compare.push_back({.range = {.key = "n/0000000"}});
    otherwise.failure.emplace_back(kDeleteOfManyKeys);
    ExpectRefusedForMemory(db->Txn(otherwise).status());
    const auto part = db->DeleteRange({.range = {"n/", "n/001"}});
    ASSERT_EQ(part.status(), Status::Ok());
    EXPECT_EQ(part->deleted, 10'000);
  });
}

TEST_F(GuestTest, ADeleteOfKeptKeysFitsAndIsSaved) {
  InChild([] {
    const auto db = Db::Open("db").value();
    PutManyKeys(db.get());
    ASSERT_EQ(db->Keep({"n/", std::chrono::hours(1)}), Status::Ok());
    LimitHeap(kHeapBytes);
    const Revision before = db->revision();
    ASSERT_EQ(db->DeleteRange(kDeleteOfManyKeys).status(), Status::Ok());
    // A purge compacts, and waits until the kept history is saved.
    ASSERT_EQ(db->Purge({.key = "other"}).status(), Status::Ok());
    const RangeRequest count = {.range = kDeleteOfManyKeys.range,
                                .count_only = true};
    EXPECT_EQ(db->Range(count)->count, 0);
    EXPECT_EQ(db->NewView(before)->Range(count)->count, kManyKeys);
  });
}

TEST_F(GuestTest, ConcurrentCallsReturnInAShortage) {
  InChild([] {
    const auto db = Db::Open("db").value();
    std::atomic<int> written = 0;
    std::vector<std::jthread> writers(4);
    for (size_t i = 0; i < writers.size(); ++i) {
      writers[i] = std::jthread([&, key = i * 1'000'000]() mutable {
        while (db->Get("0").ok() && db->Put(std::to_string(key++), "v").ok())
          ++written;
      });
    }
    BeginShortage({.persistent = true, .nth = 2000});
    writers.clear();
    EndShortage();
    EXPECT_GE(db->GetStats()->keys, written);
    EXPECT_EQ(db->Close(), Status::Ok());
  });
}

TEST_F(GuestTest, MemberRestartsWithoutACall) {
  InChild([] {
    const MemberOptions options = MemberOf(getpid());
    const auto member = Member::Start("db", options).value();
    const auto watch = member->Watch({.range = {.key = "k"}}).value();
    BeginShortage({Resource::kMemoryThrowing, /*persistent=*/true, /*nth=*/1});
    EXPECT_FALSE(watch->Next(Duration::max()).ok());
    EndShortage();
    const auto client = Client::Connect(options.client_url).value();
    EXPECT_TRUE(
        Eventually([&] { return client->Put("k", "v").ok(); }, kWaitLimit));
    EXPECT_FALSE(watch->Next(0s).ok());
  });
}

TEST_F(GuestTest, TheProgramsOwnAllocationsStillThrow) {
  const auto db = Db::Open("db").value();
  EXPECT_THROW(operator delete(operator new(size_t{1} << 60)), std::bad_alloc);
  EXPECT_TRUE(db->Put("k", "v").ok());
}

}  // namespace
}  // namespace strata::host_test
