// Other users, limits, seccomp filters and file systems. Most of these tests
// need root, and are skipped without it.
#include <grp.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>

#include "base/check.h"
#include "base/posix/disk_reads.h"
#include "base/posix/posix_env.h"
#include "base/testing/recording_logger.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "strata/db.h"
#include "strata/restore.h"
#include "tests/library/host/process.h"

namespace strata::host_test {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

constexpr uid_t kService = 65534;
constexpr int kFaccessat2 = 439;  // on all architectures

class SystemTest : public testing::Test {
 protected:
  SystemTest() {
    fs::create_directories(home_);
    fs::current_path(home_);
  }
  ~SystemTest() override { fs::remove_all(home_); }

  static void InChild(const std::function<void()>& body) {
    EXPECT_EQ(Join(Spawn(body)), 0);
  }

  const fs::path home_ = testing::TempDir() + "system";
};

bool Shell(const std::string& command) {
  return std::system(command.c_str()) == 0;  // NOLINT(concurrency-mt-unsafe)
}

void DropCapability(int capability) {
  __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets = {};
  ASSERT_EQ(syscall(SYS_capget, &header, sets.data()), 0);
  sets[0].effective &= ~CAP_TO_MASK(capability);
  ASSERT_EQ(syscall(SYS_capset, &header, sets.data()), 0);
}

uid_t OwnerOf(const fs::path& path) {
  struct stat info = {};
  EXPECT_EQ(lstat(path.c_str(), &info), 0) << path;
  return info.st_uid;
}

// With enough data for an index file and a second segment of the log.
void Load(const DbOptions& options) {
  const auto db = Db::Open("db", options).value();
  for (int i = 0; i < 20; ++i) {
    WriteBatch batch;
    for (int k = 0; k < 100; ++k)
      batch.Put(std::to_string(i * 100 + k), std::string(200, 'v'));
    ASSERT_EQ(db->Write(batch).status(), Status::Ok());
  }
  ASSERT_EQ(db->Close(), Status::Ok());
}

class OwnerTest : public SystemTest {
 protected:
  void SetUp() override {
    fs::create_directory("db");
    if (geteuid() != 0 || chown("db", kService, kService) != 0) {
      GTEST_SKIP() << "needs root, and a second user";
    }
  }
};

TEST_F(OwnerTest, WhatRootCreatesInAStoreBelongsToItsOwner) {
  Load({});
  Load({.shared = true});
  for (const auto& entry : fs::recursive_directory_iterator("db"))
    EXPECT_EQ(OwnerOf(entry), kService) << entry;
}

TEST_F(OwnerTest, FilesOutsideTheStoreOrFromBeforeKeepTheirOwner) {
  const auto env = NewStoreEnv({"db/store/", ""});
  std::ofstream("secret").close();
  ASSERT_TRUE(env->MakeDirs("db/store").ok());
  EXPECT_EQ(OwnerOf("db/store"), 0U);
  ASSERT_EQ(chown("db/store", kService, kService), 0);
  fs::create_symlink("../../secret", "db/store/symbolic");
  fs::create_hard_link("secret", "db/store/hard");
  fs::create_directory_symlink("../..", "db/store/up");
  for (const char* path : {"db/store2", "db/store/symbolic", "db/store/hard",
                           "db/store/up/new", "db/store/new"}) {
    ASSERT_TRUE(env->Open(path, OpenMode::kCreate).ok()) << path;
  }
  for (const char* path : {"db/store2", "secret", "new"})
    EXPECT_EQ(OwnerOf(path), 0U) << path;
  EXPECT_EQ(OwnerOf("db/store/new"), kService);
}

// As in a container that has dropped capabilities.
TEST_F(OwnerTest, RootKeepsFilesThatItCannotGiveAwayOrOpenAfterwards) {
  fs::permissions("db", fs::perms::all);
  for (const int capability : {CAP_CHOWN, CAP_DAC_OVERRIDE}) {
    InChild([capability] {
      DropCapability(capability);
      Load({});
      Load({});
    });
    EXPECT_EQ(OwnerOf("db/member"), 0U);
    fs::remove_all("db/member");
  }
}

TEST_F(OwnerTest, ARestoreSaysWhoCanOpenIt) {
  ASSERT_TRUE(Db::Open("db").value()->Snapshot("backup").ok());
  RecordingLogger logger;
  ASSERT_TRUE(RestoreBackup("backup", "new", {.logger = &logger}).ok());
  EXPECT_EQ(logger.Count("only root can open"), 1);
}

uint64_t LockedBytes() {
  std::ifstream status("/proc/self/status");
  uint64_t kilobytes = 0;
  for (std::string word; status >> word;) {
    if (word == "VmLck:") status >> kilobytes;
  }
  return kilobytes << 10;
}

void ExpectOnlyTheFileLocked(uint64_t mapped_bytes) {
  constexpr rlimit kLimit = {1 << 20, 1 << 20};
  DropCapability(CAP_IPC_LOCK);
  ASSERT_EQ(setrlimit(RLIMIT_MEMLOCK, &kLimit), 0);
  RecordingLogger logger;
  const DbOptions options = {
      .btree = {.initial_mmap_bytes = mapped_bytes, .mlock = true},
      .logger = &logger};
  const auto db = Db::Open("db", options).value();
  ASSERT_TRUE(db->Put("fits", std::string(700'000, 'v')).ok());
  EXPECT_TRUE(Eventually([] { return LockedBytes() > 700'000; }, kWaitLimit));
  EXPECT_EQ(logger.Count("ulimit -l"), 0);
  ASSERT_TRUE(db->Put("too much", std::string(700'000, 'v')).ok());
  EXPECT_EQ(db->Close(), Status::Ok());
  EXPECT_EQ(logger.Count("ulimit -l"), 1);
  EXPECT_THAT(Db::Open("db", options).ToString(), HasSubstr("ulimit -l"));
}

TEST_F(SystemTest, MlockCountsOnlyTheFile) {
  rlimit limit = {};
  getrlimit(RLIMIT_MEMLOCK, &limit);
  if (limit.rlim_max < 1 << 20) GTEST_SKIP() << "ulimit -l is below 1 MiB";
  for (const uint64_t mapped_bytes : {uint64_t{10} << 30, uint64_t{0}}) {
    InChild([mapped_bytes] { ExpectOnlyTheFileLocked(mapped_bytes); });
    fs::remove_all("db");
  }
}

// Writes a store with an index file, evicts its files from the page cache, and
// returns the index file's size.
uint64_t WriteColdStore() {
  {
    const auto db =
        Db::Open("db", {.durability = {DurabilityMode::kNone}}).value();
    for (int i = 0; i < 10'000; ++i) {
      CHECK_OK(db->Put(std::to_string(i), std::string(100, 'v')));
    }
  }
  EXPECT_TRUE(
      Shell("for file in db/member/snap/db db/member/index/*; do sync $file; "
            "dd if=$file iflag=nocache count=0 status=none; done"));
  return fs::file_size(*fs::directory_iterator("db/member/index"));
}

// The bytes that scanning the store reads from the disk.
uint64_t DiskBytesOfScan(const DbOptions& options) {
  const auto db = Db::Open("db", options).value();
  const uint64_t before = ThreadDiskReadBytes();
  Iterator row = db->NewIterator();
  for (row.SeekToFirst(); row.Valid();) row.Next();
  return ThreadDiskReadBytes() - before;
}

TEST_F(SystemTest, PopulateLoadsTheIndexFiles) {
  if (const uint64_t index = WriteColdStore();
      DiskBytesOfScan({}) < index / 2) {
    GTEST_SKIP() << "the files stay in memory here";
  }
  for (const bool read_only : {false, true}) {
    WriteColdStore();
    EXPECT_EQ(DiskBytesOfScan({.btree = {.mmap_populate = MmapPopulate::kOn},
                               .read_only = read_only}),
              0u);
  }
}

int64_t ThreadMajorFaults() {
  rusage usage = {};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_majflt;
}

TEST_F(SystemTest, ScansReadAheadAndGetsDoNot) {
  for (const bool reverse : {false, true}) {
    const uint64_t index = WriteColdStore();
    const auto db = Db::Open("db").value();
    const uint64_t bytes = ThreadDiskReadBytes();
    ASSERT_TRUE(db->Get("5000").value().has_value());
    EXPECT_LT(ThreadDiskReadBytes() - bytes, index / 4);

    const int64_t faults = ThreadMajorFaults();
    Iterator row = db->NewIterator();
    for (reverse ? row.SeekToLast() : row.SeekToFirst(); row.Valid();) {
      reverse ? row.Prev() : row.Next();
    }
    const auto pages = static_cast<int64_t>(index / 4096);
    EXPECT_LT(ThreadMajorFaults() - faults, pages / 4);
  }
}

void ExpectIndexLockedIfItFits(uint64_t index, uint64_t database) {
  DropCapability(CAP_IPC_LOCK);
  for (const bool fits : {true, false}) {
    const rlim_t bytes = database + (fits ? 2 * index : index / 2);
    const rlimit limit = {bytes, bytes};
    ASSERT_EQ(setrlimit(RLIMIT_MEMLOCK, &limit), 0);
    RecordingLogger logger;
    const auto db =
        Db::Open("db", {.btree = {.mlock = true}, .logger = &logger}).value();
    EXPECT_EQ(LockedBytes() >= database + index, fits);
    EXPECT_EQ(logger.Count("cannot keep an index file in memory"), !fits);
    EXPECT_TRUE(db->Get("9999").value().has_value());
  }
}

TEST_F(SystemTest, MlockCoversTheIndexFiles) {
  const uint64_t index = WriteColdStore();
  const uint64_t database = fs::file_size("db/member/snap/db");
  rlimit limit = {};
  getrlimit(RLIMIT_MEMLOCK, &limit);
  if (limit.rlim_max < database + 2 * index) GTEST_SKIP() << "ulimit -l is low";
  InChild([=] { ExpectIndexLockedIfItFits(index, database); });
}

// Container runtimes from before that call answer it so.
TEST_F(SystemTest, WorksIfSeccompDeniesFaccessat2) {
  InChild([] {
    std::array<sock_filter, 4> code = {
        {{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
         {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, kFaccessat2},
         {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM},
         {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}}};
    const sock_fprog filter = {code.size(), code.data()};
    ASSERT_EQ(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
    ASSERT_EQ(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), 0);
    for (int i = 1; i <= 2; ++i) {
      const auto db = Db::Open("db", {.shared = true}).value();
      ASSERT_TRUE(db->Put(std::to_string(i), "v").ok());
      EXPECT_EQ(db->GetStats()->keys, i);
    }
  });
}

TEST_F(SystemTest, RecognizesNetworkFileSystems) {
  EXPECT_EQ(NetworkFileSystemName(0x6969), "NFS");
  EXPECT_EQ(NetworkFileSystemName(0xff534d42), "SMB");
  EXPECT_EQ(NetworkFileSystemOf(Env::Posix(), "/proc"), "");
}

// The mount ends with the calling process.
bool MountBtrfs() {
  return unshare(CLONE_NEWNS) == 0 &&
         mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
         Shell(
             "PATH=$PATH:/usr/sbin:/sbin; mkdir -p disk && rm -f image && "
             "truncate -s 200M image && mkfs.btrfs -q image >/dev/null && "
             "mount -o loop image disk");
}

void WriteThroughAFullDisk(const DbOptions& options) {
  ASSERT_TRUE(MountBtrfs());
  auto db = Db::Open("disk/db", options).value();
  int64_t written = 0;
  const auto put = [&](const std::string& key) {
    Status status = db->Put(key, std::string(2000, 'v')).status();
    written += status.ok() ? 1 : 0;
    return status;
  };
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(put(std::to_string(i)).ok());
  ASSERT_TRUE(
      Shell("for size in 64k 4k; do "
            "dd if=/dev/zero of=disk/other$size bs=$size 2>/dev/null; "
            "sync -f disk; done"));
  Status refusal;
  while (refusal.ok()) refusal = put("more" + std::to_string(written));
  EXPECT_EQ(refusal.code(), Code::kResourceExhausted) << refusal;
  EXPECT_EQ(db->Get("0").status(), Status::Ok());
  ASSERT_TRUE(Shell("rm disk/other*; sync -f disk"));
  EXPECT_TRUE(Eventually([&] { return put("after").ok(); }, kWaitLimit));
  EXPECT_EQ(db->Close(), Status::Ok());
  db = Db::Open("disk/db", options).value();
  EXPECT_EQ(db->GetStats()->keys, written);
}

// Btrfs needs space even to overwrite what is allocated.
TEST_F(SystemTest, AFullBtrfsIsAnErrorThatPasses) {
  if (Join(Spawn([] { _exit(MountBtrfs() ? 0 : 1); })) != 0) {
    GTEST_SKIP() << "needs root, loop devices, Btrfs and btrfs-progs";
  }
  InChild([] { WriteThroughAFullDisk({}); });
  InChild([] { WriteThroughAFullDisk({.shared = true}); });
}

}  // namespace
}  // namespace strata::host_test
