#include "engine/keyspace/range_cursor.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"

namespace strata::engine {
namespace {

// The bytes from the key table after which the first page ends, as the head of
// a queue is often all that is wanted, and the least for a later page.
constexpr size_t kFirstRowBytes = 768;
constexpr size_t kLaterRowBytes = 3072;
// For rows that are likely to be read. They stay in the first-level cache.
constexpr size_t kExpectedRowBytes = 12 << 10;

}  // namespace

char* RangeCursor::RowMemory::Allocate(size_t size) {
  if (size > capacity_ - used_) {
    if (used_ > 0 || size > 2 * kPageBytes) return others_.Allocate(size);
    const size_t capacity = std::max(size, 2 * capacity_);
    block_ = std::make_unique_for_overwrite<char[]>(capacity);
    capacity_ = capacity;
  }
  return block_.get() + std::exchange(used_, used_ + size);
}

StatusOr<bool> RangeCursor::Read(const KeyRange& range, bool reverse,
                                 std::vector<KeyValue>* page) {
  keyspace_->CountRanges(1);
  page->clear();
  if (next_ == selected_.size()) {
    expects_ = expects_ && !positioned_;
    StatusOr<bool> more =
        keyspace_->damage->Run([&] { return Select(range, reverse, page); },
                               DamageRecovery::Wait::kIfShort);
    if (!more.ok()) return more;
    limit_ = std::clamp(2 * limit_, 2 * kFirstPageKeys, kPageKeys);
    if (unread_.empty()) return more;
    more_ = *more;
    selected_.clear();
    next_ = next_unread_ = located_ = 0;
    places_.resize(unread_.size());
    keyspace_->cache.Find(unread_, places_);
  }
  if (const Status status = ReadRows(page); !status.ok()) {
    Restart();
    return status;
  }
  return more_ || next_ < selected_.size();
}

StatusOr<bool> RangeCursor::Select(const KeyRange& range, bool reverse,
                                   std::vector<KeyValue>* page) {
  page->clear();
  page->reserve(expects_ ? limit_ : std::max(limit_, 2 * kFirstPageKeys));
  arena_.Clear();
  bytes_ = 0;
  unread_.clear();
  std::string_view from = range.key;
  if (reverse) from = range.open_ended() ? std::string_view() : range.end;
  for (std::string resume;; from = resume) {
    const ReaderLock lock(&keyspace_->lock);
    RETURN_IF_ERROR(Position(from, reverse));
    ASSIGN_OR_RETURN(const Stop stop, Walk(range, page));
    positioned_ = stop == Stop::kFull;
    if (stop != Stop::kPause) return stop == Stop::kFull;
    resume = keys_->key();
    if (reverse) resume += '\0';
  }
}

Status RangeCursor::Position(std::string_view from, bool reverse) {
  const KeyIndex& index = keyspace_->index;
  const bool positioned = std::exchange(positioned_, false);
  if (!keys_ || generation_ != index.generation() || reverse_ != reverse) {
    keys_.emplace(index, EndOf(revision_), reverse);
    generation_ = index.generation();
    reverse_ = reverse;
  } else if (positioned && changes_ == index.changes()) {
    return keys_->Next();
  }
  changes_ = index.changes();
  return keys_->Seek(from);
}

[[gnu::always_inline]] inline char* RangeCursor::Allocate(size_t bytes) {
  char* const to = bytes_ + bytes <= first_bytes_.size()
                       ? first_bytes_.data() + bytes_
                       : arena_.Allocate(bytes);
  bytes_ += bytes;
  return to;
}

[[gnu::always_inline]] inline void RangeCursor::Keep(KeyValue* kv) {
  const size_t key_bytes = kv->key.size();
  const size_t bytes = key_bytes + kv->value.size();
  char* const to = Allocate(bytes);
  kv->key = {to, kv->key.copy(to, key_bytes)};
  kv->value = {to + key_bytes, kv->value.copy(to + key_bytes, bytes)};
}

StatusOr<RangeCursor::Stop> RangeCursor::Walk(const KeyRange& range,
                                              std::vector<KeyValue>* page) {
  KeyCursor& keys = *keys_;
  const bool bounded = !range.open_ended();
  for (size_t steps = 0; keys.Valid(); ++steps) {
    if (reverse_ ? keys.key() < range.key
                 : bounded && keys.key() >= range.end) {
      break;
    }
    if (steps == limits::kRangeChunkKeys) return Stop::kPause;
    const KeyRecord* const record = keys.record();
    if (record != nullptr && record->Serves(keys_only_)) {
      Keep(&(page->emplace_back() = record->ToKeyValue(keys_only_)));
    } else if (record != nullptr) {
      if (unread_.empty()) unread_.reserve(page->capacity());
      const std::string_view key = record->key;
      char* const to = Allocate(key.size());
      unread_.push_back(
          WantedRow::Of({to, key.copy(to, key.size())}, *record, revision_));
      page->emplace_back();
    }
    if (page->size() == limit_ || bytes_ >= kPageBytes) return Stop::kFull;
    RETURN_IF_ERROR(keys.Next());
  }
  return Stop::kEnd;
}

Status RangeCursor::ReadRows(std::vector<KeyValue>* page) {
  // At most a fifth of the bytes that a long walk copies are in vain.
  const size_t max_bytes =
      expects_ ? kExpectedRowBytes
      : row_bytes_ == 0
          ? kFirstRowBytes
          : std::clamp<uint64_t>(row_bytes_ / 4, kLaterRowBytes, kPageBytes);
  rows_.Clear();
  RowReader reader(*keyspace_, keyspace_->CurrentState(),
                   std::span(unread_).subspan(next_unread_),
                   std::span(places_).subspan(next_unread_), &rows_, max_bytes);
  size_t keys = 0;
  for (; !reader.full(); ++keys) {
    if (keys == page->size()) {
      if (next_ == selected_.size()) break;
      page->push_back(selected_[next_++]);
    }
    KeyValue& kv = (*page)[keys];
    if (kv.key.data() != nullptr) continue;
    if (next_unread_++ == located_) {
      reader.Locate(ReadState::kLocateKeys);
      located_ += ReadState::kLocateKeys;
    }
    RETURN_IF_ERROR(reader.Next(&kv));
    if (keys_only_) kv.value = {};
  }
  if (keys < page->size()) {
    selected_.assign(page->begin() + static_cast<ptrdiff_t>(keys), page->end());
    page->resize(keys);
  }
  row_bytes_ += reader.bytes();
  return Status::Ok();
}

}  // namespace strata::engine
