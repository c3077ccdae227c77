#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <unordered_map>

#include "base/mutex.h"
#include "base/status.h"
#include "rpc/api/stream.h"
#include "rpc/gateway/codec.h"

namespace strata::rpc {

// Converts the parts of a large message (StreamMessage::Part) to pieces of
// text that together are the message's JSON. Watchers of the same keys send the
// same parts at about the same time, so recent conversions are cached.
// Thread-safe.
class JsonParts {
 public:
  // `codec` is the same in every call.
  StatusOr<std::string> Encode(const Codec& codec, std::string bytes,
                               const StreamMessage::Part& part);

 private:
  using Cache = std::unordered_map<std::string, std::string>;

  StatusOr<std::string> EncodeCached(const Codec& codec, std::string bytes);

  Mutex mutex_;
  Cache cache_ GUARDED_BY(mutex_);
  std::deque<const std::string*> oldest_first_ GUARDED_BY(mutex_);  // its keys
  size_t bytes_ GUARDED_BY(mutex_) = 0;
};

}  // namespace strata::rpc
