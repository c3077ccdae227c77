#include "cmd/ctl/undo/key_source.h"

#include <algorithm>

#include "base/strings.h"

namespace strata::ctl::undo {
namespace {

constexpr int64_t kMaxPageKeys = 2048;
constexpr size_t kPageBytes = 4 << 20;
constexpr int64_t kMaxWindowPages = 16;

}  // namespace

Interval Interval::OfPrefix(const std::string& prefix) {
  Interval interval = {.begin = prefix, .end = PrefixEnd(prefix)};
  if (interval.end == std::string(1, '\0')) interval.end.clear();
  if (interval.begin.empty()) interval.begin.push_back('\0');
  return interval;
}

etcdserverpb::RangeRequest Interval::Request(int64_t revision) const {
  etcdserverpb::RangeRequest request;
  request.set_key(begin);
  request.set_range_end(end.empty() ? std::string(1, '\0') : end);
  request.set_revision(revision);
  return request;
}

StatusOr<std::optional<KeyValue>> KeySource::Get(const std::string& key,
                                                 int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_revision(revision);
  ASSIGN_OR_RETURN(auto response, Range(request));
  if (response.kvs().empty()) return std::optional<KeyValue>();
  return std::optional<KeyValue>(std::move(*response.mutable_kvs(0)));
}

StatusOr<KeyValue*> KeyCursor::Peek() {
  while (position_ == page_.kvs_size()) {
    if (exhausted_) return static_cast<KeyValue*>(nullptr);
    RETURN_IF_ERROR(Fetch());
  }
  return page_.mutable_kvs(position_);
}

Interval KeyCursor::Window() const {
  std::string end =
      Interval::OfPrefix(rest_.begin.substr(0, shared_bytes_)).end;
  if (end.empty() || (!rest_.end.empty() && rest_.end < end)) return rest_;
  return {.begin = rest_.begin, .end = std::move(end)};
}

Status KeyCursor::Fetch() {
  const Interval window = Window();
  etcdserverpb::RangeRequest request = window.Request(state_.revision);
  request.set_limit(page_keys_);
  auto response = state_.source->Range(request);
  if (response.status().code() == Code::kResourceExhausted && page_keys_ > 1) {
    page_keys_ = std::max<int64_t>(page_keys_ / 8, 1);  // too large a response
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(page_, std::move(response));
  position_ = 0;
  AdaptToPage(window);
  return Status::Ok();
}

void KeyCursor::AdaptToPage(const Interval& window) {
  window_keys_ += page_.kvs_size();
  if (!page_.more() || page_.kvs().empty()) {
    exhausted_ = window.end == rest_.end;
    rest_.begin = window.end;
    if (std::exchange(window_keys_, 0) <= page_keys_ / 4 && shared_bytes_ > 0) {
      shared_bytes_ = std::min(shared_bytes_ - 1, rest_.begin.size());
    }
    return;
  }
  const std::string& first = page_.kvs(0).key();
  const std::string& last = page_.kvs().rbegin()->key();
  rest_.begin = last + '\0';
  const size_t bytes = page_.ByteSizeLong();
  if (bytes < kPageBytes / 2 && page_keys_ < kMaxPageKeys) {
    page_keys_ *= 2;
    return;
  }
  if (page_.count() > kMaxWindowPages * page_keys_ && page_keys_ > 1) {
    shared_bytes_ = std::ranges::mismatch(first, last).in1 - first.begin();
  }
  if (bytes > kPageBytes) page_keys_ = std::max<int64_t>(page_keys_ / 2, 1);
}

}  // namespace strata::ctl::undo
