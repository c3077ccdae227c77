// Unsynced writes through a mapping, which only the real file system has.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/posix/append_window.h"
#include "tests/correctness/plants/planted.h"
#include "wal/format.h"
#include "wal/tail.h"
#include "wal/unsynced_log.h"
#include "wal/wal.h"
#include "wal/wal_suite.h"

namespace strata::wal {
namespace {

// The contents of a segment between the instructions of StoreRecords, except
// for the first and the last. Empty if a process cannot be single-stepped here.
// `alone` stores one entry from its head and its data.
std::vector<std::string> PartialStores(uint64_t offset, size_t data_bytes,
                                       bool alone = false) {
  const size_t segment_bytes = data_bytes < 4096 ? 16 << 10 : 68 << 10;
  std::string records;
  uint32_t crc = 0;
  const raft::Entry entry = MakeEntry(1, std::string(data_bytes, 'e'));
  const EntryRecordHead head(entry, crc);
  AppendRecord(&records, RecordType::kEntry, raft::EncodeEntry(entry), &crc);
  if (!alone) AppendRecord(&records, RecordType::kState, "state", &crc);
  CHECK(CanStoreRecords(offset, records.size(), segment_bytes) ||
        CanStoreUnsyncedRecords(offset, records.size(), segment_bytes));
  auto* const shared =
      static_cast<char*>(mmap(nullptr, segment_bytes, PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0));
  const std::string_view segment(shared, segment_bytes);
  std::string last(segment);
  const pid_t child = fork();
  CHECK_GE(child, 0);
  if (child == 0) {
    if (ptrace(PTRACE_TRACEME, 0, nullptr, nullptr) != 0) _exit(0);
    raise(SIGSTOP);
    alone ? StoreRecords(head.bytes(), shared + offset, entry.data)
          : StoreRecords(records, shared + offset);
    _exit(0);
  }
  std::vector<std::string> states;
  for (int status = 0; waitpid(child, &status, 0) > 0 && WIFSTOPPED(status);) {
    const bool done = segment.substr(offset).starts_with(records);
    if (!done && segment != last) states.push_back(last = segment);
    if (done || ptrace(PTRACE_SINGLESTEP, child, nullptr, nullptr) != 0) {
      kill(child, SIGKILL);
    }
  }
  munmap(shared, segment_bytes);
  return states;
}

bool IsTornAt(std::string_view segment, uint64_t offset) {
  return ExamineTail(segment, /*sequence=*/0, offset,
                     WalOptions().max_batch_bytes)
             .kind == Tail::Kind::kTorn;
}

int CountDamagedStores() {
  int damaged = 0;
  for (const uint64_t offset : {512, 776, 1008}) {
    for (const size_t bytes : {40, 700, 3000}) {
      for (std::string& segment :
           PartialStores(offset, bytes, /*alone=*/offset == 776)) {
        damaged += IsTornAt(segment, offset) ? 0 : 1;
        // Check it as a reader that does not know the placeholder would.
        segment[offset + 15] = 1;
        damaged += IsTornAt(segment, offset) ? 0 : 1;
      }
    }
  }
  return damaged;
}

TEST(StoreRecordsTest, AKillAtAnyInstructionLeavesATornTail) {
  if (PartialStores(512, 40).empty()) GTEST_SKIP() << "ptrace is unavailable";
  EXPECT_EQ(CountDamagedStores(), 0);
  const planted::Scope mistake("wal/skip_placeholder");
  EXPECT_GT(CountDamagedStores(), 0);
}

TEST(StoreRecordsTest, AKillInALongRecordLeavesATornTail) {
  std::vector<std::string> states = PartialStores(3000, 4100);
  if (states.empty()) GTEST_SKIP() << "ptrace is unavailable";
  for (std::string& state : PartialStores(3000, 4100, /*alone=*/true)) {
    states.push_back(std::move(state));
  }
  for (std::string& segment : states) {
    EXPECT_TRUE(HasPlaceholder(segment, 3000));
    // As a reader that does not know the placeholder would see it.
    segment[3000 + 11] = 1;
    EXPECT_TRUE(IsTornAt(segment, 3000));
  }
}

TEST(StoreRecordsTest, APowerLossMayKeepThePlaceholderAndLaterSectors) {
  std::vector<std::string> states = PartialStores(512, 40);
  if (states.empty()) GTEST_SKIP() << "ptrace is unavailable";
  EXPECT_TRUE(IsTornAt(states[0].replace(1024, 9000, 9000, 'x'), 512));
}

TEST(StoreRecordsTest, AnEntryAloneHasTheUsualBytes) {
  uint32_t crc = 0;
  for (size_t bytes = 0; bytes < 300; ++bytes) {
    const raft::Entry entry =
        MakeEntry(UINT64_MAX >> bytes % 64, std::string(bytes, 'e'));
    const EntryRecordHead head(entry, crc);
    std::string usual;
    AppendRecord(&usual, RecordType::kEntry, raft::EncodeEntry(entry), &crc);
    std::string stored(head.record_bytes(), '\0');
    StoreRecords(head.bytes(), stored.data(), entry.data);
    ASSERT_EQ(stored, usual);
    ASSERT_EQ(head.crc(), crc);
  }
}

TEST(StoreRecordsTest, StaysWithinOnePage) {
  EXPECT_TRUE(CanStoreRecords(4096, 4096, 1 << 20));
  EXPECT_TRUE(CanStoreRecords(8000, 192, 1 << 20));
  EXPECT_FALSE(CanStoreRecords(8000, 200, 1 << 20));
}

TEST(AppendWindowTest, TrustsOnlyKnownFileSystems) {
  const int in_tmpfs = memfd_create("log", MFD_CLOEXEC);
  const int in_procfs = open("/proc/version", O_RDONLY | O_CLOEXEC);
  EXPECT_TRUE(OverwritesInPlace(in_tmpfs));
  EXPECT_FALSE(OverwritesInPlace(in_procfs));
  EXPECT_FALSE(OverwritesInPlace(-1));
  close(in_tmpfs);
  close(in_procfs);
}

class MappedLogTest : public testing::Test {
 protected:
  MappedLogTest() {
    std::filesystem::remove_all(directory_);
    wal_ = Wal::Create(Env::Posix(), directory_, "m", options_, Logger::Null())
               .value();
  }

