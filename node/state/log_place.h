#pragma once

#include <atomic>
#include <optional>

#include "base/types.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

// The store had `revision` after the entry `index`. Entries carry a recent
// place, so that a repair finds it without the database's root.
struct LogPlace {
  // Nothing if etcd or Strata 1.2 has proposed the request of `entry`.
  static std::optional<LogPlace> In(
      const etcdserverpb::InternalRaftRequest& request, LogIndex entry) {
    const etcdserverpb::RequestHeader& header = request.header();
    const LogIndex index(header.known_index());
    if (header.known_revision() <= 0 || index >= entry) return std::nullopt;
    return LogPlace{index == LogIndex() ? entry - 1 : index,
                    Revision(header.known_revision())};
  }
  friend bool operator==(const LogPlace&, const LogPlace&) = default;

  LogIndex index = {};
  Revision revision = {};
};

// For a log that has no write: a request that only records the revision before
// it. It lists the alarms, which changes nothing.
inline etcdserverpb::InternalRaftRequest PlaceRequest(Revision revision) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_alarm();
  request.mutable_header()->set_known_revision(revision.value());
  return request;
}

// The last place that was applied. One thread sets it, and any may read it.
class LastPlace {
 public:
  void Set(const LogPlace& place) {
    index_.store(0, std::memory_order_relaxed);
    revision_.store(place.revision.value(), std::memory_order_release);
    index_.store(place.index.value(), std::memory_order_release);
  }

  // Adds nothing during a Set: the next entry has a place again.
  void AddTo(etcdserverpb::RequestHeader* header) const {
    const uint64_t index = index_.load(std::memory_order_acquire);
    const int64_t revision = revision_.load(std::memory_order_acquire);
    if (index == 0 || index != index_.load(std::memory_order_relaxed)) return;
    header->set_known_index(index);
    header->set_known_revision(revision);
  }

 private:
  std::atomic<uint64_t> index_ = 0;  // 0: none, or it is changing
  std::atomic<int64_t> revision_ = 0;
};

}  // namespace strata::node
