#include "rpc/gateway/json_parts.h"

#include <utility>

#include "base/check.h"

namespace strata::rpc {
namespace {

constexpr size_t kCachedPartBytes = 8 << 20;

}  // namespace

// Each part converts to {...,"events":[A,B]}. The first keeps its beginning and
// the last its end, and commas join the elements.
StatusOr<std::string> JsonParts::Encode(const Codec& codec, std::string bytes,
                                        const StreamMessage::Part& part) {
  ASSIGN_OR_RETURN(
      std::string text,
      part.first ? codec.Encode(bytes) : EncodeCached(codec, std::move(bytes)));
  CHECK(text.ends_with("]}")) << "a part must end with a repeated field";
  if (!part.last) text.resize(text.size() - 2);
  if (!part.first) text.replace(0, text.find('[') + 1, ",");
  return text;
}

StatusOr<std::string> JsonParts::EncodeCached(const Codec& codec,
                                              std::string bytes) {
  MutexLock lock(&mutex_);
  if (const auto found = cache_.find(bytes); found != cache_.end()) {
    return found->second;
  }
  lock.Unlock();
  ASSIGN_OR_RETURN(std::string text, codec.Encode(bytes));
  lock.Lock();
  const auto [added, is_new] = cache_.emplace(std::move(bytes), text);
  if (!is_new) return text;
  oldest_first_.push_back(&added->first);
  bytes_ += added->first.size() + text.size();
  while (bytes_ > kCachedPartBytes) {
    const auto oldest = cache_.find(*oldest_first_.front());
    bytes_ -= oldest->first.size() + oldest->second.size();
    cache_.erase(oldest);
    oldest_first_.pop_front();
  }
  return text;
}

}  // namespace strata::rpc