  void SetUp() override {
    if (madvise(nullptr, 0, MADV_POPULATE_WRITE) != 0) {
      GTEST_SKIP() << "needs Linux 5.14";
    }
    for (int i = 0; i < 50; ++i) ASSERT_EQ(Write(100), Status::Ok());
    ASSERT_EQ(CountMappings(), 1);
  }

  Status Write(size_t bytes) {
    const uint64_t last = entries_.size();
    entries_.push_back(
        MakeEntry(last + 1, std::string(bytes, 'a' + last % 26)));
    wal_->Append({&entries_.back(), 1}, MakeState(1, last));
    return wal_->Write();
  }

  DeferrableLog* deferrable() {
    return dynamic_cast<DeferrableLog*>(wal_.get());
  }

  bool TryWrite(size_t bytes) {
    raft::Entry entry = MakeEntry(entries_.size() + 1, std::string(bytes, 't'));
    const uint64_t total = deferrable()->TryWrite(entry);
    if (total == 0) return false;
    EXPECT_EQ(total, wal_->GetStats().bytes_written);
    entries_.push_back(std::move(entry));
    return true;
  }

  // Afterwards the log has room for TryWrite.
  void BeginBurst() {
    deferrable()->DeferSyncs();
    for (int i = 0; i < 100; ++i) ASSERT_EQ(Write(1000), Status::Ok());
    ASSERT_TRUE(TryWrite(10) && TryWrite(10));
  }

  static int CountMappings() {
    int count = 0;
    std::ifstream maps("/proc/self/maps");
    for (std::string line; std::getline(maps, line);) {
      count += line.contains("/mapped_log/") && !line.ends_with(".synced");
    }
    return count;
  }

