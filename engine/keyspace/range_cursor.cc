#include "engine/keyspace/range_cursor.h"

#include <algorithm>

#include "base/limits.h"
#include "engine/key_value.h"
#include "engine/keyspace/selection.h"

namespace strata::engine {

StatusOr<bool> RangeCursor::Read(const KeyRange& range, bool reverse,
                                 std::vector<KeyValue>* page) {
  keyspace_->CountRanges(1);
  StatusOr<bool> more =
      keyspace_->damage->Run([&] { return Select(range, reverse, page); },
                             DamageRecovery::Wait::kIfShort);
  if (!more.ok()) return more;
  limit_ = std::min(kPageKeys, 2 * limit_);
  if (unread_.empty()) return more;
  positioned_ = false;
  ASSIGN_OR_RETURN(const bool whole, ReadRows(page));
  positioned_ = whole && *more;
  // Keys that are selected but do not fit are wasted work.
  limit_ =
      std::clamp<size_t>(kPageBytes * page->size() / (bytes_ + 1), 1, limit_);
  return *more || !whole;
}

StatusOr<bool> RangeCursor::Select(const KeyRange& range, bool reverse,
                                   std::vector<KeyValue>* page) {
  page->clear();
  page->reserve(std::max(limit_, 2 * kFirstPageKeys));
  arena_.Clear();
  bytes_ = 0;
  unread_.clear();
  unread_slots_.clear();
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

[[gnu::always_inline]] inline void RangeCursor::Keep(KeyValue* kv) {
  const size_t key_bytes = kv->key.size();
  const size_t bytes = key_bytes + kv->value.size();
  char* const to = bytes_ + bytes <= first_bytes_.size()
                       ? first_bytes_.data() + bytes_
                       : arena_.Allocate(bytes);
  kv->key = {to, kv->key.copy(to, key_bytes)};
  kv->value = {to + key_bytes, kv->value.copy(to + key_bytes, bytes)};
  bytes_ += bytes;
}

StatusOr<RangeCursor::Stop> RangeCursor::Walk(const KeyRange& range,
                                              std::vector<KeyValue>* page) {
  KeyCursor& keys = *keys_;
  for (size_t steps = 0; keys.Valid(); ++steps) {
    if (reverse_ ? keys.key() < range.key
                 : !range.open_ended() && keys.key() >= range.end) {
      break;
    }
    if (steps == limits::kRangeChunkKeys) return Stop::kPause;
    const KeyRecord* const record = keys.record();
    if (record != nullptr && record->Serves(keys_only_)) {
      Keep(&(page->emplace_back() = record->ToKeyValue(keys_only_)));
    } else if (record != nullptr) {
      unread_.push_back(record->newest);
      unread_slots_.push_back(page->size());
      page->emplace_back();
    }
    if (page->size() == limit_ || bytes_ >= kPageBytes) return Stop::kFull;
    RETURN_IF_ERROR(keys.Next());
  }
  return Stop::kEnd;
}

StatusOr<bool> RangeCursor::ReadRows(std::vector<KeyValue>* page) {
  const std::shared_ptr<const ReadState> current = keyspace_->CurrentState();
  std::shared_ptr<const ReadState> state;
  ReadState::Located located;
  for (size_t i = 0; i < unread_.size(); ++i) {
    if (i > 0 && bytes_ >= kPageBytes) {
      page->resize(unread_slots_[i]);
      return false;
    }
    if (i % located.size() == 0) {
      state = ForOneRange(current);
      located = state->Locate(std::span(unread_).subspan(
          i, std::min(located.size(), unread_.size() - i)));
    }
    ASSIGN_OR_RETURN(
        const std::string_view row,
        keyspace_->Value(*state, unread_[i], located[i % located.size()]));
    KeyValue& kv = (*page)[unread_slots_[i]];
    ASSIGN_OR_RETURN(kv, DecodeKeyValue(row));
    // A dropped value counts too, because the view may hold a copy of it.
    if (keys_only_) bytes_ += std::exchange(kv.value, {}).size();
    Keep(&kv);
  }
  return true;
}

}  // namespace strata::engine
