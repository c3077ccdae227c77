#include "engine/store/diff_reader.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "engine/errors.h"
#include "engine/history/read/past_reader.h"
#include "engine/history/read/skips.h"
#include "engine/key_value.h"
#include "engine/read/range.h"
#include "engine/read/selection.h"
#include "engine/store/pinned_reader.h"

namespace strata::engine {
namespace {

// Two searches of the index, and two of the key table.
constexpr size_t kCompareKeyWork = 8;
// So many keys that were created and deleted between the revisions suggest a
// queue, whose other such keys are quicker to skip.
constexpr size_t kAbsentBeforeSkip = 32;

}  // namespace

StatusOr<std::unique_ptr<DiffReader>> DiffReader::New(
    const PinnedReader& reader, DiffRequest request) {
  request.from = std::max(request.from, Revision(1));
  if (request.to <= Revision()) request.to = reader.revision();
  for (const Revision at : {request.from, request.to}) {
    if (at > reader.revision()) return errors::FutureRevision();
    if (at >= reader.compacted()) continue;
    const PastReader past(reader);
    RETURN_IF_ERROR(past.CheckFloors(KeyBounds::Of(request.range), at));
    RETURN_IF_ERROR(CheckNotSkipped(past.kept(), at));
  }
  reader.CountRanges(1);
  return std::unique_ptr<DiffReader>(new DiffReader(reader, request));
}

DiffReader::DiffReader(const PinnedReader& reader, const DiffRequest& request)
    : reader_(&reader),
      keyspace_(reader.keyspace()),
      compacted_(reader.compacted()),
      from_(request.from),
      to_(request.to),
      rewritten_(request.rewritten),
      max_bytes_(std::max<size_t>(request.max_bytes, 1)),
      keys_(keyspace_, request.range, std::min(from_, to_),
            std::max(from_, to_), max_bytes_) {
  const auto [low, high] = std::minmax(from_, to_);
  if (low < compacted_) kept_.emplace(KeyBounds::Of(request.range), low, high);
}

StatusOr<size_t> DiffReader::Step(size_t work) {
  if (kept_) return StepKept(work);
  size_t worked = 0;
  while (worked < work && !done() && !full()) {
    const bool skips =
        !keys_.ready() && std::exchange(absent_, 0) >= kAbsentBeforeSkip;
    ASSIGN_OR_RETURN(const size_t more, keys_.ready() ? CompareKey(keys_.Take())
                                        : skips       ? keys_.SkipAbsent()
                                                      : keys_.Search());
    worked += more;
  }
  return worked;
}

StatusOr<size_t> DiffReader::CompareKey(const std::string& key) {
  std::array<RangeResult, 2> found;
  std::array<std::string_view, 2> rows;
  for (size_t i = 0; i < found.size(); ++i) {
    const RangeRequest get = {.range = {.key = key},
                              .revision = i == 0 ? from_ : to_};
    ASSIGN_OR_RETURN(found[i],
                     ReadRange(*keyspace_, get, std::nullopt, compacted_));
    if (!found[i].kvs.empty()) rows[i] = found[i].kvs.front();
  }
  const size_t bytes = rows[0].size() + rows[1].size();
  absent_ = bytes == 0 ? absent_ + 1 : 0;
  RETURN_IF_ERROR(AddIfDifferent(rows[0], rows[1]));
  return kCompareKeyWork + bytes / RangeScan::kBytesPerWork;
}

StatusOr<size_t> DiffReader::StepKept(size_t work) {
  PastReader past(*reader_);
  while (past.work() < work && !past.SliceIsOver() && !done() && !full()) {
    if (!kept_->ready()) {
      RETURN_IF_ERROR(kept_->Search(&past));
      continue;
    }
    const std::string key = kept_->Take();
    std::array<std::string, 2> rows;
    for (size_t i = 0; i < rows.size(); ++i) {
      ASSIGN_OR_RETURN(const auto found, past.Find(key, i == 0 ? from_ : to_));
      if (found) rows[i] = EncodeKeyValue(found->kv);
    }
    RETURN_IF_ERROR(AddIfDifferent(rows[0], rows[1]));
  }
  return past.work();
}

Status DiffReader::AddIfDifferent(std::string_view before,
                                  std::string_view after) {
  if (before == after) return Status::Ok();
  if (!rewritten_ && !before.empty() && !after.empty()) {
    ASSIGN_OR_RETURN(const KeyValue old, DecodeKeyValue(before));
    ASSIGN_OR_RETURN(const KeyValue now, DecodeKeyValue(after));
    if (old.lease == now.lease && old.value == now.value) return Status::Ok();
  }
  rows_.push_back({std::string(before), std::string(after)});
  row_bytes_ += sizeof(DiffRow) + before.size() + after.size();
  return Status::Ok();
}

std::vector<DiffRow> DiffReader::TakeRows() {
  row_bytes_ = 0;
  return std::exchange(rows_, {});
}

}  // namespace strata::engine
