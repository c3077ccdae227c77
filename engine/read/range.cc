#include "engine/read/range.h"

#include <algorithm>
#include <deque>
#include <span>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/limits.h"
#include "engine/key_value.h"
#include "engine/read/selection.h"

namespace strata::engine {
namespace {

using Copies = std::deque<std::string>;

std::string_view Keep(std::string bytes, std::shared_ptr<Copies>* copies) {
  if (*copies == nullptr) *copies = std::make_shared<Copies>();
  return (*copies)->emplace_back(std::move(bytes));
}

// Removes the value from an encoded KeyValue. That needs a copy, in `*copies`,
// only if a field follows the value.
Status DropValue(std::string_view* bytes, std::shared_ptr<Copies>* copies) {
  std::string_view before, after;
  if (!SplitAtValue(*bytes, &before, &after)) {
    return DataLossError(Format("a stored value is not a valid KeyValue: {}",
                                Printable(*bytes)));
  }
  *bytes = before;
  if (after.empty()) return Status::Ok();
  *bytes = Keep(std::string(before).append(after), copies);
  return Status::Ok();
}

// A pin that keeps both. `outer` may be null, and is released last.
std::shared_ptr<const void> Both(std::shared_ptr<const void> outer,
                                 std::shared_ptr<const void> inner) {
  if (outer == nullptr) return inner;
  using Pins =
      std::pair<std::shared_ptr<const void>, std::shared_ptr<const void>>;
  return std::make_shared<Pins>(std::move(outer), std::move(inner));
}

StatusOr<RangeResult> ReadOne(const Keyspace& keyspace,
                              const RangeRequest& request,
                              const ReadPoint& point) {
  RangeResult result;
  RecordBuffer buffer;
  KeyRecord record;
  std::shared_ptr<const ReadState> state;
  {
    const ReaderLock lock(&keyspace.lock);
    result.revision = point.current.value_or(keyspace.revision());
    const Revision at =
        request.revision > Revision(0) ? request.revision : result.revision;
    RETURN_IF_ERROR(CheckRevision(
        at, result.revision, point.compacted.value_or(keyspace.compacted)));
    ASSIGN_OR_RETURN(
        const bool found,
        keyspace.index.Find(request.range.key, EndOf(at), &buffer, &record));
    if (!found || !record.live()) return result;
    result.count = 1;
    if (request.count_only || !Passes(request, record.newest)) return result;
    if (record.Serves(request.keys_only)) {
      const KeyValue kv = record.ToKeyValue(request.keys_only);
      const size_t size = KeyValueSize(kv);
      auto row = std::make_shared_for_overwrite<char[]>(size);
      EncodeKeyValue(kv, row.get());
      result.kvs.emplace_back(row.get(), size);
      result.pin = std::move(row);
      return result;
    }
    state = keyspace.state.Share();
  }
  state = ForOneRange(std::move(state));
  ASSIGN_OR_RETURN(std::string_view bytes, state->Value(record.newest));
  std::shared_ptr<Copies> copies;
  if (request.keys_only) RETURN_IF_ERROR(DropValue(&bytes, &copies));
  result.kvs.push_back(bytes);
  result.pin = Both(std::move(copies), std::move(state));
  return result;
}

}  // namespace

StatusOr<bool> RangeScan::Select(size_t* work) {
  if (selected_) return true;
  ASSIGN_OR_RETURN(selected_, selection_.Step(work));
  if (!selected_) return false;
  uint64_t matches = 0;
  keys_ = selection_.TakeKeys(&matches);
  result_.revision = selection_.current();
  result_.count = static_cast<int64_t>(selection_.count());
  if (request_.limit > 0 && matches > static_cast<uint64_t>(request_.limit)) {
    keys_.resize(static_cast<size_t>(request_.limit));
    result_.more = true;
  }
  return true;
}

StatusOr<bool> RangeScan::Step(size_t* work) {
  ASSIGN_OR_RETURN(const bool selected, Select(work));
  if (!selected) return false;
  if (state_ == nullptr) {
    state_ = ForOneRange(selection_.state());
    view_copies_ = state_ != selection_.state();
  }
  if (result_.kvs.empty()) {
    result_.kvs.reserve(std::min(keys_.size() - next_, *work));
  }
  const auto unfinished = [&] { return next_ < keys_.size() && *work > 0; };
  while (unfinished()) {
    // Keys that follow each other were mostly written far apart, so each value
    // is a search of its own.
    const size_t count =
        std::min({keys_.size() - next_, *work, ReadState::kLocateKeys});
    std::array<KeyState, ReadState::kLocateKeys> unread;
    size_t size = 0;
    for (size_t i = next_; i < next_ + count; ++i) {
      if (selection_.row(i).empty()) unread[size++] = keys_[i];
    }
    const auto state = request_.keys_only ? ForOneRange(state_) : state_;
    const ReadState::Located located =
        state->Locate(std::span(unread).first(size));
    for (size_t i = 0, read = 0; i < count && unfinished(); ++i) {
      const std::string_view row = selection_.row(next_);
      size_t stored_bytes = row.size();
      if (row.empty()) {
        ASSIGN_OR_RETURN(stored_bytes, AddNext(located[read++]));
      } else {
        index_row_bytes_ += row.size();
        Append(row);
      }
      *work -= std::min(*work, 1 + stored_bytes / kBytesPerWork);
    }
  }
  return next_ == keys_.size();
}

StatusOr<size_t> RangeScan::AddNext(std::string_view located) {
  // A view that copies values keeps them, so those that are dropped are read
  // through short-lived views.
  const bool transient = view_copies_ && request_.keys_only;
  const std::shared_ptr<const ReadState> own =
      transient && located.empty() ? ForOneRange(state_) : nullptr;
  const ReadState& state = own != nullptr ? *own : *state_;
  ASSIGN_OR_RETURN(const std::string_view stored,
                   keyspace_.Value(state, keys_[next_], located));
  std::string_view kv = stored;
  if (request_.keys_only) RETURN_IF_ERROR(DropValue(&kv, &copies_));
  if (transient && kv.data() == stored.data()) {
    kv = Keep(std::string(kv), &copies_);
  }
  if (view_copies_ && !transient) copied_bytes_ += stored.size();
  if (kv.data() != stored.data()) {
    copied_bytes_ += sizeof(std::string) + kv.size();
  }
  Append(kv);
  return stored.size();
}

void RangeScan::Append(std::string_view kv) {
  ++next_;
  if (request_.max_bytes > 0 && bytes_ + kv.size() > request_.max_bytes &&
      !result_.kvs.empty()) {
    result_.more = true;
    next_ = keys_.size();
  } else {
    result_.kvs.push_back(kv);
    bytes_ += kv.size();
  }
}

uint64_t RangeScan::memory_bytes() const {
  return (selected_ ? keys_.capacity() * sizeof(KeyState)
                    : selection_.memory_bytes()) +
         result_.kvs.capacity() * sizeof(std::string_view) + copied_bytes_ +
         index_row_bytes_;
}

RangeResult RangeScan::Take() {
  RangeResult result;
  result.kvs = std::exchange(result_.kvs, {});
  bytes_ = 0;
  result.more = result_.more;
  result.count = result_.count;
  result.revision = result_.revision;
  if (!result.kvs.empty()) {
    result.pin = Both(
        owner_, Both(selection_.row_bytes(),
                     Both(std::move(copies_), std::exchange(state_, nullptr))));
    copied_bytes_ = 0;
  }
  return result;
}

StatusOr<RangeResult> ReadRange(const Keyspace& keyspace,
                                const RangeRequest& request,
                                std::optional<Revision> current,
                                std::optional<Revision> compacted) {
  const ReadPoint point = {.current = current, .compacted = compacted};
  if (request.range.single()) {
    return keyspace.damage->Run(
        [&] { return ReadOne(keyspace, request, point); }, point.wait());
  }
  RangeScan scan(keyspace, request, point);
  size_t work = SIZE_MAX;
  RETURN_IF_ERROR(scan.Step(&work).status());
  return scan.Take();
}

StatusOr<std::vector<std::string_view>> LiveKeys(const Keyspace& keyspace,
                                                 const KeyRange& range,
                                                 size_t max, Arena* copies) {
  std::vector<std::string_view> keys;
  std::string resume(range.key);
  for (bool end = false; !end;) {
    const ReaderLock lock(&keyspace.lock);
    KeyCursor at(keyspace.index, EndOf(keyspace.index.newest()));
    RETURN_IF_ERROR(at.Seek(resume));
    for (size_t looked_at = 0;;) {
      end = keys.size() == max || !at.Valid() || !range.Contains(at.key());
      if (end) break;
      if (looked_at >= limits::kRangeChunkKeys) {
        resume = at.key();
        break;
      }
      const KeyRecord* const record = at.record();
      if (record != nullptr) keys.push_back(copies->Copy(at.key()));
      looked_at += record != nullptr ? record->weight() : 1;
      RETURN_IF_ERROR(at.Next());
    }
  }
  return keys;
}

}  // namespace strata::engine
