#include "db/embed/views.h"

#include <memory>
#include <string_view>
#include <utility>

#include "db/embed/own_result.h"
#include "engine/errors.h"
#include "engine/keyspace/range_cursor.h"
#include "server/errors.h"

namespace strata::embed {
namespace {

// Reads an iterator's pages from the engine. Between pages it holds no call, so
// Close does not wait for an iterator.
class CursorPageReader : public PageReader {
 public:
  CursorPageReader(CallGate* calls, const engine::Keyspace* keyspace,
                   Revision revision, bool keys_only)
      : calls_(calls), cursor_(keyspace, revision, keys_only) {}

  Status Read(const Request& request, Page* page) override {
    constexpr std::string_view kNoEnd("\0", 1);
    const CallGate::Call call(calls_);
    if (call.refused()) return StoreClosedError();
    if (!request.continues) cursor_.Restart(request.expected_keys);
    const KeyRange range = {request.begin,
                            request.end.empty() ? kNoEnd : request.end};
    ASSIGN_OR_RETURN(page->more,
                     cursor_.Read(range, request.reverse, &page->kvs));
    return Status::Ok();
  }

 private:
  CallGate* const calls_;
  engine::RangeCursor cursor_;  // reads only inside a Call
};

}  // namespace

std::unique_ptr<PageReader> LocalView::NewPageReader(bool keys_only) const {
  return std::make_unique<CursorPageReader>(calls_.get(), keyspace_, revision_,
                                            keys_only);
}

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

bool ViewPins::empty() const {
  const MutexLock lock(&mutex_);
  return readers_.empty();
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
  if (call.refused()) return StoreClosedError();
  StatusOr<RangeResult> result = reader_->Range(request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

}  // namespace strata::embed
