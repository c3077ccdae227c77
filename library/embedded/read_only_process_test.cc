// Readers in this process, and a writer under load in another one.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "strata/db.h"
#include "tests/harness/eventually.h"

namespace strata::embed {
namespace {

constexpr char kDirectoryVariable[] = "READ_ONLY_TEST_DIRECTORY";
constexpr int64_t kSlots = 64;

// Round n writes its number to "round" and fills slot n % kSlots, in one
// revision. So the number determines the whole store. The values alternate
// between large and small, which gives the writer something to shrink.
std::string SlotKey(int64_t round) {
  return "slot/" + std::to_string(100 + round % kSlots);
}

std::string SlotValue(int64_t round) {
  const size_t bytes = round / (2 * kSlots) % 2 == 0 ? 9000 : 300;
  return std::to_string(round) +
         std::string(bytes, static_cast<char>('a' + round % 26));
}

StatusOr<int64_t> RoundOf(const ReadView& view) {
  ASSIGN_OR_RETURN(const auto record, view.Get("round"));
  return record ? std::stoll(std::string((*record)->value)) : 0;
}

// Returns the view's round, if all of the view agrees with it.
StatusOr<int64_t> VerifyRound(const ReadView& view) {
  ASSIGN_OR_RETURN(const int64_t round, RoundOf(view));
  if (view.revision() != Revision(round + 1)) {
    return InternalError("wrong revision in round " + std::to_string(round));
  }
  int64_t found = 0;
  Iterator slots = view.NewIterator({.prefix = "slot/"});
  for (const KeyValue& kv : slots) {
    const int64_t written = kv.mod_revision.value() - 1;
    if (written > round || written <= round - kSlots ||
        kv.key != SlotKey(written) || kv.value != SlotValue(written)) {
      return InternalError("wrong value in round " + std::to_string(round));
    }
    ++found;
  }
  RETURN_IF_ERROR(slots.status());
  if (found == std::min(round, kSlots)) return round;
  return InternalError("missing keys in round " + std::to_string(round));
}

// The children's reports, in a file that all processes map.
struct Board {
  std::atomic<int64_t> acknowledged;
  std::atomic<int64_t> truncations;
  std::atomic<int64_t> readers;
};

Board* MapBoard(const std::string& directory) {
  const int file = open((directory + ".board").c_str(), O_RDWR | O_CREAT, 0600);
  CHECK(file >= 0 && ftruncate(file, sizeof(Board)) == 0);
  void* const board =
      mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  CHECK(board != MAP_FAILED);
  close(file);
  return static_cast<Board*>(board);
}

// Runs one test of ReadOnlyChild in a new process, until it is destroyed.
class Child {
 public:
  Child(const std::string& role, const std::string& directory) {
    std::string program = "/proc/self/exe";
    std::string filter = "--gtest_filter=ReadOnlyChild.DISABLED_" + role;
    std::string disabled = "--gtest_also_run_disabled_tests";
    std::string variable = std::string(kDirectoryVariable) + "=" + directory;
    std::vector<char*> arguments = {program.data(), filter.data(),
                                    disabled.data(), nullptr};
    std::vector<char*> environment = {variable.data(), nullptr};
    CHECK(posix_spawn(&id_, program.c_str(), nullptr, nullptr, arguments.data(),
                      environment.data()) == 0);
  }
  ~Child() {
    kill(id_, SIGKILL);
    int status = 0;
    waitpid(id_, &status, 0);
    EXPECT_TRUE(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL) << status;
  }
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

