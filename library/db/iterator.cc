#include "strata/iterator.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "base/shortage.h"
#include "engine/key_bounds.h"
#include "strata/sources.h"

namespace strata {
namespace {

// The keys that this thread read after its last seek. Programs repeat their
// walks, such as the head of a queue or a page of ten, so the next seek can
// read just those keys, and wait for all of their cache misses together.
thread_local size_t last_walk_keys = 0;

}  // namespace

struct Iterator::State {
  State(std::shared_ptr<const ViewSource> view, const IteratorOptions& options)
      : source(std::move(view)),
        reader(source->NewPageReader(options.keys_only)),
        bounds(KeyBounds::Of(options)) {}

  // Call when the iterator leaves its page from `at`.
  void CountKeys(const KeyValue* at) {
    walked += 1 + static_cast<size_t>(reverse ? &page.kvs.back() - at
                                              : at - page.kvs.data());
    last_walk_keys = walked;
  }

  std::shared_ptr<const ViewSource> source;
  std::unique_ptr<PageReader> reader;
  KeyBounds bounds;
  PageReader::Page page;
  std::string from;      // a copy of the bound, which may point into the page
  bool reverse = false;  // the direction in which the page was read
  size_t walked = 0;     // keys of the earlier pages since the last seek
};

Iterator::Iterator(std::shared_ptr<const ViewSource> source,
                   const IteratorOptions& options) {
  if (source == nullptr) {
    status_ = InvalidArgumentError("the iterator's source is null");
    return;
  }
  revision_ = source->revision();
  state_ = std::make_unique<State>(std::move(source), options);
}

Iterator::Iterator(Status error) : status_(std::move(error)) {}

Iterator::Iterator(Iterator&& other) noexcept { *this = std::move(other); }

Iterator& Iterator::operator=(Iterator&& other) noexcept {
  if (this == &other) return *this;
  at_ = std::exchange(other.at_, nullptr);
  first_ = std::exchange(other.first_, nullptr);
  last_ = std::exchange(other.last_, nullptr);
  positioned_ = std::exchange(other.positioned_, false);
  revision_ = other.revision_;
  status_ = std::exchange(other.status_, Status());
  state_ = std::move(other.state_);
  return *this;
}

Iterator::~Iterator() {
  if (Valid()) state_->CountKeys(at_);
}

StatusOr<std::vector<HistoryGap>> Iterator::Gaps() const {
  if (!status_.ok()) return status_;
  if (state_ == nullptr) return std::vector<HistoryGap>();
  return ReadView(state_->source)
      .Gaps({.begin = state_->bounds.begin, .end = state_->bounds.end});
}

void Iterator::SeekToFirst() { Seek({}); }

void Iterator::SeekToLast() { Load({}, /*reverse=*/true, /*continues=*/false); }

void Iterator::Seek(std::string_view key) {
  Load(key, /*reverse=*/false, /*continues=*/false);
}

void Iterator::SeekForPrev(std::string_view key) try {
  Load(KeyAfter(key), /*reverse=*/true, /*continues=*/false);
} catch (const std::bad_alloc&) {
  *this = Iterator(OutOfMemoryError());
}

void Iterator::NextPage() try {
  if (Valid() && (state_->reverse || state_->page.more)) {
    state_->from.assign(key()) += '\0';
    return Load(state_->from, /*reverse=*/false, !state_->reverse);
  }
  if (Valid()) state_->CountKeys(at_);
  at_ = first_ = last_ = nullptr;
} catch (const std::bad_alloc&) {
  *this = Iterator(OutOfMemoryError());
}

void Iterator::PreviousPage() {
  if (Valid() && (!state_->reverse || state_->page.more)) {
    return Load(key(), /*reverse=*/true, state_->reverse);
  }
  if (Valid()) state_->CountKeys(at_);
  at_ = first_ = last_ = nullptr;
}

void Iterator::Load(std::string_view from, bool reverse, bool continues) try {
  if (Valid()) state_->CountKeys(at_);
  at_ = first_ = last_ = nullptr;
  positioned_ = true;
  if (state_ == nullptr) {
    if (status_.ok()) {
      status_ = FailedPreconditionError("the iterator has been moved from");
    }
    return;
  }
  if (!state_->page.kvs.empty() && from.data() != state_->from.data()) {
    from = state_->from.assign(from);
  }
  std::string_view begin = state_->bounds.begin;
  std::string_view end = state_->bounds.end;
  if (!reverse) {
    begin = std::max(begin, from);
  } else if (!from.empty() && (end.empty() || from < end)) {
    end = from;
  }
  if (!end.empty() && begin >= end) return;

  PageReader::Page& page = state_->page;
  page.kvs.clear();
  page.more = false;
  state_->reverse = reverse;
  if (!continues) state_->walked = 0;
  status_ = state_->reader->Read({.begin = begin,
                                  .end = end,
                                  .reverse = reverse,
                                  .continues = continues,
                                  .expected_keys = last_walk_keys},
                                 &page);
  if (!status_.ok()) return state_.reset();
  if (page.kvs.empty()) return;
  if (reverse) std::reverse(page.kvs.begin(), page.kvs.end());
  first_ = &page.kvs.front();
  last_ = &page.kvs.back();
  at_ = reverse ? last_ : first_;
} catch (const std::bad_alloc&) {
  *this = Iterator(OutOfMemoryError());
}

}  // namespace strata
