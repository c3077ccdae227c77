#include "library/db/timed_view.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/host/threads.h"
#include "base/status.h"
#include "engine/key_bounds.h"
#include "engine/stamp.h"
#include "strata/sources.h"

namespace strata::api {
namespace {

class TimedView final : public ViewSource {
 public:
  TimedView(std::shared_ptr<const ViewSource> view, Timestamp time)
      : view_(std::move(view)), time_(time) {}

  Revision revision() const override { return view_->revision(); }
  StatusOr<std::optional<Record>> ReadKey(std::string_view key) const override {
    ASSIGN_OR_RETURN(std::optional<Record> record, view_->ReadKey(key));
    if (!record) return record;
    ASSIGN_OR_RETURN(const Deadlines deadlines,
                     view_->ReadDeadlines({&key, 1}));
    if (!deadlines.empty() && HasPassed(deadlines[0])) record.reset();
    return record;
  }
  StatusOr<FoundRecords> ReadKeys(
      std::span<const std::string_view> keys) const override {
    ASSIGN_OR_RETURN(FoundRecords found, view_->ReadKeys(keys));
    ASSIGN_OR_RETURN(const Deadlines deadlines, view_->ReadDeadlines(keys));
    for (size_t i = 0; i < deadlines.size(); ++i) {
      if (HasPassed(deadlines[i])) found[i].reset();
    }
    return found;
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override;
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override;
  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    ASSIGN_OR_RETURN(Deadlines deadlines, view_->ReadDeadlines(keys));
    for (std::optional<Timestamp>& deadline : deadlines) {
      if (HasPassed(deadline)) deadline.reset();
    }
    return deadlines;
  }
  StatusOr<std::vector<HistoryGap>> SkippedGaps(
      const GapOptions& options) const override {
    return view_->SkippedGaps(options);
  }

  // Removes the items of the expired `kvs`, and returns their number.
  template <typename KeyValues, typename Item>
  StatusOr<int64_t> RemoveExpired(const KeyValues& kvs,
                                  std::vector<Item>* items) const {
    if (items->empty()) return 0;
    std::vector<std::string_view> keys;
    keys.reserve(items->size());
    for (const KeyValue& kv : kvs) keys.push_back(kv.key);
    ASSIGN_OR_RETURN(const Deadlines deadlines, view_->ReadDeadlines(keys));
    if (deadlines.empty()) return 0;
    size_t kept = 0;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!HasPassed(deadlines[i])) (*items)[kept++] = (*items)[i];
    }
    items->resize(kept);
    return static_cast<int64_t>(keys.size() - kept);
  }

 private:
  bool HasPassed(const std::optional<Timestamp>& deadline) const {
    return deadline.has_value() && *deadline <= time_;
  }
  StatusOr<int64_t> CountExpired(const KeyRange& range) const;

  const std::shared_ptr<const ViewSource> view_;
  const Timestamp time_;
};

class TimedPages final : public PageReader {
 public:
  TimedPages(const TimedView* view, std::unique_ptr<PageReader> pages)
      : view_(view), pages_(std::move(pages)) {}

  // The caller continues after the last key that it got, so a page whose last
  // key was removed is followed by a seek.
  Status Read(const Request& request, Page* page) override {
    Request rest = request;
    rest.continues = request.continues && kept_last_;
    // The request may point into the previous page.
    std::string begin(request.begin), end(request.end);
    for (;; rest.continues = true) {
      rest.begin = begin;
      rest.end = end;
      RETURN_IF_ERROR(pages_->Read(rest, page));
      if (page->kvs.empty()) return Status::Ok();
      const std::string_view last = page->kvs.back().key;
      RETURN_IF_ERROR(view_->RemoveExpired(page->kvs, &page->kvs).status());
      kept_last_ = !page->kvs.empty() && page->kvs.back().key == last;
      if (!page->kvs.empty() || !std::exchange(page->more, false)) break;
      if (request.reverse) {
        end = last;
      } else {
        begin = KeyAfter(last);
      }
      if (!end.empty() && end <= begin) break;
    }
    return Status::Ok();
  }

 private:
  const TimedView* const view_;
  const std::unique_ptr<PageReader> pages_;
  bool kept_last_ = true;
};

std::unique_ptr<PageReader> TimedView::NewPageReader(bool keys_only) const {
  return std::make_unique<TimedPages>(this, view_->NewPageReader(keys_only));
}

StatusOr<int64_t> TimedView::CountExpired(const KeyRange& range) const {
  constexpr int64_t kPageKeys = 4096;
  // The first key may be in a gap. The reads below report any other error.
  const StatusOr<Deadlines> any = view_->ReadDeadlines({&range.key, 1});
  int64_t expired = 0;
  if (any.ok() && any->empty()) return expired;
  for (std::string next(range.key);;) {
    ASSIGN_OR_RETURN(RangeResult page, view_->Range({.range = {next, range.end},
                                                     .limit = kPageKeys,
                                                     .revision = revision(),
                                                     .keys_only = true,
                                                     .uncounted = true}));
    if (page.more) next = KeyAfter(page[page.size() - 1].key);
    ASSIGN_OR_RETURN(const int64_t removed, RemoveExpired(page, &page.kvs));
    expired += removed;
    if (!page.more) return expired;
  }
}

// Reads one key beyond the limit, because only a live one makes `more` true.
// Doubling the limits bounds the repeated work.
StatusOr<RangeResult> TimedView::Range(const RangeRequest& request) const {
  RangeRequest wider = request;
  if (wider.limit > 0 && wider.limit < INT64_MAX) ++wider.limit;
  for (;;) {
    ASSIGN_OR_RETURN(RangeResult result, view_->Range(wider));
    const int64_t read = std::ssize(result.kvs);
    ASSIGN_OR_RETURN(int64_t expired, RemoveExpired(result, &result.kvs));
    if (request.limit > 0 && std::ssize(result.kvs) > request.limit) {
      result.kvs.resize(request.limit);
      result.more = true;
    } else if (result.more && expired > 0 && read == wider.limit) {
      wider.limit *= 2;
      continue;
    } else if (result.more && expired > 0 && result.empty()) {
      wider.max_bytes *= 2;
      continue;
    }
    if (wider.max_bytes > request.max_bytes && result.size() > 1) {
      result.kvs.resize(1);
      result.more = true;
    }
    if (!request.uncounted && result.count > read) {
      ASSIGN_OR_RETURN(expired, CountExpired(request.range));
    }
    result.count -= std::min(result.count, expired);
    return result;
  }
}

}  // namespace

ReadView WithoutExpiredKeys(const ReadView& view, Timestamp time) {
  const Timestamp now = engine::TimestampOf(SystemWallNow());
  return ReadView(
      std::make_shared<TimedView>(view.source(), std::min(time, now)));
}

}  // namespace strata::api
