#ifndef STRATA_BENCH_WATCH_LOAD_H_
#define STRATA_BENCH_WATCH_LOAD_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/measure/histogram.h"
#include "client/channel.h"

namespace strata::bench {

struct WatchLoadOptions {
  std::string target = "127.0.0.1:2379";
  int connections = 10;
  int streams = 100;
  int watchers = 1000;  // over all streams
  // One key for all, or each its own.
  bool distinct_keys = false;
  int64_t start_revision = 0;
};

// Watch streams that count their events without decoding them. One thread
// reads all streams.
class WatchLoad {
 public:
  explicit WatchLoad(const WatchLoadOptions& options) : options_(options) {}

  // Creates all watchers, and returns when the server has confirmed them.
  Status Start();
  uint64_t events() const { return counts_.events; }
  // Returns false on a timeout.
  bool WaitForEvents(uint64_t count, std::chrono::seconds patience) const;

 private:
  // The totals of all streams. It outlives them.
  struct Counts {
    std::atomic<uint64_t> events = 0;
    std::atomic<uint64_t> created = 0;
    std::atomic<uint64_t> failed = 0;
  };
  class Reader;

  const WatchLoadOptions options_;
  Counts counts_;
  std::unique_ptr<client::Channel> channel_;
  std::vector<std::unique_ptr<client::Stream>> streams_;  // destroyed first
};

// The key of the `i`th watcher.
std::string WatchedKey(const WatchLoadOptions& options, int i);

struct PacedPuts {
  Histogram latency;
  uint64_t puts = 0;
  double seconds = 0;
};

// Sends `rate` puts per second to the watchers' keys in turn, whatever their
// latency, with at most 256 in flight. If `rate` is 0, sends one at a time.
StatusOr<PacedPuts> PutPaced(const WatchLoadOptions& options, int rate,
                             std::chrono::milliseconds duration,
                             size_t value_bytes);

}  // namespace strata::bench

#endif  // STRATA_BENCH_WATCH_LOAD_H_
