#include "library/embedded/views.h"

#include <array>
#include <memory>
#include <string_view>
#include <utility>

#include "base/host/threads.h"
#include "base/mutex.h"
#include "base/thread_shards.h"
#include "engine/arena.h"
#include "engine/errors.h"
#include "engine/history/read/past_range.h"
#include "engine/history/read/past_reader.h"
#include "engine/read/key_copy.h"
#include "engine/read/range_cursor.h"
#include "library/embedded/own_result.h"
#include "library/embedded/store_reads.h"
#include "node/common/errors.h"

namespace strata::embed {
namespace {

// Reads an iterator's pages from the engine. Between pages it holds no call, so
// Close does not wait for an iterator.
class CursorPageReader : public PageReader {
 public:
  CursorPageReader(ViewPins::Hold* hold, const engine::Keyspace* keyspace,
                   Revision revision, bool keys_only)
      : hold_(hold),
        keyspace_(keyspace),
        revision_(revision),
        keys_only_(keys_only) {}
  ~CursorPageReader() override {
    const CallGate::Call call(hold_->calls());
    if (call.refused() || cursor_ == nullptr) return;
    keyspace_->cursors.Return(std::move(cursor_));
  }

  Status Read(const Request& request, Page* page) override {
    constexpr std::string_view kNoEnd("\0", 1);
    const CallGate::Call call(hold_->calls());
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
  ViewPins::Hold* const hold_;
  const engine::Keyspace* const keyspace_;  // valid only inside a Call
  const Revision revision_;
  const bool keys_only_;
  std::unique_ptr<engine::RangeCursor> cursor_;  // reads only inside a Call
};

// The same for a kept revision, where a row costs more, so pages grow slowly.
class KeptPageReader : public PageReader {
 public:
  KeptPageReader(ViewPins::Hold* hold, const engine::PinnedReader* reader,
                 Revision revision, bool keys_only)
      : hold_(hold),
        reader_(reader),
        revision_(revision),
        keys_only_(keys_only) {}

  Status Read(const Request& request, Page* page) override {
    constexpr size_t kFirstPageKeys = 10;
    const CallGate::Call call(hold_->calls());
    if (call.refused()) return StoreClosedError();
    hold_->Touch();
    if (!request.continues || keys_ == nullptr) {
      keys_ = std::make_unique<engine::PastKeys>(
          KeyBounds{std::string(request.begin), std::string(request.end)},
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
    return std::make_unique<KeptPageReader>(&hold_, reader_, revision_,
                                            keys_only);
  return std::make_unique<CursorPageReader>(&hold_, keyspace_, revision_,
                                            keys_only);
}

struct alignas(64) ViewPins::List {
  Mutex mutex;
  Hold* first GUARDED_BY(mutex) = nullptr;
};

struct ViewPins::State {
  std::array<List, ThreadShards::kShards> lists;
  std::shared_ptr<CallGate> calls;
};

ViewPins::Hold::Hold(ViewPins* pins,
                     std::shared_ptr<engine::PinnedReader> reader)
    : calls_(pins->state_->calls.get()),
      list_(&pins->state_->lists[ThreadShards::ThreadNumber()]),
      reader_(std::move(reader)) {
  const MutexLock lock(&list_->mutex);
  link_ = &list_->first;
  next_ = std::exchange(*link_, this);
  if (next_ != nullptr) next_->link_ = &next_;
}

ViewPins::Hold::~Hold() {
  const MutexLock lock(&list_->mutex);
  if (reader_ == nullptr) return;
  *link_ = next_;
  if (next_ != nullptr) next_->link_ = link_;
  reader_.reset();
}

ViewPins::ViewPins(std::shared_ptr<CallGate> calls)
    : state_(std::make_shared<State>()) {
  state_->calls = std::move(calls);
}

bool ViewPins::AnyHold(const std::function<bool(Hold*)>& test) const {
  for (List& list : state_->lists) {
    const MutexLock lock(&list.mutex);
    for (Hold* hold = list.first; hold != nullptr; hold = hold->next_) {
      if (test(hold)) return true;
    }
  }
  return false;
}

bool ViewPins::empty() const {
  return !AnyHold([](Hold* /*hold*/) { return true; });
}

std::function<bool()> ViewPins::WatchForIdle() {
  static constexpr Duration kIdleTime = std::chrono::seconds(1);
  AnyHold([](Hold* hold) {
    hold->idle_since_ = hold->idle_since_.value_or(MonotonicNow());
    return false;
  });
  return [this] {
    return AnyHold([now = MonotonicNow()](Hold* hold) {
      if (hold->idle_since_ && hold->used_.exchange(false))
        hold->idle_since_ = now;
      return now - hold->idle_since_.value_or(now) >= kIdleTime;
    });
  };
}

void ViewPins::Close() {
  for (List& list : state_->lists) {
    const MutexLock lock(&list.mutex);
    for (; list.first != nullptr; list.first = list.first->next_) {
      list.first->orphaned_ = state_;
      list.first->reader_.reset();
    }
  }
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

StatusOr<std::optional<Record>> LocalView::ReadKey(std::string_view key) const {
  hold_.Touch();
  const CallGate::Call call(hold_.calls());
  if (call.refused()) return StoreClosedError();
  return ReadRecord(*reader_, key, revision_);
}

StatusOr<FoundRecords> LocalView::ReadKeys(
    std::span<const std::string_view> keys) const {
  if (is_kept_) return ViewSource::ReadKeys(keys);
  hold_.Touch();
  const CallGate::Call call(hold_.calls());
  if (call.refused()) return StoreClosedError();
  reader_->CountRanges(keys.size());
  FoundRecords found(keys.size());
  RETURN_IF_ERROR(engine::ReadKeyCopies(
      *keyspace_, keys, revision_, [&found](size_t i, engine::KeyCopy copy) {
        found[i].emplace(copy.kv, std::move(copy.bytes));
      }));
  return found;
}

StatusOr<RangeResult> LocalView::Range(const RangeRequest& request) const {
  hold_.Touch();
  RETURN_IF_ERROR(CheckRangeRequest(request));
  const CallGate::Call call(hold_.calls());
  if (call.refused()) return StoreClosedError();
  StatusOr<RangeResult> result = engine::ReadPastRange(*reader_, request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

StatusOr<ViewSource::Deadlines> LocalView::ReadDeadlines(
    std::span<const std::string_view> keys) const {
  const CallGate::Call call(hold_.calls());
  if (call.refused()) return StoreClosedError();
  Deadlines deadlines;
  while (reader_->has_deadlines() && deadlines.size() < keys.size()) {
    RETURN_IF_ERROR(
        engine::ReadPastDeadlines(*reader_, keys, revision_, &deadlines));
  }
  return deadlines;
}

}  // namespace strata::embed
