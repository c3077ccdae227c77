#ifndef STRATA_RPC_API_ENCODE_WATCH_H_
#define STRATA_RPC_API_ENCODE_WATCH_H_

#include <cstdint>
#include <vector>

#include "engine/watch/watch_hub.h"
#include "rpc/api/encode.h"
#include "rpc/api/stream.h"

namespace strata {

// Encodes a response as one message, or as fragments. Every fragment but the
// last says that more follow, and a fragment with several events is smaller
// than `max_bytes`. Large events are referenced, not copied.
std::vector<StreamMessage> EncodeWatchResponse(ResponseHeader header,
                                               const WatchResponse& response,
                                               uint64_t max_bytes);

// Batches the small responses of one stream. Responses with the same events
// differ only in the watcher's id, so the rest is encoded once.
class WatchBatch {
 public:
  // `responses` estimates how many responses will be added.
  WatchBatch(const ResponseHeader& header, size_t responses)
      : header_(header), responses_(responses) {}

  // Adds `response` if it is small. Otherwise returns false and changes
  // nothing; use EncodeWatchResponse then. `response` must stay valid for later
  // calls of Add.
  bool Add(const WatchResponse& response, uint64_t max_bytes);

  bool empty() const { return batch_.empty(); }
  StreamBatch Take() { return std::move(batch_); }
  // The number of responses that were encoded rather than copied. For tests.
  size_t encoded() const { return encoded_; }

 private:
  bool HasSameEvents(const WatchResponse& response) const;

  ResponseHeader header_;
  const size_t responses_;
  StreamBatch batch_;
  size_t encoded_ = 0;
  // The last response encoded (null if created or cancelled) and its offsets.
  const WatchResponse* last_ = nullptr;
  size_t header_at_ = 0, id_at_ = 0, id_end_ = 0, end_ = 0;
};

}  // namespace strata

#endif  // STRATA_RPC_API_ENCODE_WATCH_H_
