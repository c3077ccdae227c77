#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "engine/key_value.h"
#include "library/db/key_intervals.h"
#include "strata/iterator.h"
#include "strata/sources.h"

namespace strata {
namespace {

// A server limits a response by keys, not by bytes, so the number of keys is
// estimated from the previous page. It starts small, because each value may be
// large, and grows gradually.
constexpr uint64_t kPageBytes = 1 << 20;
constexpr int64_t kFirstPageKeys = 16;
constexpr int64_t kPageKeysMax = 4096;
constexpr int64_t kPageGrowthMax = 8;

// A reverse scan splits its range after this many pages.
constexpr int kPagesBeforeSplit = 2;
constexpr size_t kSplitKeysMax = 1024;

// A forward scan narrows its window, once its pages have their full size.
constexpr int kPagesBeforeWindow = 3;
constexpr int64_t kWindowPagesMax = 16;

// Reads pages with ViewSource::Range.
//
// etcd serves a descending Range by loading and sorting the whole range,
// whatever the limit, which would make a reverse scan quadratic. So a long
// reverse scan first reads the keys in ascending order and remembers a few of
// them. Each page then sorts only the keys after the nearest split key.
//
// etcd also counts all keys of a range, whatever the limit. So a long forward
// scan requests only a window: the keys that share some leading bytes with its
// position. It narrows a window of many pages, and widens one of few keys.
class RangePageReader : public PageReader {
 public:
  RangePageReader(const ViewSource* source, bool keys_only)
      : source_(source), keys_only_(keys_only) {}

  Status Read(const Request& request, Page* page) override {
    if (!request.continues) {
      limit_ = kFirstPageKeys;
      pages_ = 0;
      splits_.clear();
      shared_bytes_ = window_keys_ = 0;
      read_up_to_.clear();
    }
    const KeyBounds all{std::string(request.begin), std::string(request.end)};
    KeyBounds bounds = all;
    if (request.reverse) RETURN_IF_ERROR(Narrow(&bounds));
    RETURN_IF_ERROR(request.reverse ? Fetch(bounds, SortOrder::kDescend)
                                    : FetchWindow(&bounds));
    ++pages_;
    page->more = result_.more || (request.reverse ? bounds.begin != all.begin
                                                  : bounds.end != all.end);
    return Fill(page);
  }

 private:
  Status Fetch(const KeyBounds& bounds, SortOrder order) {
    for (;; limit_ = std::max<int64_t>(limit_ / kPageGrowthMax, 1)) {
      auto read = source_->Range({.range = bounds.range(),
                                  .limit = limit_,
                                  .revision = source_->revision(),
                                  .sort_order = order,
                                  .keys_only = keys_only_,
                                  .uncounted = true,
                                  .max_bytes = kPageBytes});
      // The page is too large for the client, or for the server's memory.
      if (read.status().code() == Code::kResourceExhausted && limit_ > 1 &&
          (read.status().reason() == Reason::kResponseTooLarge ||
           read.status().reason() == Reason::kNone))
        continue;
      ASSIGN_OR_RETURN(result_, std::move(read));
      return Status::Ok();
    }
  }

  // Narrows `bounds` to the first window that has keys, or to the last.
  Status FetchWindow(KeyBounds* bounds) {
    const std::string end = bounds->end;
    bounds->begin = std::max(bounds->begin, read_up_to_);
    for (;; *bounds = {read_up_to_, end}) {
      const std::string stem = bounds->begin.substr(0, shared_bytes_);
      bounds->LowerEnd(KeyBounds::OfPrefix(stem).end);
      RETURN_IF_ERROR(Fetch(*bounds, SortOrder::kNone));
      AdaptWindow(*bounds);
      if (!result_.empty() || bounds->end == end) return Status::Ok();
    }
  }

  void AdaptWindow(const KeyBounds& window) {
    window_keys_ += std::ssize(result_);
    if (!result_.more || result_.empty()) {
      read_up_to_ = window.end;
      if (std::exchange(window_keys_, 0) <= limit_ / 4 && shared_bytes_ > 0)
        shared_bytes_ = std::min(shared_bytes_ - 1, window.end.size());
    } else if (pages_ >= kPagesBeforeWindow && result_.size() > 1 &&
               result_.count > kWindowPagesMax * limit_) {
      shared_bytes_ =
          api::CommonPrefix(result_[0].key, result_[result_.size() - 1].key)
              .size();
    }
  }

  Status Fill(Page* page) {
    if (result_.kvs.empty()) return Status::Ok();
    if (result_.pin == nullptr) KeepBytes();
    uint64_t bytes = 0;
    for (const std::string_view encoded : result_.kvs) {
      ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
      page->kvs.push_back(kv);
      bytes += encoded.size();
    }
    const uint64_t fitting = kPageBytes / (bytes / page->kvs.size() + 1);
    limit_ =
        std::clamp<int64_t>(static_cast<int64_t>(fitting), 1,
                            std::min(kPageKeysMax, limit_ * kPageGrowthMax));
    return Status::Ok();
  }

  // A subclass of Db may return views into memory that its next call reuses.
  void KeepBytes() {
    const auto copies = std::make_shared<const std::vector<std::string>>(
        result_.kvs.begin(), result_.kvs.end());
    result_.kvs.assign(copies->begin(), copies->end());
    result_.pin = copies;
  }

  // Raises bounds->begin to the nearest split key.
  Status Narrow(KeyBounds* bounds) {
    while (!splits_.empty() && splits_.back() >= bounds->end) {
      splits_.pop_back();
    }
    if (!splits_.empty()) bounds->begin = splits_.back();
    if (pages_ < kPagesBeforeSplit || !result_.more ||
        result_.count <= 2 * kPageKeysMax) {
      return Status::Ok();
    }
    RETURN_IF_ERROR(Split(*bounds, result_.count));
    if (!splits_.empty()) bounds->begin = splits_.back();
    return Status::Ok();
  }

  // Appends evenly spaced keys of `bounds`, which has at most `count` keys.
  Status Split(KeyBounds bounds, int64_t count) {
    const int64_t stride = count / kPageKeysMax / kSplitKeysMax + 1;
    for (int64_t read = 1;; ++read) {
      ASSIGN_OR_RETURN(const RangeResult keys,
                       source_->Range({.range = bounds.range(),
                                       .limit = kPageKeysMax,
                                       .revision = source_->revision(),
                                       .keys_only = true,
                                       .uncounted = true}));
      if (!keys.more || keys.kvs.empty()) return Status::Ok();
      ASSIGN_OR_RETURN(const KeyValue last,
                       engine::DecodeKeyValue(keys.kvs.back()));
      if (read % stride == 0) splits_.emplace_back(last.key);
      bounds.begin = KeyAfter(last.key);
    }
  }

  const ViewSource* const source_;
  const bool keys_only_;
  RangeResult result_;  // owns the bytes of the page
  int64_t limit_ = kFirstPageKeys;
  int64_t pages_ = 0;                // since the last seek
  std::vector<std::string> splits_;  // existing keys, ascending
  size_t shared_bytes_ = 0;  // of the window's keys; 0: there is no window
  int64_t window_keys_ = 0;  // read from it so far
  std::string read_up_to_;   // the end of the last finished window
};

}  // namespace

std::unique_ptr<PageReader> ViewSource::NewPageReader(bool keys_only) const {
  return std::make_unique<RangePageReader>(this, keys_only);
}

}  // namespace strata
