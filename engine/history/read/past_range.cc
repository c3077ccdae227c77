#include "engine/history/read/past_range.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/errors.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/skips.h"
#include "engine/history/sort_order.h"
#include "engine/read/selection.h"

namespace strata::engine {

PastRange::PastRange(const RangeRequest& request, Charge charge)
    : request_(request),
      single_(request.range.single() ? request.range.key : ""),
      charge_(std::move(charge)),
      keys_(KeyBounds::Of(request.range), request.revision,
            !sorts() && request.sort_order == SortOrder::kDescend) {
  request_.range = {};
  if (request_.limit <= 0) request_.limit = INT64_MAX;
  if (request_.max_bytes == 0) request_.max_bytes = UINT64_MAX;
}

// Whether the rows are read forward and then sorted. A read in reverse is
// slower, so it is used only for a descending range that can end early.
bool PastRange::sorts() const {
  return request_.sort_target != SortTarget::kKey ||
         (request_.sort_order == SortOrder::kDescend && !request_.uncounted);
}

StatusOr<bool> PastRange::Step(const PinnedReader& reader) {
  PastReader past(reader);
  RETURN_IF_ERROR(CheckNotSkipped(past.kept(), request_.revision));
  result_.revision = past.kept().revision();
  if (!single_.empty()) {
    ASSIGN_OR_RETURN(const auto found, past.Find(single_, request_.revision));
    if (found) RETURN_IF_ERROR(Add(found->kv));
    return true;
  }
  const bool ends_early = request_.uncounted && !sorts();
  const auto add = [&](const KeyValue& kv) -> StatusOr<bool> {
    const size_t rows = rows_.size();
    RETURN_IF_ERROR(Add(kv));
    if (rows_.size() == rows) ++filtered_;
    return !(ends_early && result_.more);
  };
  // Reading one record beyond the limit shows whether there are more.
  const size_t left = ends_early ? request_.limit - rows_.size() : INT64_MAX;
  RETURN_IF_ERROR(keys_.ReadSome(&past, left + 1 + filtered_, add));
  return keys_.done();
}

Status PastRange::Add(KeyValue kv) {
  ++result_.count;
  const KeyState state = {.id = {kv.mod_revision},
                          .create_revision = kv.create_revision,
                          .version = kv.version};
  if (request_.count_only || !Passes(request_, state) ||
      (result_.more && !sorts()))
    return Status::Ok();
  // Without an order or a filter, etcd reads only `limit` + 1 keys and sorts
  // those. The result here must be the same.
  const bool filters =
      std::max({request_.min_mod_revision, request_.max_mod_revision,
                request_.min_create_revision, request_.max_create_revision}) >
      Revision();
  if (request_.sort_order == SortOrder::kNone && !filters &&
      std::ssize(rows_) > request_.limit)
    return Status::Ok();
  if (request_.keys_only && request_.sort_target != SortTarget::kValue)
    kv.value = {};
  if (charge_ != nullptr) {
    RETURN_IF_ERROR(
        charge_(bytes_ + kv.key.size() + kv.value.size(), rows_.size() + 1));
  }
  bytes_ += rows_.emplace_back(EncodeKeyValue(kv)).size();
  // Sorting after each row would take quadratic time.
  const int slack = sorts() ? 2 : 1;
  if (std::ssize(rows_) / slack > request_.limit ||
      (!sorts() && bytes_ > request_.max_bytes)) {
    SortAndCut(/*is_final=*/!sorts());
  }
  return Status::Ok();
}

void PastRange::SortAndCut(bool is_final) {
  if (sorts()) {
    const bool descends = request_.sort_order == SortOrder::kDescend;
    std::ranges::stable_sort(
        rows_, [&](const std::string& a, const std::string& b) {
          return SortsBefore(request_.sort_target,
                             *DecodeKeyValue(descends ? b : a),
                             *DecodeKeyValue(descends ? a : b));
        });
  }
  // Values that were only needed for the order do not count for the limit.
  if (is_final && request_.keys_only) {
    for (std::string& row : rows_) {
      if (std::string_view before, after; SplitAtValue(row, &before, &after)) {
        bytes_ -= row.size() - before.size() - after.size();
        row = std::string(before).append(after);
      }
    }
  }
  while (std::ssize(rows_) > request_.limit ||
         (is_final && bytes_ > request_.max_bytes && rows_.size() > 1)) {
    bytes_ -= rows_.back().size();
    rows_.pop_back();
    result_.more = true;
  }
}

RangeResult PastRange::Take() {
  SortAndCut(/*is_final=*/true);
  const auto rows =
      std::make_shared<std::vector<std::string>>(std::move(rows_));
  for (const std::string& row : *rows) result_.kvs.push_back(row);
  result_.pin = rows;
  return std::move(result_);
}

StatusOr<RangeResult> ReadPastRange(const PinnedReader& reader,
                                    const RangeRequest& request) {
  if (request.revision <= Revision() || request.revision >= reader.compacted())
    return reader.Range(request);
  reader.CountRanges(1);
  for (PastRange range(request);;) {
    ASSIGN_OR_RETURN(const bool done, range.Step(reader));
    if (done) return range.Take();
  }
}

StatusOr<std::optional<Timestamp>> ReadPastDeadline(const PinnedReader& reader,
                                                    std::string_view key,
                                                    Revision revision) {
  std::vector<std::optional<Timestamp>> deadlines;
  RETURN_IF_ERROR(ReadPastDeadlines(reader, {&key, 1}, revision, &deadlines));
  return deadlines.front();
}

Status ReadPastDeadlines(const PinnedReader& reader,
                         std::span<const std::string_view> keys,
                         Revision revision,
                         std::vector<std::optional<Timestamp>>* deadlines) {
  if (revision > reader.keyspace()->revision()) return errors::FutureRevision();
  keys = keys.subspan(deadlines->size());
  if (revision >= reader.compacted()) {
    for (const std::string_view key : keys) {
      ASSIGN_OR_RETURN(deadlines->emplace_back(),
                       reader.ReadDeadline(key, revision));
    }
    return Status::Ok();
  }
  PastReader past(reader);
  RETURN_IF_ERROR(CheckNotSkipped(past.kept(), revision));
  for (size_t i = 0; i < keys.size() && !past.SliceIsOver(); ++i) {
    ASSIGN_OR_RETURN(const auto found, past.Find(keys[i], revision));
    deadlines->push_back(found ? found->deadline : std::nullopt);
  }
  return Status::Ok();
}

Status CheckViewRevision(const PinnedReader& reader, Revision revision) {
  if (revision > reader.revision()) return errors::FutureRevision();
  if (revision >= reader.compacted()) return Status::Ok();
  const PastReader past(reader);
  const Revision oldest = past.kept().oldest();
  if (revision >= oldest) return CheckNotSkipped(past.kept(), revision);
  // The error's hint names the rule whose history reaches back furthest.
  const std::vector<keep::Region>& regions = past.kept().policy().regions;
  const auto furthest = std::ranges::find(
      regions, oldest,
      [](const keep::Region& region) { return region.floor.revision; });
  return past.CheckFloors(
      KeyBounds::OfPrefix(furthest == regions.end() ? ""
                                                    : furthest->rule.prefix),
      revision);
}

}  // namespace strata::engine