 private:
  pid_t id_ = 0;
};

// A child whose test has crashed must not run forever.
constexpr unsigned kChildSeconds = 240;

TEST(ReadOnlyChild, DISABLED_Writer) {
  alarm(kChildSeconds);
  const std::string directory = std::getenv(kDirectoryVariable);
  Board* const board = MapBoard(directory);
  const auto db = Db::Open(
      directory,
      {.batch_changes = 8, .durability = {.mode = DurabilityMode::kNone}});
  CHECK(db.ok()) << db.status();
  std::thread([&] {
    for (uint64_t bytes = 0;;) {
      int steps = 0;
      const auto report = [&](const ShrinkProgress& progress) {
        if (progress.file_bytes < bytes) ++board->truncations;
        bytes = progress.file_bytes;
        return ++steps < 40;
      };
      (*db)->Shrink(report).status().IgnoreError();  // may be canceled
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
  }).detach();
  for (int64_t round = (*db)->revision().value();; ++round) {
    const auto written =
        (*db)->Write(WriteBatch()
                         .Put("round", std::to_string(round))
                         .Put(SlotKey(round), SlotValue(round)));
    CHECK(written.ok()) << written.status();
    board->acknowledged = round;
    if (round % 16 == 0) CHECK((*db)->Compact(written->revision).ok());
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

TEST(ReadOnlyChild, DISABLED_Reader) {
  alarm(kChildSeconds);
  const std::string directory = std::getenv(kDirectoryVariable);
  const auto db = Db::Open(directory, {.read_only = true});
  CHECK(db.ok()) << db.status();
  ++MapBoard(directory)->readers;
  pause();
}

class ReadOnlyProcessTest : public testing::Test {
 protected:
  void AwaitRounds(int64_t rounds) {
    const int64_t goal = board_->acknowledged + rounds;
    ASSERT_TRUE(Eventually([&] { return board_->acknowledged >= goal; }));
  }

  // Refreshes, and verifies the new view and the last few.
  void RefreshAndVerify(Db* reader) {
    const int64_t acknowledged = board_->acknowledged;
    ASSERT_EQ(reader->Refresh(), Status::Ok());
    StatusOr<ReadView> view = reader->NewView();
    ASSERT_EQ(view.status(), Status::Ok());
    ASSERT_GT(view->revision().value(), acknowledged);
    views_.push_back(*std::move(view));
    if (views_.size() > 4) views_.pop_front();
    for (const ReadView& held : views_) {
      ASSERT_EQ(VerifyRound(held).status(), Status::Ok());
    }
  }

  const std::string directory_ =
      JoinPath(std::getenv("TEST_TMPDIR"),
               testing::UnitTest::GetInstance()->current_test_info()->name());
  Board* const board_ = MapBoard(directory_);
  std::deque<ReadView> views_;
};

TEST_F(ReadOnlyProcessTest, EveryViewStaysWholeWhileTheWriterWorksAndCrashes) {
  std::unique_ptr<Db> reader;
  for (int life = 0; life < 4; ++life) {
    {
      const Child writer("Writer", directory_);
      ASSERT_NO_FATAL_FAILURE(AwaitRounds(1));
      if (reader == nullptr) {
        auto opened = Db::Open(directory_, {.read_only = true});
        ASSERT_EQ(opened.status(), Status::Ok());
        reader = *std::move(opened);
      }
      // The last life continues until the file was cut under the readers.
      for (int i = 0; i < 8 || (life == 3 && board_->truncations == 0); ++i) {
        ASSERT_LT(i, 1000) << "the file never shrank";
        ASSERT_NO_FATAL_FAILURE(AwaitRounds(40));
        ASSERT_NO_FATAL_FAILURE(RefreshAndVerify(reader.get()));
      }
    }
    ASSERT_NO_FATAL_FAILURE(RefreshAndVerify(reader.get()));
  }
}

TEST_F(ReadOnlyProcessTest, AKilledReaderReleasesTheWritersSpace) {
  const auto db = Db::Open(directory_, {.shrink = {.free_fraction = 1}});
  ASSERT_EQ(db.status(), Status::Ok());
  for (int i = 0; i < 40; ++i) {
    ASSERT_TRUE((*db)->Put("k", std::string(100'000, 'x')).ok());
  }
  ASSERT_EQ((*db)->Snapshot(directory_ + ".backup"), Status::Ok());  // flushes
  constexpr uint64_t kSmallBytes = 1 << 20;
  {
    const Child reader("Reader", directory_);
    ASSERT_TRUE(Eventually([&] { return board_->readers == 1; }));
    const Status second = Db::Open(directory_).status();
    EXPECT_NE(second.message().find("process " + std::to_string(getpid())),
              std::string::npos)
        << second;
    ASSERT_TRUE((*db)->Delete("k").ok());
    ASSERT_EQ((*db)->Compact((*db)->revision()), Status::Ok());
    ShrinkProgress blocked;
    ASSERT_TRUE(Eventually([&] {
      const auto until_blocked = [&](const ShrinkProgress& progress) {
        if (progress.blocker) blocked = progress;
        return !progress.blocker;
      };
      (*db)->Shrink(until_blocked).status().IgnoreError();  // canceled
      return blocked.blocker.has_value();
    }));
    EXPECT_GT(blocked.file_bytes, kSmallBytes);
  }
  EXPECT_TRUE(Eventually([&] {
    const auto shrunk = (*db)->Shrink();
    return shrunk.ok() && shrunk->file_bytes < kSmallBytes;
  }));
}

}  // namespace
}  // namespace strata::embed
