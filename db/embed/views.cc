#include "db/embed/views.h"

#include <memory>
#include <string_view>
#include <utility>

#include "base/host/threads.h"
#include "db/embed/own_result.h"
#include "engine/arena.h"
#include "engine/errors.h"
#include "engine/keyspace/range_cursor.h"
#include "engine/store/past_range.h"
#include "engine/store/past_reader.h"
#include "server/errors.h"

namespace strata::embed {
namespace {

// Reads an iterator's pages from the engine. Between pages it holds no call, so
// Close does not wait for an iterator.
class CursorPageReader : public PageReader {
 public:
  CursorPageReader(CallGate* calls, ViewPins::Hold* hold,
                   const engine::Keyspace* keyspace, Revision revision,
                   bool keys_only)
      : calls_(calls),
        hold_(hold),
        keyspace_(keyspace),
        revision_(revision),
        keys_only_(keys_only) {}
  ~CursorPageReader() override {
    const CallGate::Call call(calls_);
    if (call.refused() || cursor_ == nullptr) return;
    keyspace_->cursors.Return(std::move(cursor_));
  }

  Status Read(const Request& request, Page* page) override {
    constexpr std::string_view kNoEnd("\0", 1);
    const CallGate::Call call(calls_);
    if (call.refused()) return StoreClosedError();
    hold_->Touch();
    if (cursor_ == nullptr) {
      cursor_ = keyspace_->cursors.Take(revision_, keys_only_);
    }
    if (!request.continues) cursor_->Restart(request.expected_keys);
    const KeyRange range = {request.begin,
                            request.end.empty() ? kNoEnd : request.end};
    ASSIGN_OR_RETURN(page->more,
                     cursor_->Read(range, request.reverse, &page->kvs));
    return Status::Ok();
  }

 private:
  CallGate* const calls_;
  ViewPins::Hold* const hold_;
  const engine::Keyspace* const keyspace_;  // valid only inside a Call
  const Revision revision_;
  const bool keys_only_;
  std::unique_ptr<engine::RangeCursor> cursor_;  // reads only inside a Call
};

// The same for a kept revision, where a row costs more, so pages grow slowly.
class KeptPageReader : public PageReader {
 public:
  KeptPageReader(CallGate* calls, ViewPins::Hold* hold,
                 const engine::PinnedReader* reader, Revision revision,
                 bool keys_only)
      : calls_(calls),
        hold_(hold),
        reader_(reader),
        revision_(revision),
        keys_only_(keys_only) {}

  Status Read(const Request& request, Page* page) override {
    constexpr size_t kFirstPageKeys = 10;
    const CallGate::Call call(calls_);
    if (call.refused()) return StoreClosedError();
    hold_->Touch();
    if (!request.continues || keys_ == nullptr) {
      keys_ = std::make_unique<engine::PastKeys>(
          engine::keep::KeySpan{std::string(request.begin),
                                std::string(request.end)},
          revision_, request.reverse);
      read_ = 0;
    }
    reader_->CountRanges(1);
    bytes_.Clear();
    const auto add = [&](KeyValue kv) {
      kv.key = bytes_.Copy(kv.key);
      kv.value = keys_only_ ? std::string_view() : bytes_.Copy(kv.value);
      page->kvs.push_back(kv);
      return true;
    };
    while (page->kvs.empty() && !keys_->done()) {
      engine::PastReader past(*reader_);
      RETURN_IF_ERROR(keys_->ReadSome(&past, kFirstPageKeys + read_ / 2, add));
    }
    read_ += page->kvs.size();
    page->more = !keys_->done();
    return Status::Ok();
  }

 private:
  CallGate* const calls_;
  ViewPins::Hold* const hold_;
  const engine::PinnedReader* const reader_;  // valid only inside a Call
  const Revision revision_;
  const bool keys_only_;
  std::unique_ptr<engine::PastKeys> keys_;
  size_t read_ = 0;  // since the last seek
  engine::Arena bytes_;
};

}  // namespace

std::unique_ptr<PageReader> LocalView::NewPageReader(bool keys_only) const {
  if (is_kept_)
    return std::make_unique<KeptPageReader>(calls_.get(), &hold_, reader_,
                                            revision_, keys_only);
  return std::make_unique<CursorPageReader>(calls_.get(), &hold_, keyspace_,
                                            revision_, keys_only);
}

ViewPins::Hold::Hold(std::shared_ptr<ViewPins> pins,
                     std::shared_ptr<engine::PinnedReader> reader)
    : pins_(std::move(pins)), reader_(std::move(reader)) {
  const MutexLock lock(&pins_->mutex_);
  link_ = &pins_->first_;
  next_ = std::exchange(*link_, this);
  if (next_ != nullptr) next_->link_ = &next_;
}

// The reader is released under the mutex, so that Close waits for that.
ViewPins::Hold::~Hold() {
  const MutexLock lock(&pins_->mutex_);
  if (reader_ == nullptr) return;
  *link_ = next_;
  if (next_ != nullptr) next_->link_ = link_;
  reader_.reset();
}

bool ViewPins::empty() const {
  const MutexLock lock(&mutex_);
  return first_ == nullptr;
}

std::function<bool()> ViewPins::WatchForIdle() {
  constexpr Duration kIdleTime = std::chrono::seconds(1);
  {
    const MutexLock lock(&mutex_);
    for (Hold* hold = first_; hold != nullptr; hold = hold->next_)
      hold->idle_since_ = hold->idle_since_.value_or(MonotonicNow());
  }
  return [this, kIdleTime] {
    const Time now = MonotonicNow();
    const MutexLock lock(&mutex_);
    for (Hold* hold = first_; hold != nullptr; hold = hold->next_) {
      if (hold->idle_since_ && hold->used_.exchange(false))
        hold->idle_since_ = now;
      if (now - hold->idle_since_.value_or(now) >= kIdleTime) return true;
    }
    return false;
  };
}

void ViewPins::Close() {
  const MutexLock lock(&mutex_);
  for (; first_ != nullptr; first_ = first_->next_) first_->reader_.reset();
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
  Touch();
  RETURN_IF_ERROR(CheckRangeRequest(request));
  const CallGate::Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  StatusOr<RangeResult> result = engine::ReadPastRange(*reader_, request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

StatusOr<ViewSource::Deadlines> LocalView::ReadDeadlines(
    std::span<const std::string_view> keys) const {
  const CallGate::Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  Deadlines deadlines;
  while (reader_->has_deadlines() && deadlines.size() < keys.size()) {
    RETURN_IF_ERROR(
        engine::ReadPastDeadlines(*reader_, keys, revision_, &deadlines));
  }
  return deadlines;
}

}  // namespace strata::embed
