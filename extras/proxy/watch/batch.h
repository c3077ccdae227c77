#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "node/proto/rpc.pb.h"
#include "rpc/api/stream.h"

namespace strata::proxy {

// The options that shape the responses to one client's watcher.
struct WatchSpec {
  int64_t id = 0;
  bool no_put = false;
  bool no_delete = false;
  bool progress_notify = false;
  bool fragment = false;
};

// One upstream response to a shared watcher. Its events are encoded once for
// each combination of filters. Used by one thread.
class Batch {
 public:
  enum class Kind {
    kEvents,
    kProgress,  // all events up to its revision have been delivered
    kEnded,     // the member has canceled the watcher, with a reason
    kMoved,     // no events; the readers must join another group
  };

  Batch(Kind kind, etcdserverpb::WatchResponse response);

  Kind kind() const { return kind_; }
  const etcdserverpb::WatchResponse& response() const { return response_; }
  size_t bytes() const { return bytes_; }
  // The first revision after this batch; 0 if it covers none.
  int64_t next() const { return next_; }

  // Returns the messages, if any, for a watcher whose next revision is `from`.
  // Fragments have at most about `max_bytes`. REQUIRES: kEvents or kProgress
  std::vector<rpc::StreamMessage> MessagesFor(const WatchSpec& spec,
                                              int64_t from,
                                              size_t max_bytes) const;

 private:
  using Encoded = std::shared_ptr<const std::string>;

  Encoded EventsFor(const WatchSpec& spec, int64_t from) const;
  // The part of a message before its events.
  std::string Head(int64_t id, bool fragment) const;
  std::vector<rpc::StreamMessage> Fragments(const WatchSpec& spec, int64_t from,
                                            size_t max_bytes) const;

  const Kind kind_;
  const etcdserverpb::WatchResponse response_;
  const size_t bytes_;
  int64_t next_ = 0;
  // Indexed by the filter: none, puts, deletes, both.
  mutable std::array<Encoded, 4> encoded_;
};

}  // namespace strata::proxy
