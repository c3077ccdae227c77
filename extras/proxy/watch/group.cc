#include "extras/proxy/watch/group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/limits.h"

namespace strata::proxy {

Group::~Group() {
  CHECK(watchers_.empty());
  while (!kept_.empty()) DropFirst();
}

void Group::Add(Watcher* watcher) {
  CHECK(!ended_ && next_ <= watcher->next);
  watcher->group = this;
  watcher->sequence = first_ + kept_.size();
  watchers_.insert(watcher);
}

void Group::Remove(Watcher* watcher) {
  for (uint64_t i = std::max(watcher->sequence, first_);
       i < first_ + kept_.size(); ++i) {
    --kept_[i - first_].readers;
  }
  watcher->group = nullptr;
  watchers_.erase(watcher);
  DropRead();
}

void Group::Append(std::shared_ptr<const Batch> batch) {
  next_ = std::max(next_, batch->next());
  ended_ = batch->kind() == Batch::Kind::kEnded ||
           batch->kind() == Batch::Kind::kMoved;
  bytes_ += batch->bytes();
  *kept_bytes_ += batch->bytes();
  kept_.push_back({.batch = std::move(batch), .readers = watchers_.size()});
  while (kept_.size() > 1 && (kept_.size() > limits::kProxyKeptBatches ||
                              bytes_ > limits::kProxyKeptBytes ||
                              *kept_bytes_ > limits::kProxyKeptBytesOfAll)) {
    DropFirst();
  }
  for (Watcher* const watcher : watchers_) watcher->owner->OnReady(watcher);
}

std::shared_ptr<const Batch> Group::Read(const Watcher& watcher) const {
  const uint64_t place = watcher.sequence - first_;
  return HasLost(watcher) || place == kept_.size() ? nullptr
                                                   : kept_[place].batch;
}

void Group::Pass(Watcher* watcher) {
  --kept_[watcher->sequence - first_].readers;
  ++watcher->sequence;
  DropRead();
}

void Group::DropRead() {
  while (!kept_.empty() && kept_.front().readers == 0) DropFirst();
}

void Group::DropFirst() {
  bytes_ -= kept_.front().batch->bytes();
  *kept_bytes_ -= kept_.front().batch->bytes();
  kept_.pop_front();
  ++first_;
}

}  // namespace strata::proxy