  const std::string directory_ = testing::TempDir() + "/mapped_log";
  const WalOptions options_ = {.segment_bytes = 2'500'000,
                               .map_anywhere = true};
  std::vector<raft::Entry> entries_;
  std::unique_ptr<Wal> wal_;
};

TEST_F(MappedLogTest, MixesWithLargeWritesSyncsAndNewSegments) {
  for (size_t i = 1; i < 12'000; ++i) {
    ASSERT_EQ(Write(i % 300 == 0 ? 5 * i : i * 37 % 700), Status::Ok());
    if (i % 1700 == 0) CHECK_OK(wal_->Sync());
  }
  EXPECT_EQ(wal_->GetStats().segments, 3U);
  EXPECT_EQ(CountMappings(), 1);
  wal_.reset();
  EXPECT_EQ(CountMappings(), 0);
  WalContent content;
  CHECK_OK(Wal::Open(Env::Posix(), directory_, {}, LogIndex(), options_,
                     Logger::Null(), &content));
  EXPECT_TRUE(content.entries == entries_);
  EXPECT_FALSE(content.cut_tail.has_value());
}

TEST_F(MappedLogTest, StoresLongRecordsWhileSyncsAreDeferred) {
  deferrable()->DeferSyncs();
  for (size_t i = 1; i < 400; ++i) {
    ASSERT_EQ(Write(i * i * 37 % 40'000), Status::Ok());
  }
  wal_.reset();
  const auto log = ReadUnsyncedLog(Env::Posix(), directory_, LogIndex());
  EXPECT_TRUE(log.value().value().entries == entries_);
}

TEST_F(MappedLogTest, TryWriteTakesMostEntriesOfABurst) {
  BeginBurst();
  int refused = 0;
  for (size_t i = 1; i < 12'000; ++i) {
    const size_t bytes = i % 300 == 0 ? 5 * i : i * 37 % 700;
    if (TryWrite(bytes)) continue;
    ++refused;
    ASSERT_EQ(Write(bytes), Status::Ok());
  }
  EXPECT_LT(refused, 1200);
  EXPECT_EQ(wal_->GetStats().segments, 3U);
  wal_.reset();
  const auto log = ReadUnsyncedLog(Env::Posix(), directory_, LogIndex());
  EXPECT_TRUE(log.value().value().entries == entries_);
}

TEST_F(MappedLogTest, TryWriteLeavesEverythingElseToWrite) {
  EXPECT_FALSE(TryWrite(10)) << "syncs are not deferred";
  BeginBurst();
  wal_->AppendHardState(MakeState(1, entries_.size()));
  EXPECT_FALSE(TryWrite(10)) << "a buffered record goes first";
  CHECK_OK(wal_->Sync());
  EXPECT_FALSE(TryWrite(10)) << "the burst has ended";
  BeginBurst();
  CHECK_OK(wal_->StartSegment());
  EXPECT_FALSE(TryWrite(10)) << "the room was in the last segment";
  BeginBurst();
  wal_->Forget();
  EXPECT_FALSE(TryWrite(10)) << "an erasure needs a new segment";
}

TEST_F(MappedLogTest, AFaultInTryWriteEndsTheBurst) {
  BeginBurst();
  std::filesystem::resize_file(JoinPath(directory_, SegmentName().ToString()),
                               0);
  EXPECT_FALSE(TryWrite(100));
  EXPECT_EQ(Write(100), Status::Ok());
  EXPECT_FALSE(deferrable()->defers_syncs());
}

TEST_F(MappedLogTest, AFaultFallsBackToASystemCall) {
  const std::string path = JoinPath(directory_, SegmentName().ToString());
  std::filesystem::resize_file(path, 0);
  EXPECT_EQ(Write(100), Status::Ok());
  EXPECT_NE(
      ReadFile(Env::Posix(), path, 1 << 20).value().find(entries_.back().data),
      std::string::npos);
}

}  // namespace
}  // namespace strata::wal
