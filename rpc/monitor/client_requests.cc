#include "rpc/monitor/client_requests.h"

#include "base/utf8.h"

namespace strata::rpc {

size_t ClientRequests::Find(std::string_view version) const {
  const size_t size = size_.load(std::memory_order_acquire);
  for (size_t at = 0; at < size; ++at) {
    if (seen_[at].version == version) return at;
  }
  return kVersions;
}

size_t ClientRequests::AddVersion(std::string_view version) {
  if (version.size() > kMaxVersionBytes) return 0;
  const MutexLock lock(&mutex_);
  const size_t found = Find(version);
  if (found < kVersions) return found;
  const size_t at = size_;
  if (at == kVersions) return 0;
  seen_[at].version = version;
  size_.store(at + 1, std::memory_order_release);
  return at;
}

Status ClientRequests::Add(bool is_stream, std::string_view version) {
  size_t at = version.empty() ? 0 : Find(version);
  if (at == kVersions) {
    if (!IsUtf8(version)) {
      return InvalidArgumentError("etcdserver: invalid client api version");
    }
    at = AddVersion(version);
  }
  Seen& seen = seen_[at];
  (is_stream ? seen.streams : seen.unary)
      .fetch_add(1, std::memory_order_relaxed);
  return Status::Ok();
}

std::vector<ClientRequests::Count> ClientRequests::Read() const {
  std::vector<Count> counts;
  const size_t size = size_.load(std::memory_order_acquire);
  for (size_t at = 0; at < size; ++at) {
    const Seen& seen = seen_[at];
    counts.push_back({seen.version, seen.unary, seen.streams});
  }
  return counts;
}

}  // namespace strata::rpc
