#include <memory>
#include <string_view>

#include "embed/local_db.h"
#include "embed/views.h"
#include "engine/errors.h"
#include "engine/keyspace/range_cursor.h"

namespace strata::embed {
namespace {

// Reads an iterator's pages from the engine. Between pages it holds no call, so
// Close does not wait for an iterator.
class CursorPageReader : public PageReader {
 public:
  CursorPageReader(CallGate* calls, const engine::PinnedReader* reader,
                   Revision revision, bool keys_only)
      : calls_(calls), reader_(reader), cursor_(revision, keys_only) {}

  Status Read(const Request& request, Page* page) override {
    constexpr std::string_view kNoEnd("\0", 1);
    const CallGate::Call call(calls_);
    if (call.refused()) return errors::Stopped();
    if (!request.continues) cursor_.Restart();
    const KeyRange range = {request.begin,
                            request.end.empty() ? kNoEnd : request.end};
    const auto source = [this](const RangeRequest& keys) {
      return reader_->Range(keys);
    };
    ASSIGN_OR_RETURN(page->more,
                     cursor_.Read(source, range, request.reverse, &page->kvs));
    return Status::Ok();
  }

 private:
  CallGate* const calls_;
  const engine::PinnedReader* const reader_;  // valid only inside a Call
  engine::RangeCursor cursor_;
};

}  // namespace

std::unique_ptr<PageReader> LocalView::NewPageReader(bool keys_only) const {
  return std::make_unique<CursorPageReader>(calls_.get(), reader_, revision_,
                                            keys_only);
}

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
