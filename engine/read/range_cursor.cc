#include "engine/read/range_cursor.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/memory.h"
#include "engine/index/read_probe.h"

namespace strata::engine {
namespace {

// The bytes from the key table after which the first page ends, as the head of
// a queue is often all that is wanted, and the least for a later page.
constexpr size_t kFirstRowBytes = 768;
constexpr size_t kLaterRowBytes = 3072;
// For rows that are likely to be read. They stay in the first-level cache.
constexpr size_t kExpectedRowBytes = 12 << 10;

}  // namespace

char* RangeCursor::PageMemory::Allocate(size_t size) {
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
  ++failed_reads_;
  page->clear();
  if (next_ == selected_.size()) {
    expects_ = expects_ && !positioned_;
    StatusOr<bool> more =
        keyspace_->damage->Run([&] { return Select(range, reverse, page); },
                               DamageRecovery::Wait::kIfShort);
    if (!more.ok()) return more;
    limit_ = std::clamp(2 * limit_, 2 * kFirstPageKeys, kPageKeys);
    copied_bytes_ += bytes_;
    if (unread_.empty()) {
      --failed_reads_;
      return *more;
    }
    more_ = *more;
    selected_.clear();
    next_ = next_unread_ = 0;
  }
  if (const Status status = ReadRows(page); !status.ok()) {
    Restart();
    return status;
  }
  --failed_reads_;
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
  const bool renewed = std::exchange(renewed_, false);
  if (!keys_ || generation_ != index.generation() || reverse_ != reverse ||
      (renewed && !keys_->Renew(EndOf(revision_)))) {
    keys_.emplace(index, EndOf(revision_), reverse);
    generation_ = index.generation();
    reverse_ = reverse;
  } else if (positioned && changes_ == index.changes()) {
    return keys_->Next();
  }
  changes_ = index.changes();
  return keys_->Seek(from);
}

[[gnu::always_inline]] inline std::string_view RangeCursor::Keep(
    std::string_view bytes) {
  const size_t size = bytes.size();
  char* const to = bytes_ + size <= first_bytes_.size()
                       ? first_bytes_.data() + bytes_
                       : arena_.Allocate(size);
  bytes_ += size;
  CopyShort(bytes, to);
  return {to, size};
}

bool RangeCursor::KeepRecent(const KeyRecord& record, KeyValue* kv) {
  const ChangeId id = record.newest.id;
  const Memtable* const memtable = keyspace_->state->MemtableOf(id.main);
  if (memtable == nullptr || keys_only_) return false;
  ProbeRead();
  const std::optional<std::string_view> row = memtable->Find(id);
  memtable->PrefetchAfter(id);
  if (row && bytes_ + row->size() <= kExpectedRowBytes &&
      DecodeUsualKeyValue(Keep(*row), kv)) [[likely]] {
    return true;
  }
  *kv = {};
  return false;
}

StatusOr<RangeCursor::Stop> RangeCursor::Walk(const KeyRange& range,
                                              std::vector<KeyValue>* page) {
  KeyCursor& keys = *keys_;
  const bool bounded = !range.open_ended();
  for (size_t steps = 0; keys.Valid();) {
    if (reverse_ ? keys.key() < range.key
                 : bounded && keys.key() >= range.end) {
      break;
    }
    if (steps >= limits::kRangeChunkKeys) return Stop::kPause;
    const KeyRecord* const record = keys.record();
    steps += record != nullptr ? record->weight() : 1;
    if (record != nullptr) {
      KeyValue& kv = page->emplace_back();
      if (record->Serves(keys_only_)) {
        kv = record->ToKeyValue(keys_only_);
        kv.key = Keep(kv.key);
        kv.value = kv.value.empty() ? "" : Keep(kv.value);
      } else if (!expects_ || !unread_.empty() || !KeepRecent(*record, &kv)) {
        if (unread_.empty()) unread_.reserve(page->capacity());
        unread_.emplace_back(Keep(record->key), *record);
      }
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
                   std::span(unread_).subspan(next_unread_), &rows_);
  if (!page->empty()) reader.Locate();
  const std::span<KeyValue> entries =
      page->empty() ? std::span(selected_).subspan(next_) : *page;
  ASSIGN_OR_RETURN(const size_t keys, reader.Read(entries, max_bytes));
  const auto end = entries.first(keys).end();
  if (page->empty()) {
    page->assign(entries.begin(), end);
    next_ += keys;
  } else {
    selected_.assign(end, entries.end());
    page->resize(keys);
  }
  if (keys_only_) {
    for (KeyValue& kv : *page) kv.value = {};
  }
  next_unread_ += reader.rows();
  row_bytes_ += reader.bytes();
  copied_bytes_ += reader.bytes();
  return Status::Ok();
}

}  // namespace strata::engine
