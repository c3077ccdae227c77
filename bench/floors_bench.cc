// The least that the embedded store's design costs for one row, without any of
// the store: no index, no locks, and no calls through its interface.
//
//   bazel run //bench:floors_bench -- --benchmark_repetitions=9
//
// The files are in STRATA_BENCH_DIR, by default /tmp.
#include <benchmark/benchmark.h>

#include <algorithm>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/crc32c_copy.h"
#include "base/env.h"
#include "base/memory.h"
#include "base/random.h"
#include "bench/bare_sync.h"

namespace strata {
namespace {

constexpr size_t kWriteBytes = 256 << 10;

// The file has no name, so nothing is left behind.
std::unique_ptr<File> NewFile() {
  const std::string path = BenchScratch() + "-floors";
  auto file = Env::Posix()->Open(path, OpenMode::kCreateNew).value();
  CHECK_OK(Env::Posix()->Remove(path));
  return file;
}

// Appends `rows` copies of `row` in large writes, and returns a row's checksum.
uint32_t AppendRows(File* file, const std::string& row, size_t rows) {
  std::string buffer(kWriteBytes + row.size(), '\0');
  uint32_t checksum = 0;
  for (size_t end = 0, used = 0; rows-- > 0;) {
    checksum =
        crc32c::CopyLongAndExtend(0, row.data(), row.size(), &buffer[used]);
    used += row.size();
    if (used < kWriteBytes && rows > 0) continue;
    const size_t bytes = rows > 0 ? kWriteBytes : used;
    CHECK_OK(file->WriteAt(end, {buffer.data(), bytes}));
    end += bytes;
    used -= bytes;
    std::memmove(buffer.data(), buffer.data() + bytes, used);
  }
  return checksum;
}

// A store that keeps history puts each value into new pages of a file. One that
// keeps none overwrites the pages that it has, and the disk gets only their
// last state.
void Keep(benchmark::State& state, bool synced) {
  const std::string row(state.range(0), 'v');
  const int64_t rows = state.range(1);
  std::unique_ptr<File> file;
  while (state.KeepRunningBatch(rows)) {
    state.PauseTiming();
    file = NewFile();
    state.ResumeTiming();
    AppendRows(file.get(), row, rows);
    if (synced) CHECK_OK(file->Sync());
  }
}

// Reads each row of a mapped file once, from places that are known in advance:
// a verified copy, and then the user's own. In revision order, the rows of
// neighboring keys are `scattered`.
void Scan(benchmark::State& state, bool scattered) {
  constexpr size_t kGroupRows = 32, kLineBytes = 64;
  const size_t bytes = state.range(0);
  const size_t rows = state.range(1);
  const std::unique_ptr<File> file = NewFile();
  const uint32_t checksum =
      AppendRows(file.get(), std::string(bytes, 'v'), rows);
  const auto mapping = file->Map(rows * bytes, {}).value();
  std::vector<const char*> places;
  Random random(1);
  for (size_t i = 0; i < rows; ++i) {
    places.push_back(mapping->data() + i * bytes);
    if (scattered) std::swap(places[i], places[random.Below(i + 1)]);
  }
  const size_t head = std::min(bytes + kLineBytes, crc32c::kCopyAheadBytes);
  const size_t ahead = crc32c::kCopyAheadBytes / head;
  places.resize(rows + ahead + 2 * kGroupRows, places.back());
  std::string verified(bytes, '\0');
  std::string own = verified;
  const auto scan = [&] {
    for (size_t i = 0; i < rows; ++i) {
      // Prefetches that are close together overlap their TLB misses.
      for (size_t j = 0; i % kGroupRows == 0 && j < kGroupRows; ++j) {
        PrefetchLines(places[i + kGroupRows + j], 1);
      }
      PrefetchLines(places[i + ahead], head);
      CHECK(crc32c::CopyLongAndExtend(0, places[i], bytes, verified.data()) ==
            checksum);
      verified.copy(own.data(), bytes);
      benchmark::DoNotOptimize(own.data());
    }
  };
  scan();
  while (state.KeepRunningBatch(state.range(1))) scan();
}

// Key, value and revisions of the data sets in docs/benchmarks.md: values of
// 129 bytes, files, packages and documents.
void DataSets(benchmark::internal::Benchmark* rows) {
  rows->ArgNames({"bytes", "rows"})->UseRealTime();
  rows->Args({158, 32'768})->Args({237, 170'000});
  rows->Args({838, 66'000})->Args({7'540, 40'000});
}

BENCHMARK_CAPTURE(Scan, ordered, false)->Apply(DataSets);
BENCHMARK_CAPTURE(Scan, scattered, true)->Apply(DataSets);
BENCHMARK_CAPTURE(Keep, cached, false)->Apply(DataSets);
BENCHMARK_CAPTURE(Keep, synced, true)->Apply(DataSets);

}  // namespace
}  // namespace strata
