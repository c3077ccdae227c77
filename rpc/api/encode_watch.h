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

// Batches the small responses of one stream. A shared response is encoded once,
// and copied for each further watcher.
class WatchBatch {
 public:
  // `responses` estimates how many will be added.
  WatchBatch(const ResponseHeader& header, size_t responses)
      : header_(header), responses_(responses) {}

  // Adds a message for each watcher if the response is small. Otherwise returns
  // false and changes nothing; use EncodeWatchResponse then.
  bool Add(const SharedResponse& shared, uint64_t max_bytes);

  bool empty() const { return batch_.empty(); }
  StreamBatch Take() { return std::move(batch_); }

 private:
  ResponseHeader header_;
  const size_t responses_;
  StreamBatch batch_;
};

}  // namespace strata

#endif  // STRATA_RPC_API_ENCODE_WATCH_H_
