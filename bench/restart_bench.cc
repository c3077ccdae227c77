// How long a store takes to its first read after kill -9, by the number of
// keys, and the memory that it has then.
//
//   bazel run -c opt //bench:restart_bench -- --keys=10000000
//
// Keys have 32 bytes, values 256. Each start is a new process, with the
// database in the page cache ("warm") or evicted from it ("cold"). The files
// are in STRATA_BENCH_DIR.
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "base/random.h"
#include "bench/bare_sync.h"
#include "bench/measure/process_stat.h"
#include "strata.h"

namespace strata {
namespace {

using Clock = std::chrono::steady_clock;

constexpr uint64_t kLeastChanges = 55'000;  // for a file of the index

struct Options {
  uint64_t keys = 1'000'000;
  int rounds = 3;
  bool reuse = false;
};

std::string Key(uint64_t i) {
  const std::string number = std::to_string(i);
  return "/registry/pods/" + std::string(17 - number.size(), '0') + number;
}

// Runs `work` in a process that ends as by kill -9.
void InProcess(const std::function<void()>& work) {
  std::fflush(stdout);  // or both would print the buffered output
  const pid_t child = fork();
  if (child == 0) {
    work();
    std::fflush(stdout);
    kill(getpid(), SIGKILL);
  }
  int status;
  CHECK_EQ(waitpid(child, &status, 0), child);
  CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

// It is never closed: its process is killed.
Db* Open(const std::string& directory) {
  auto db = Db::Open(directory, {.durability = {.mode = DurabilityMode::kNone},
                                 .quota_bytes = -1});
  CHECK_OK(db);
  return db->release();
}

// Puts random keys until an index file has been written.
void PutUntilIndexed(Db* db, const std::string& directory,
                     const Options& options, Random* random) {
  const auto files = [&] {
    const auto names = Env::Posix()->List(JoinPath(directory, "member/index"));
    return names.ok() ? *names : std::vector<std::string>();
  };
  const std::vector<std::string> before = files();
  const std::string value(256, 'v');
  for (uint64_t i = 0; i < std::max(options.keys / 90, kLeastChanges); ++i) {
    CHECK_OK(db->Put(Key(random->Below(options.keys)), value));
  }
  const auto end = Clock::now() + std::chrono::minutes(5);
  while (Clock::now() < end && files() == before) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
}

void Fill(const std::string& directory, const Options& options) {
  Db* const db = Open(directory);
  const std::string value(256, 'v');
  for (uint64_t i = 0; i < options.keys; ++i) {
    CHECK_OK(db->Put(Key(i * 7919 % options.keys), value));
  }
  Random random(1);
  // The first file may have been begun while the store was filled.
  PutUntilIndexed(db, directory, options, &random);
  PutUntilIndexed(db, directory, options, &random);
}

// Makes slightly fewer changes than would trigger the next index file.
void Change(const std::string& directory, const Options& options) {
  Db* const db = Open(directory);
  const std::string value(256, 'v');
  Random random(2);
  for (uint64_t i = 0; i < std::max(options.keys / 120, kLeastChanges / 2);
       ++i) {
    CHECK_OK(db->Put(Key(random.Below(options.keys)), value));
  }
}

// Evicts all files below `path` from the page cache, as a reboot does.
void DropPages(const std::string& path) {
  const auto names = Env::Posix()->List(path);
  if (names.ok()) {
    for (const std::string& name : *names) DropPages(JoinPath(path, name));
    return;
  }
  const int fd = open(path.c_str(), O_RDONLY);
  CHECK(fd >= 0);
  CHECK_EQ(fsync(fd), 0);
  CHECK_EQ(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
  close(fd);
}

void Start(const char* name, const std::string& directory,
           const Options& options, uint64_t seed) {
  Random random(seed);
  const Clock::time_point begin = Clock::now();
  Db* const db = Open(directory);
  const auto read = db->Get(Key(random.Below(options.keys)));
  const std::chrono::duration<double, std::milli> took = Clock::now() - begin;
  CHECK_OK(read);
  CHECK(read->has_value());
  std::printf("%s: %.0f ms to the first read, %lu MB of private memory\n", name,
              took.count(), bench::ReadProcessStat().rss_anon_bytes >> 20);
}

void Run(const Options& options) {
  const std::string directory = JoinPath(BenchScratch(), "restart");
  if (!options.reuse) {
    CHECK_OK(Env::Posix()->RemoveAll(directory));
    InProcess([&] { Fill(directory, options); });
  }
  const auto starts = [&] {
    for (int round = 0; round < options.rounds; ++round) {
      const auto seed = static_cast<uint64_t>(round);
      DropPages(directory);
      InProcess([&] { Start("cold", directory, options, seed); });
      InProcess([&] { Start("warm", directory, options, seed); });
    }
  };
  std::puts("The index has just been written to its file:");
  starts();
  InProcess([&] { Change(directory, options); });
  std::puts("Almost as many changes later as it is written again after:");
  starts();
}

}  // namespace
}  // namespace strata

int main(int argc, char** argv) {
  CLI::App app("How long a store takes to its first read after kill -9.");
  strata::Options options;
  app.add_option("--keys", options.keys);
  app.add_option("--rounds", options.rounds);
  app.add_flag("--reuse", options.reuse, "take the store of the last run");
  CLI11_PARSE(app, argc, argv);
  strata::Run(options);
  return 0;
}
