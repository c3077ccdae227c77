#pragma once

#include <atomic>
#include <optional>
#include <string_view>

#include "base/types.h"
#include "base/wire.h"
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

// The revision of the place in an encoded request, or 0. Skips over the rest.
inline Revision KnownRevisionIn(std::string_view request) {
  const auto find = [](std::string_view message, uint32_t number) {
    wire::Reader reader(message);
    for (wire::Field field; reader.Next(&field);) {
      if (field.number == number) return field;
    }
    return wire::Field{};
  };
  const wire::Field header =
      find(request, etcdserverpb::InternalRaftRequest::kHeaderFieldNumber);
  return Revision(static_cast<int64_t>(
      find(header.bytes, etcdserverpb::RequestHeader::kKnownRevisionFieldNumber)
          .varint));
}

// For a log that has no write: a request that only records the revision before
// it. It lists the alarms, which changes nothing.
inline etcdserverpb::InternalRaftRequest PlaceRequest(Revision revision) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_alarm();
  request.mutable_header()->set_known_revision(revision.value());
  return request;
}

// The log lacks the revisions of a sorted load (Store::Ingest). It has one of
// these requests before each piece, and one after it. Only they name the index
// of their place and have no ID.
inline etcdserverpb::InternalRaftRequest LoadRequest(const LogPlace& place) {
  etcdserverpb::InternalRaftRequest request = PlaceRequest(place.revision);
  request.mutable_header()->set_known_index(place.index.value());
  return request;
}
inline bool IsLoadRequest(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_alarm() && request.header().id() == 0 &&
         request.header().known_index() != 0;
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
