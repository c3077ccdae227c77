#include "embed/views.h"

#include <memory>
#include <utility>

#include "embed/local_db.h"
#include "embed/own_result.h"
#include "engine/errors.h"
#include "server/errors.h"

namespace strata::embed {

const engine::PinnedReader* ViewPins::Add(
    std::shared_ptr<engine::PinnedReader> reader) {
  const engine::PinnedReader* const added = reader.get();
  const MutexLock lock(&mutex_);
  readers_.emplace(added, std::move(reader));
  return added;
}

void ViewPins::Remove(const engine::PinnedReader* reader) {
  const MutexLock lock(&mutex_);
  readers_.erase(reader);
}

void ViewPins::Close() {
  const MutexLock lock(&mutex_);
  readers_.clear();
}

Status CheckRangeRequest(const RangeRequest& request) {
  if (request.range.key.empty()) return errors::EmptyKey();
  if (request.sort_order < SortOrder::kNone ||
      request.sort_order > SortOrder::kDescend ||
      request.sort_target < SortTarget::kKey ||
      request.sort_target > SortTarget::kValue) {
    return errors::InvalidSortOption();
  }
  return Status::Ok();
}

StatusOr<RangeResult> LocalView::Range(const RangeRequest& request) const {
  RETURN_IF_ERROR(CheckRangeRequest(request));
  const CallGate::Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  StatusOr<RangeResult> result = reader_->Range(request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

StatusOr<ReadView> LocalDb::NewView(Revision revision) const {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  std::shared_ptr<engine::PinnedReader> reader = node_->store()->Pin();
  if (revision <= Revision()) revision = reader->revision();
  if (revision > reader->revision()) return errors::FutureRevision();
  if (revision < reader->compacted()) return errors::Compacted();
  return ReadView(
      std::make_shared<LocalView>(calls_, pins_, std::move(reader), revision));
}

}  // namespace strata::embed
