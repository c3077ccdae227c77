#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/histogram.h"
#include "base/logger.h"
#include "base/loop.h"
#include "node/stats/slow_log.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "strata/level.h"

namespace strata::rpc {

// The counters of one method, named after Go's gRPC metrics. Thread-safe.
struct CallStats {
  static constexpr size_t kCodes = 17;  // the number of values of Code

  // `path` is like "/etcdserverpb.KV/Range". CHECKs that the method exists.
  explicit CallStats(std::string_view path);

  // Counts a call that was refused before it reached the observer.
  void CountRefused(Code code);

  // Message counts. A successful unary call has one message each way.
  uint64_t received() const;
  uint64_t sent() const;
  // How long calls took, in seconds.
  HistogramValue handling() const;
  // Like handling(), for only the successful or the failed calls, with the
  // bounds of etcd_server_request_duration_seconds.
  HistogramValue took(bool ok) const;

  std::string service;
  std::string method;
  std::string type;  // unary, server_stream or bidi_stream

  std::atomic<uint64_t> started{0};
  std::array<std::atomic<uint64_t>, kCodes> handled = {};
  std::atomic<uint64_t> stream_received{0};  // messages of streams
  std::atomic<uint64_t> stream_sent{0};
  std::atomic<uint64_t> received_bytes{0};
  std::atomic<uint64_t> sent_bytes{0};

  // Bounds of handling(), as those of Prometheus' clients: 5 ms to 10 s.
  static constexpr std::array<double, 11> kSeconds = {
      0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10};
  static constexpr auto kDoubling = DoublingBounds<14>(0.001);  // of took()
  // Counts the calls between each bound and the next. Nearly all calls are
  // within the first bound; their count is derived from `handled`.
  template <size_t size>
  using Slower = std::array<std::atomic<uint64_t>, size>;
  Slower<kSeconds.size()> slower = {};
  std::array<Slower<kDoubling.size()>, 2> slower_by_outcome = {};  // [ok]
  std::atomic<uint64_t> total_nanoseconds{0};
  std::atomic<uint64_t> failed_nanoseconds{0};  // part of the total
};

// Counts calls from every transport, and logs unary calls that take longer than
// `warning_duration` (0: never). Errors are counted and returned with the codes
// that etcd sends at `level` (sent_status.h). Must outlive the methods that
// Observe returns.
class CallObserver {
 public:
  CallObserver(Duration warning_duration, Loop* clock, Logger* logger,
               Level level)
      : slow_log_(warning_duration, clock, logger), level_(level) {}

  std::vector<UnaryMethod> Observe(std::vector<UnaryMethod> methods);
  std::vector<StreamMethod> Observe(std::vector<StreamMethod> streams);

  const std::vector<std::unique_ptr<CallStats>>& stats() const {
    return stats_;
  }
  // For example Find("etcdserverpb.KV", "Range"). Null if not observed.
  const CallStats* Find(std::string_view service,
                        std::string_view method) const;
  CallStats* Find(std::string_view path);

 private:
  CallStats* Add(std::string_view path);

  node::SlowLog slow_log_;
  const Level level_;
  std::vector<std::unique_ptr<CallStats>> stats_;
};

}  // namespace strata::rpc
