// Measures `stratautl archive restore` on an archive of puts, and on one ten
// times as large: replay_bench STRATAUTL SCRATCH_DIR [PUTS]

#include <fcntl.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/testing/source.h"

namespace strata::archive {
namespace {

constexpr uint64_t kPutsPerKey = 4;
constexpr size_t kValueBytes = 256;

// One base of an empty store, and the puts in segments after it.
void WriteArchive(const std::string& directory, uint64_t puts) {
  CHECK_OK(Env::Posix()->MakeDirs(directory));
  const std::unique_ptr<Loop> clock = NewThreadedLoop("clock");
  const OpenedArchive opened =
      OpenArchive({.url = "file://" + directory},
                  {.env = Env::Posix(), .clock = clock.get()})
          .value();
  TestSource source(&opened.archive);
  Position at = source.Base().name.position;
  Random random(1);
  etcdserverpb::InternalRaftRequest request;
  SegmentBuilder segment;
  for (uint64_t put = 1; put <= puts; ++put) {
    request.mutable_header()->set_id(put);
    request.mutable_put()->set_key(
        "/registry/" + HexId(Random(random.Below(puts / kPutsPerKey)).Next()));
    std::string* const value = request.mutable_put()->mutable_value();
    for (value->clear(); value->size() < kValueBytes;) {
      AppendBig64(value, random.Next());
    }
    segment.Add(++at.index, Term(2), raft::EntryType::kNormal,
                request.SerializeAsString(), ++at.revision, at.time);
    if (!segment.full() && put < puts) continue;
    segment = SegmentBuilder(
        opened.archive.PutSegment(source.timeline().id, segment)->checksum);
  }
}

double Seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) +
         static_cast<double>(time.tv_usec) / 1e6;
}

void Measure(const std::string& stratautl, const std::string& scratch,
             uint64_t puts) {
  const std::string root = JoinPath(scratch, "replay-bench");
  CHECK_OK(Env::Posix()->RemoveAll(root));
  WriteArchive(root + "/archive", puts);
  std::vector<std::string> words = {
      stratautl,
      "archive",
      "restore",
      "file://" + root + "/archive",
      "--data-dir=" + root + "/data",
      "--initial-cluster=default=http://localhost:2380"};
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  posix_spawn_file_actions_t quiet;
  posix_spawn_file_actions_init(&quiet);
  posix_spawn_file_actions_addopen(&quiet, 1, "/dev/null", O_WRONLY, 0);
  const auto began = std::chrono::steady_clock::now();
  pid_t child = 0;
  CHECK_EQ(posix_spawn(&child, stratautl.c_str(), &quiet, nullptr,
                       arguments.data(), nullptr),
           0);
  int status = 0;
  rusage usage = {};
  CHECK(wait4(child, &status, 0, &usage) == child && status == 0);
  const std::chrono::duration<double> took =
      std::chrono::steady_clock::now() - began;
  posix_spawn_file_actions_destroy(&quiet);
  const auto count = static_cast<double>(puts);
  std::printf("%10.0f  %8.2f  %8.2f  %10.0f  %12ld\n", count, took.count(),
              Seconds(usage.ru_utime) + Seconds(usage.ru_stime),
              count / took.count(), usage.ru_maxrss / 1024);
  CHECK_OK(Env::Posix()->RemoveAll(root));
}

}  // namespace
}  // namespace strata::archive

int main(int argc, char** argv) {
  const uint64_t puts = argc == 4 ? std::stoull(argv[3]) : 500'000;
  if (argc < 3 || argc > 4 || argv[2][0] != '/' || puts < 100) {
    std::fputs("usage: replay_bench STRATAUTL /SCRATCH_DIR [PUTS]\n", stderr);
    return 1;
  }
  std::puts("      puts    time s     CPU s      puts/s  peak RSS MiB");
  for (const uint64_t count : {puts, 10 * puts}) {
    strata::archive::Measure(argv[1], argv[2], count);
  }
}
