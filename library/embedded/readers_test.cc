// Readers on several threads: they share no mutex, and their views hold against
// compactions, erasures and Close.
#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <filesystem>
#include <latch>
#include <map>
#include <thread>

#include "base/check.h"
#include "base/status.h"
#include "base/thread_shards.h"
#include "strata/db.h"

namespace {

// Leaves a mark in each mutex that its thread locks. Addresses would not
// identify them, because short-lived ones reuse theirs.
struct Marker {
  int16_t own = 0;          // 0: off
  size_t met_previous = 0;  // locks that found the mark `own - 1`
};
thread_local Marker marker;

}  // namespace

// The linker's --wrap needs these names.
extern "C" int __real_pthread_mutex_lock(pthread_mutex_t* mutex);
extern "C" int __wrap_pthread_mutex_lock(pthread_mutex_t* mutex) {
  const int result = __real_pthread_mutex_lock(mutex);
  // glibc uses this field only in adaptive mutexes.
  if (marker.own != 0 &&
      std::exchange(mutex->__data.__spins, marker.own) == marker.own - 1)
    ++marker.met_previous;
  return result;
}

namespace strata::embed {
namespace {

constexpr int kKeys = 20;

// The mutexes that `read` locks on both of two threads, once caches are filled.
size_t CountCommonMutexes(const std::function<void()>& read) {
  static int16_t marks = 0;
  const auto run = [&read] {
    for (int i = 0; i < 3; ++i) read();
    marker.own = ++marks;
    read();
    return std::exchange(marker, {}).met_previous;
  };
  run();
  std::optional<size_t> common;
  for (const size_t first = ThreadShards::ThreadNumber(); !common;) {
    std::jthread([&] {
      if (ThreadShards::ThreadNumber() != first) common = run();
    }).join();
  }
  return *common;
}

// Each revision writes all keys. Half of the values are too long for the index.
std::string ValueAt(int key, Revision revision) {
  return std::to_string(revision.value()) +
         std::string(key % 2 == 0 ? 9 : 300, '.');
}

// Fails the test for a wrong answer.
Status CheckView(const ReadView& view) {
  Iterator rows = view.NewIterator();
  int count = 0;
  for (const KeyValue& kv : rows) {
    EXPECT_EQ(kv.value, ValueAt(count++, view.revision()));
    ASSIGN_OR_RETURN(const auto found, view.Get(kv.key));
    EXPECT_TRUE(found && (*found)->value == kv.value);
  }
  EXPECT_TRUE(count == kKeys || !rows.status().ok());
  return rows.status();
}

class ReadersTest : public testing::TestWithParam<Compression> {
 protected:
  ReadersTest() {
    std::filesystem::remove_all(directory_);
    Open();
  }

  void Open(DbOptions options = {}) {
    options.compression = GetParam();
    options.durability.mode = DurabilityMode::kNone;
    db_ = nullptr;
    db_ = Db::Open(directory_, options).value();
  }

  Revision Write() {
    WriteBatch batch;
    for (int i = 0; i < kKeys; ++i)
      batch.Put(std::to_string(10 + i), ValueAt(i, db_->revision() + 1));
    return db_->Write(batch).value().revision;
  }

  const std::string directory_ = testing::TempDir() + "/readers";
  std::unique_ptr<Db> db_;
};
INSTANTIATE_TEST_SUITE_P(Stores, ReadersTest,
                         testing::Values(Compression::kNone,
                                         Compression::kZstd));

TEST_P(ReadersTest, TheyShareNoMutex) {
  CHECK_OK(db_->Keep({"", Duration::max()}));
  const Revision kept = Write();
  const Timestamp time = db_->History("11").value().at(0).time.value();
  CHECK_OK(db_->Compact(Write()));
  CHECK_OK(db_->Shrink());
  EXPECT_GT(CountCommonMutexes([&] { Write(); }), 0U);

  const std::map<std::string, std::function<Status()>> reads = {
      {"get", [&] { return db_->Get("11").status(); }},
      {"range", [&] { return db_->Range({.range = {"1", "2"}}).status(); }},
      {"view", [&] { return CheckView(db_->NewView().value()); }},
      {"kept view", [&] { return CheckView(db_->NewView(kept).value()); }},
      {"view at a time",
       [&] { return CheckView(db_->NewViewAt(time).value()); }},
      {"history", [&] { return db_->History("11").status(); }}};
  const auto expect_none = [&reads](const char* mode) {
    for (const auto& read : reads) {
      EXPECT_EQ(CountCommonMutexes([&] { CHECK_OK(read.second()); }), 0U)
          << read.first << ", " << mode;
    }
  };
  Open();
  expect_none("writable");
  Open({.read_only = true});
  expect_none("read-only");
  Open({.shared = true});
  expect_none("shared");
}

TEST_P(ReadersTest, ViewsStayWholeDuringCompactionsAndErasures) {
  Write();
  std::atomic<int> checked = 0;
  std::vector<std::jthread> readers(3);
  for (std::jthread& reader : readers) {
    reader = std::jthread([&](const std::stop_token& stop) {
      for (ReadView older = db_->NewView().value(); !stop.stop_requested();
           ++checked) {
        const ReadView view = std::exchange(older, db_->NewView().value());
        EXPECT_EQ(CheckView(view), Status::Ok());
        std::this_thread::yield();
      }
    });
  }
  for (int i = 1; i <= 30; ++i) {
    for (checked = 0; checked == 0;) std::this_thread::yield();
    CHECK_OK(db_->Compact(Write()));
    if (i % 10 == 0) CHECK_OK(db_->EraseCompacted());
  }
}

TEST_P(ReadersTest, APurgeFindsTheViewOfAThreadThatHasEnded) {
  Write();
  std::optional<ReadView> view;
  std::jthread([&] { view = db_->NewView().value(); }).join();
  Write();
  EXPECT_EQ(db_->Purge({"11"}).value().remnants.at(0).kind,
            Remnant::Kind::kReader);
  EXPECT_EQ(CheckView(view.value()), Status::Ok());
  view.reset();
  EXPECT_TRUE(db_->Purge({"11"}).value().remnants.empty());
}

TEST_P(ReadersTest, ViewsAreReadAndDestroyedWhileTheirDbIs) {
  constexpr int kThreads = 4;
  Write();
  for (int round = 0; round < 20; ++round) {
    Open({.read_only = round % 2 == 0});
    std::latch started(kThreads);
    std::vector<std::jthread> readers(kThreads);
    for (std::jthread& reader : readers) {
      reader = std::jthread([&] {
        std::vector<ReadView> views;
        while (views.size() < 200) views.push_back(db_->NewView().value());
        started.count_down();
        for (; !views.empty(); views.pop_back()) {
          const Status read = CheckView(views.back());
          EXPECT_TRUE(read.ok() || read.code() == Code::kUnavailable) << read;
        }
      });
    }
    started.wait();
    db_ = nullptr;
  }
}

}  // namespace
}  // namespace strata::embed
