#include "embed/local_db.h"
#include "engine/errors.h"

namespace strata::embed {

StatusOr<RangeResult> LocalDb::Range(const RangeRequest& request) const {
  RETURN_IF_ERROR(CheckRangeRequest(request));
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  StatusOr<RangeResult> result = node_->store()->Range(request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

StatusOr<std::unique_ptr<WatchReader>> LocalDb::Watch(
    const WatchRequest& request) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  return readers_.New(node_->watch_hub(), watch_feeder_.get(), request);
}

Revision LocalDb::revision() const {
  const Call call(calls_.get());
  if (!call.refused()) return node_->store()->revision();
  const MutexLock lock(&node_mutex_);
  return node_ != nullptr ? node_->store()->revision() : last_revision_;
}

}  // namespace strata::embed
