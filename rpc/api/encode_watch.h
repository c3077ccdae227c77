#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "engine/watch/watch_hub.h"
#include "rpc/api/encode.h"
#include "rpc/api/stream.h"

namespace strata::rpc {

// Encodes a response as one message, or as fragments. Every fragment but the
// last says that more follow, and a fragment with several events is smaller
// than `max_bytes`. Large events are referenced, not copied.
//
// A message comes in parts of about `part_bytes` (StreamMessage::Part), so the
// memory used does not grow with the response. Used by one thread at a time.
class WatchEncoder {
 public:
  // Borrows `response`.
  WatchEncoder(const ResponseHeader& header,
               const engine::WatchResponse& response, uint64_t max_bytes,
               size_t part_bytes);

  // The next message or part. REQUIRES: !done()
  StreamMessage Next();
  bool done() const { return begun_ && next_.run == runs_.size(); }

 private:
  struct Position {
    size_t run = 0;
    size_t event = 0;

    bool operator==(const Position&) const = default;
  };

  const std::shared_ptr<const engine::WatchEvent>& At(Position at) const {
    return runs_[at.run][at.event];
  }
  void Advance(Position* at) const;
  // Adds the sizes of the events from next_ on to `*bytes`, as long as that
  // stays below `limit`, but at least one. Returns where it stopped.
  Position Measure(uint64_t limit, size_t* bytes) const;
  // Decides where the next message ends, and returns its bytes before the
  // events.
  std::string BeginMessage();

  const engine::WatchResponse& response_;
  const uint64_t max_bytes_;
  const size_t part_bytes_;
  const std::string front_;
  std::vector<std::span<const std::shared_ptr<const engine::WatchEvent>>> runs_;
  bool begun_ = false;
  Position next_;
  Position message_end_;
  size_t message_bytes_ = 0;
};

// Whether the response is worth sending in parts.
bool IsLargeWatchResponse(const engine::WatchResponse& response);

// Returns a WatchEncoder's entire output, as whole messages.
std::vector<StreamMessage> EncodeWatchResponse(
    ResponseHeader header, const engine::WatchResponse& response,
    uint64_t max_bytes);

// Batches the small responses of one stream. A shared response is encoded once,
// and copied for each further watcher.
class WatchBatch {
 public:
  // `responses` estimates how many will be added.
  WatchBatch(const ResponseHeader& header, size_t responses)
      : header_(header), responses_(responses) {}

  // Adds a message for each watcher if the response is small. Otherwise returns
  // false and changes nothing; use EncodeWatchResponse then.
  bool Add(const engine::SharedResponse& shared, uint64_t max_bytes);

  bool empty() const { return batch_.empty(); }
  StreamBatch Take() { return std::move(batch_); }

 private:
  ResponseHeader header_;
  const size_t responses_;
  StreamBatch batch_;
};

}  // namespace strata::rpc
