#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/histogram.h"
#include "base/loop.h"

namespace etcdserverpb {
class InternalRaftRequest;
}

namespace strata::node {

// How long requests took, with etcd's names and bounds.
class RequestTimes {
 public:
  // The following two are bound to the node's loop: with a single writer,
  // counting costs next to nothing.

  // Records the time the store took to apply a request from the log.
  void AddApplied(const etcdserverpb::InternalRaftRequest& request, bool ok,
                  Duration took) {
    Add(request, ok, took, kBounds, &applied_);
  }
  // Records the total time since the request was proposed here. `decided` says
  // whether it was committed, whatever the store's result.
  void AddProposed(const etcdserverpb::InternalRaftRequest& request,
                   bool decided, Duration took) {
    Add(request, decided, took, kLongBounds, &proposed_);
  }
  // Records the store's time for a range that bypassed the log. Any thread.
  void AddRange(bool ok, Duration took) {
    ranges_[ok ? 1 : 0].AddSeconds(took);
  }
  // Records the total time of a read-only transaction. Any thread.
  void AddReadTxn(bool ok, Duration took) {
    read_txns_[ok ? 1 : 0].AddSeconds(took);
  }

  struct Value {
    std::string_view kind;  // "Put"
    bool ok;
    HistogramValue took;
  };
  // Only the kinds of request that occurred are returned. Any thread.
  std::vector<Value> Applied() const { return Read(applied_, kBounds); }
  std::vector<Value> Proposed() const { return Read(proposed_, kLongBounds); }
  HistogramValue Ranges(bool ok) const { return ranges_[ok ? 1 : 0].Read(); }
  HistogramValue ReadTxns(bool ok) const {
    return read_txns_[ok ? 1 : 0].Read();
  }

 private:
  static constexpr auto kBounds = DoublingBounds<20>(0.0001);
  static constexpr auto kLongBounds = DoublingBounds<14>(0.001);
  static constexpr size_t kKinds = 30;

  struct Series {
    std::array<std::atomic<uint64_t>, kBounds.size() + 1> counts = {};
    std::atomic<uint64_t> nanoseconds{0};
  };
  using ByKind = std::array<std::array<Series, 2>, kKinds>;  // [kind][ok]

  static void Add(const etcdserverpb::InternalRaftRequest& request, bool ok,
                  Duration took, std::span<const double> bounds, ByKind* all);
  static std::vector<Value> Read(const ByKind& all,
                                 std::span<const double> bounds);

  ByKind applied_ = {};
  ByKind proposed_ = {};
  std::array<Histogram, 2> ranges_ = {Histogram{kBounds}, Histogram{kBounds}};
  std::array<Histogram, 2> read_txns_ = {Histogram{kLongBounds},
                                         Histogram{kLongBounds}};
};

}  // namespace strata::node
