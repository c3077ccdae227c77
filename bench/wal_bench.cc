// Durable appends to the log, each compared with a bare pwrite and fdatasync of
// the same size on a file of zeros, which is the disk's floor at that moment.
// OpenAndReplay compares a program's log with a plain read instead.
//
//   bazel run -c opt //bench:wal_bench -- --benchmark_repetitions=5
//
// p50_us and bare_p50_us are per sync, and ratio_p50 is their quotient. p10 is
// the least affected by other work on the machine. The files are in
// STRATA_BENCH_DIR, by default /tmp.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "base/limits.h"
#include "base/logger.h"
#include "base/loop.h"
#include "bench/bare_sync.h"
#include "raft/types.h"
#include "strata/wal.h"
#include "wal/wal.h"

namespace strata {
namespace {

constexpr uint64_t kEntryBytes = 256;
// Of an entry in the log: length, record, raftpb.Entry.
constexpr uint64_t kFramedBytes = 288;

std::unique_ptr<Wal> NewWal(const std::string& directory, Loop* background) {
  CHECK_OK(Env::Posix()->RemoveAll(directory));
  auto wal = Wal::Create(Env::Posix(), directory, "metadata",
                         WalOptions{.background = background}, Logger::Null());
  CHECK_OK(wal.status());
  return *std::move(wal);
}

void DurableAppend(benchmark::State& state) {
  const std::string directory = JoinPath(BenchScratch(), "wal");
  const auto background = NewThreadedLoop("wal-background");
  std::unique_ptr<Wal> wal = NewWal(directory, background.get());
  BareFile bare;
  // Two segments are being filled with zeros in the background.
  std::this_thread::sleep_for(std::chrono::seconds(5));
  std::vector<raft::Entry> entries(static_cast<size_t>(state.range(0)));
  for (raft::Entry& entry : entries) {
    entry.term = Term(1);
    entry.data.assign(kEntryBytes, 'x');
  }
  const std::string batch(entries.size() * kFramedBytes, 'x');
  const raft::HardState hard_state{.term = Term(1), .vote = MemberId(1)};
  uint64_t index = 0;
  Times bare_times;
  Times wal_times;
  for (auto _ : state) {
    bare_times.Add([&] { bare.WriteAndSync(batch); });
    for (raft::Entry& entry : entries) entry.index = LogIndex(++index);
    wal_times.Add([&] {
      wal->Append(entries, hard_state);
      CHECK_OK(wal->Sync());
    });
  }
  CompareWithBare(bare_times, wal_times, &state);
  wal.reset();
  CHECK_OK(Env::Posix()->RemoveAll(directory));
}

// Only the CPU time: the disk completes every write immediately.
void WalAppendWithoutSync(benchmark::State& state) {
  Env* const env = Env::Posix();
  const std::string directory = JoinPath(BenchScratch(), "wal");
  CHECK_OK(env->RemoveAll(directory));
  auto wal = *Wal::Create(env, directory, "metadata",
                          WalOptions{.fsync = false}, Logger::Null());
  const std::string entry = raft::EncodeEntry(
      {.term = Term(1), .index = LogIndex(1), .data = std::string(256, 'x')});
  uint64_t index = 0;
  for (auto _ : state) {
    for (int64_t i = 0; i < state.range(0); ++i) {
      wal->AppendEncoded(LogIndex(++index), Term(1), entry);
    }
    CHECK_OK(wal->Sync());
    if (wal->GetStats().segments > 3) {
      CHECK_OK(wal->ReleaseTo(LogIndex(index), 1));
    }
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
  wal.reset();
  CHECK_OK(env->RemoveAll(directory));
}

void CreateAndClose(benchmark::State& state) {
  Env* const env = Env::Posix();
  const std::string directory = JoinPath(BenchScratch(), "wal");
  const auto background = NewThreadedLoop("wal-background");
  for (auto _ : state) {
    const auto wal = NewWal(directory, background.get());
    benchmark::DoNotOptimize(wal.get());
  }
  CHECK_OK(env->RemoveAll(directory));
}

// Reads the files of a log, without looking at their bytes.
void ReadPlainly(const std::string& directory, uint64_t bytes) {
  Env* const env = Env::Posix();
  std::string block(256 << 10, '\0');
  for (const std::string& name : env->List(directory).value()) {
    if (!name.ends_with(".wal")) continue;
    const auto file =
        env->Open(JoinPath(directory, name), OpenMode::kReadOnly).value();
    const uint64_t end = std::min(bytes, file->Size().value());
    for (uint64_t at = 0; at < end; at += block.size()) {
      CHECK_OK(
          file->ReadAt(at, std::min(block.size(), end - at), block.data()));
    }
    bytes -= end;
  }
}

// Opens, replays and closes a program's log that is in the page cache. The
// floor, `bare`, reads as many bytes as the records have.
void OpenAndReplay(benchmark::State& state) {
  const std::string record(static_cast<size_t>(state.range(0)), 'x');
  const auto bytes = static_cast<uint64_t>(state.range(1)) * 1'000'000;
  const std::string directory = JoinPath(BenchScratch(), "program");
  CHECK_OK(Env::Posix()->RemoveAll(directory));
  auto log = WriteAheadLog::Open(directory).value();
  while (log->next() <= bytes / record.size()) CHECK_OK(log->Append(record));
  log.reset();
  const auto visit = [](uint64_t, std::string_view data) {
    benchmark::DoNotOptimize(data);
    return Status::Ok();
  };
  Times bare_times;
  Times log_times;
  for (auto _ : state) {
    bare_times.Add([&] { ReadPlainly(JoinPath(directory, "wal"), bytes); });
    log_times.Add([&] {
      CHECK_OK(WriteAheadLog::Open(directory).value()->Replay(1, visit));
    });
  }
  CompareWithBare(bare_times, log_times, &state);
  CHECK_OK(Env::Posix()->RemoveAll(directory));
}

BENCHMARK(OpenAndReplay)
    ->ArgNames({"record_bytes", "megabytes"})
    ->ArgsProduct({{100, 16 << 10}, {80, 800}})
    ->Iterations(9)
    ->UseRealTime()
    ->Unit(benchmark::kMillisecond);
BENCHMARK(DurableAppend)->Arg(1)->Arg(64)->UseRealTime();
BENCHMARK(WalAppendWithoutSync)->Arg(1)->Arg(64)->UseRealTime();
BENCHMARK(CreateAndClose)->UseRealTime()->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace strata

BENCHMARK_MAIN();
