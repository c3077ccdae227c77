// Db::NewPartialView: reads that meet a gap continue with the known parts.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/shortage.h"
#include "engine/history/sort_order.h"
#include "engine/key_value.h"
#include "library/db/changes.h"
#include "library/db/gaps.h"
#include "library/db/key_intervals.h"
#include "library/db/reads.h"
#include "library/db/timed_view.h"
#include "strata/sources.h"

namespace strata {
namespace {

// Joins the results of one request on several parts, which come in key order.
class JoinedRange {
 public:
  explicit JoinedRange(const RangeRequest& request) : request_(request) {}

  void Add(const RangeResult& part) {
    result_.count += part.count;
    if (!cut() || sorts())
      rows_.insert(rows_.end(), part.kvs.begin(), part.kvs.end());
    result_.more = result_.more || part.more;
    if (request_.limit > 0 && std::ssize(rows_) / 2 > request_.limit)
      SortAndCut();
  }
  bool sorts() const {
    return request_.sort_target != SortTarget::kKey || descends();
  }
  bool cut() const { return result_.more; }

  RangeResult Take() {
    SortAndCut();
    const auto rows =
        std::make_shared<std::vector<std::string>>(std::move(rows_));
    uint64_t bytes = 0;
    for (std::string& row : *rows) {
      if (std::string_view before, after;
          request_.keys_only && engine::SplitAtValue(row, &before, &after))
        row = std::string(before).append(after);
      bytes += row.size();
      if (request_.max_bytes > 0 && bytes > request_.max_bytes &&
          !result_.empty()) {
        result_.more = true;
        break;
      }
      result_.kvs.push_back(row);
    }
    result_.pin = rows;
    return std::move(result_);
  }

 private:
  bool descends() const { return request_.sort_order == SortOrder::kDescend; }
  void SortAndCut() {
    const auto precedes = [this](const std::string& a, const std::string& b) {
      return engine::SortsBefore(request_.sort_target,
                                 *engine::DecodeKeyValue(descends() ? b : a),
                                 *engine::DecodeKeyValue(descends() ? a : b));
    };
    if (sorts()) std::ranges::stable_sort(rows_, precedes);
    if (request_.limit <= 0 || std::ssize(rows_) <= request_.limit) return;
    rows_.resize(request_.limit);
    result_.more = true;
  }

  const RangeRequest& request_;
  std::vector<std::string> rows_;
  RangeResult result_;
};

class PartialView final : public ViewSource {
 public:
  // `view` is null if no range is known.
  PartialView(api::WeakDb db, std::shared_ptr<const ViewSource> view,
              Revision revision)
      : db_(std::move(db)), view_(std::move(view)), revision_(revision) {}

  Revision revision() const override { return revision_; }
  std::unique_ptr<PageReader> NewPageReader(bool keys_only) const override;

  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    if (view_ != nullptr) {
      StatusOr<RangeResult> whole = view_->Range(request);
      if (whole.status().reason() != Reason::kCompacted) return whole;
    }
    if (request.range.single()) return ReadOneKey(request);
    if (view_ == nullptr) return RangeResult();
    return api::RetryIfOvertaken([&] { return ReadParts(request); });
  }

  StatusOr<Deadlines> ReadDeadlines(
      std::span<const std::string_view> keys) const override {
    if (view_ != nullptr) {
      StatusOr<Deadlines> all = view_->ReadDeadlines(keys);
      if (all.status().reason() != Reason::kCompacted) return all;
    }
    ASSIGN_OR_RETURN(Db* const db, DbForGets());
    Deadlines deadlines;
    for (const std::string_view key : keys) {
      const auto found = db->GetWithDeadline(key, revision_);
      if (found.status().reason() == Reason::kDeadlinesUnsupported)
        return Deadlines();
      RETURN_IF_ERROR(found.status());
      deadlines.push_back(*found ? (*found)->deadline : std::nullopt);
    }
    return deadlines;
  }

  StatusOr<std::vector<HistoryGap>> SkippedGaps(
      const GapOptions& options) const override {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    return api::GapsAt(*db, revision_)(KeyBounds::Of(options));
  }

  StatusOr<std::vector<KeyBounds>> PartsOf(const KeyBounds& keys) const {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    return api::ListParts(api::GapsAt(*db, revision_), keys);
  }

 private:
  // Gets only read, although they are not const.
  StatusOr<Db*> DbForGets() const {
    ASSIGN_OR_RETURN(const Db* const db, db_.Get());
    return const_cast<Db*>(db);
  }

  // A single version may be known where no range is.
  StatusOr<RangeResult> ReadOneKey(const RangeRequest& request) const {
    ASSIGN_OR_RETURN(Db* const db, DbForGets());
    ASSIGN_OR_RETURN(const auto record, db->Get(request.range.key, revision_));
    if (!record) return RangeResult();
    const auto within = [](Revision revision, Revision min, Revision max) {
      return revision >= min && (max <= Revision() || revision <= max);
    };
    const KeyValue& kv = **record;
    const std::string row = engine::EncodeKeyValue(kv);
    RangeResult found;
    found.count = 1;
    if (!request.count_only &&
        within(kv.mod_revision, request.min_mod_revision,
               request.max_mod_revision) &&
        within(kv.create_revision, request.min_create_revision,
               request.max_create_revision))
      found.kvs = {row};
    JoinedRange joined(request);
    joined.Add(found);
    return joined.Take();
  }

