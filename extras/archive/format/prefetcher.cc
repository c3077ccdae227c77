#include "extras/archive/format/prefetcher.h"

#include <utility>

namespace strata::archive {

bool Prefetcher::Want(const ObjectInfo& object) {
  if (fetches_.contains(object.name)) return true;
  if (fetches_.size() >= width_ || bytes_ + object.bytes > kMaxBytes) {
    return false;
  }
  Fetch* const fetch = &fetches_[object.name];
  fetch->bytes = object.bytes;
  bytes_ += object.bytes;
  const size_t thread = started_++ % width_;
  if (thread == threads_.size()) threads_.push_back(NewThreadedLoop("fetch"));
  threads_[thread]->Post([this, fetch, name = object.name] {
    StatusOr<std::string> result = store_->Get(name);
    const MutexLock lock(&mutex_);
    fetch->result.emplace(std::move(result));
    fetched_.NotifyAll();
  });
  return true;
}

StatusOr<std::string> Prefetcher::Take(const std::string& name) {
  const auto found = fetches_.find(name);
  if (found == fetches_.end()) return store_->Get(name);
  const MutexLock lock(&mutex_);
  while (!found->second.result) fetched_.Wait(&mutex_);
  StatusOr<std::string> result = std::move(*found->second.result);
  bytes_ -= found->second.bytes;
  fetches_.erase(found);
  return result;
}

void Prefetcher::Clear() {
  while (!fetches_.empty()) {
    Take(std::string(fetches_.begin()->first)).status().IgnoreError();
  }
}

}  // namespace strata::archive