  StatusOr<RangeResult> ReadParts(const RangeRequest& request) const {
    ASSIGN_OR_RETURN(const auto parts, PartsOf(KeyBounds::Of(request.range)));
    JoinedRange joined(request);
    RangeRequest one = request;
    if (joined.sorts()) one.max_bytes = 0;
    if (request.sort_target == SortTarget::kValue) one.keys_only = false;
    for (const KeyBounds& part : parts) {
      one.range = part.range();
      ASSIGN_OR_RETURN(const RangeResult read, view_->Range(one));
      joined.Add(read);
      if (joined.cut() && request.uncounted && !joined.sorts()) break;
    }
    return joined.Take();
  }

  const api::WeakDb db_;
  const std::shared_ptr<const ViewSource> view_;
  const Revision revision_;
};

// Takes all keys for known, and replaces a part with its known parts when a
// read of it fails. So it lists each gap once.
class PartialPages final : public PageReader {
 public:
  PartialPages(const PartialView* view, std::unique_ptr<PageReader> pages)
      : view_(view), pages_(std::move(pages)) {}

  Status Read(const Request& request, Page* page) override {
    // The request may point into the previous page.
    KeyBounds rest = {std::string(request.begin), std::string(request.end)};
    for (bool continues = request.continues && within_part_;;
         continues = false) {
      const auto part = FirstPart(rest, request.reverse);
      if (part == parts_.end()) return Status::Ok();
      KeyBounds keys = {std::max(rest.begin, part->begin), rest.end};
      keys.LowerEnd(part->end);
      if (keys.empty()) return Status::Ok();
      *page = {};
      const Status read = pages_->Read({keys.begin, keys.end, request.reverse,
                                        continues, request.expected_keys},
                                       page);
      if (!read.ok()) {
        *page = {};
        RETURN_IF_ERROR(Split(part, keys, read));
        continue;
      }
      const bool is_last =
          request.reverse ? keys.begin == rest.begin : keys.end == rest.end;
      within_part_ = page->more;
      page->more = page->more || !is_last;
      if (!page->kvs.empty() || is_last) return Status::Ok();
      request.reverse ? rest.end = keys.begin : rest.begin = keys.end;
    }
  }

 private:
  using Part = std::vector<KeyBounds>::iterator;

  Part FirstPart(const KeyBounds& keys, bool reverse) {
    const auto found =
        std::ranges::partition_point(parts_, [&](const KeyBounds& part) {
          return reverse ? keys.end.empty() || part.begin < keys.end
                         : !part.end.empty() && part.end <= keys.begin;
        });
    if (!reverse) return found;
    return found == parts_.begin() ? parts_.end() : found - 1;
  }

  // Asks only for the gaps of `keys`, as the caller may not read the others.
  Status Split(Part part, const KeyBounds& keys, const Status& error) {
    if (error.reason() != Reason::kCompacted) return error;
    ASSIGN_OR_RETURN(auto known, view_->PartsOf(keys));
    if (known == std::vector{keys}) return error;
    if (part->begin != keys.begin)
      known.insert(known.begin(), {part->begin, keys.begin});
    if (part->end != keys.end) known.push_back({keys.end, part->end});
    parts_.insert(parts_.erase(part), known.begin(), known.end());
    return Status::Ok();
  }

  const PartialView* const view_;
  const std::unique_ptr<PageReader> pages_;
  std::vector<KeyBounds> parts_ = {KeyBounds()};
  bool within_part_ = false;  // the last page has left some of its part
};

std::unique_ptr<PageReader> PartialView::NewPageReader(bool keys_only) const {
  if (view_ == nullptr) return ViewSource::NewPageReader(keys_only);
  return std::make_unique<PartialPages>(this, view_->NewPageReader(keys_only));
}

}  // namespace

StatusOr<ReadView> Db::NewPartialView(Revision revision) const try {
  const StatusOr<ReadView> view = NewView(revision);
  if (view.status().reason() != Reason::kCompacted)
    RETURN_IF_ERROR(view.status());
  return ReadView(std::make_shared<PartialView>(
      api::WeakDb{this, lifetime_.token}, view.ok() ? view->source() : nullptr,
      view.ok() ? view->revision() : revision));
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

StatusOr<ReadView> Db::NewPartialViewAt(Timestamp time) const try {
  StatusOr<Revision> revision = RevisionAt(time);
  // Before all history, any revision at which nothing is known will do.
  if (revision.status().reason() == Reason::kCompacted &&
      NewView(Revision(1)).status().reason() == Reason::kCompacted)
    revision = Revision(1);
  RETURN_IF_ERROR(revision.status());
  ASSIGN_OR_RETURN(const ReadView view, NewPartialView(*revision));
  return api::WithoutExpiredKeys(view, time);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

}  // namespace strata
