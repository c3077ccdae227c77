#include "engine/history/block_cache.h"

#include <algorithm>
#include <array>
#include <bit>
#include <string>
#include <type_traits>
#include <utility>

#include "engine/history/blocks.h"

namespace strata::engine::keep {
namespace {

constexpr uint64_t kBudgetShares = 4;
constexpr uint64_t kSeenMax = 1 << 15;
constexpr uint64_t kBudgetPerSeen = 32 << 10;
constexpr uint64_t kEntryOverhead = 384;
constexpr int kRefusalsPerEviction = 16;

uint64_t SeenCount(const CacheBudget& budget) {
  return std::min(kSeenMax, budget.limit() / kBudgetPerSeen);
}

// A tag identifies an entry. Its low 32 bits are a checksum, and the higher
// bits are the entry's type. Tags can collide, so a hit also compares the row.
template <typename Kind>
constexpr uint64_t kTag = uint64_t{std::is_same_v<Kind, Version>} << 32 |
                          uint64_t{std::is_same_v<Kind, TimeBlock>} << 33;

template <typename Item>
struct CachedBlock : Block<Item> {
  uint64_t bytes() const {
    return kEntryOverhead + this->key().size() + row.size() +
           this->plain_bytes() + this->key_words().bytes() +
           this->items().size() * sizeof(Item);
  }

  std::string row;
};

constexpr uint64_t kNarrowedTag = uint64_t{1} << 34;
// These two kinds of tag identify no cache entry. They only record in `seen_`
// that a range has read a block, or that a cursor has reached a row.
constexpr uint64_t kAnyRangeTag = uint64_t{1} << 35;
constexpr uint64_t kRowTag = uint64_t{1} << 36;

}  // namespace

template <typename Item>
StatusOr<std::shared_ptr<const Block<Item>>> BlockCache::Load(
    std::string_view key, std::string_view value) {
  using Result = std::shared_ptr<const Block<Item>>;
  uint64_t tag = kTag<Item>;
  bool admits = false;
  if (budget_ != nullptr && value.size() >= sizeof(uint32_t)) {
    tag |= LoadLittle32(value.data());  // the row's checksum
    auto found =
        std::static_pointer_cast<const CachedBlock<Item>>(Find(tag, &admits));
    if (found != nullptr && found->row == value)
      return Result(std::move(found));
  }
  auto block = std::make_shared<CachedBlock<Item>>();
  RETURN_IF_ERROR(block->Load(key, value));
  if (admits) {
    block->row = value;
    Add(tag, {block, block->bytes()});
  }
  return Result(std::move(block));
}
template StatusOr<std::shared_ptr<const Block<Version>>> BlockCache::Load(
    std::string_view, std::string_view);
template StatusOr<std::shared_ptr<const Block<JournalEntry>>> BlockCache::Load(
    std::string_view, std::string_view);

// Allocating fresh memory for a whole block costs more than decompressing it
// again. So a repeated range caches only its own versions, and a whole block is
// admitted only when ranges at several revisions have read it.
StatusOr<std::shared_ptr<const Block<Version>>> BlockCache::LoadAt(
    std::string_view key, std::string_view value, Revision at) {
  using Result = std::shared_ptr<const Block<Version>>;
  if (budget_ == nullptr || value.size() < sizeof(uint32_t))
    return Load<Version>(key, value);
  const uint32_t checksum = LoadLittle32(value.data());
  bool has_room = false;
  bool whole = false;
  {
    const ReaderLock lock(&lock_);
    has_room = bytes_ < limit() / 2;
    whole = entries_.contains(kTag<Version> | checksum);
  }
  if (whole) return Load<Version>(key, value);
  constexpr uint32_t kOddMixer = 0x9e3779b1;
  const uint64_t tag =
      kNarrowedTag | (checksum ^ static_cast<uint32_t>(at.value()) * kOddMixer);
  bool admits = false;
  auto found =
      std::static_pointer_cast<const CachedBlock<Version>>(Find(tag, &admits));
  if (found != nullptr && found->narrowed_to() == at && found->row == value)
    return Result(std::move(found));
  bool read_before = false;
  if (has_room && !admits) Find(kAnyRangeTag | ~checksum, &read_before);
  if (read_before) return Load<Version>(key, value);
  auto block = std::make_shared<CachedBlock<Version>>();
  RETURN_IF_ERROR(block->Load(key, value));
  if (admits) {
    block->Narrow(at);
    block->row = value;
    Add(tag, {block, block->bytes()});
  }
  return Result(std::move(block));
}

std::shared_ptr<const TimeBlock> BlockCache::FindTimes(Revision base,
                                                       std::string_view value) {
  if (budget_ == nullptr) return nullptr;
  const uint64_t tag =
      kTag<TimeBlock> |
      crc32c::Extend(static_cast<uint32_t>(base.value()), value);
  bool admits = false;
  auto found = std::static_pointer_cast<const TimeBlock>(Find(tag, &admits));
  if (found != nullptr && found->base() == base && found->loaded() == value)
    return found;
  if (!admits) return nullptr;
  auto block = std::make_shared<TimeBlock>();
  block->Load(base, value);
  Add(tag, {block, kEntryOverhead + sizeof(TimeBlock) + value.size()});
  return block;
}

std::shared_ptr<const void> BlockCache::Find(uint64_t tag, bool* admits) {
  const uint64_t count = SeenCount(*budget_);
  if (count == 0) return nullptr;
  for (;;) {
    if (const ReaderLock shared(&lock_); seen_ != nullptr) {
      if (const auto found = entries_.find(tag); found != entries_.end())
        return found->second.block;
      *admits = NoteMiss(tag) && (to_refuse_ <= 0 || --to_refuse_ < 0);
      return nullptr;
    }
    const WriterLock alone(&lock_);
    if (seen_ != nullptr) continue;
    if (!TryTake(count * sizeof(Seen))) return nullptr;
    seen_ = std::make_unique<Seen[]>(count);
  }
}

// Records a miss, and returns whether the same tag has missed recently. A race
// between threads only admits a block one read earlier or later.
bool BlockCache::NoteMiss(uint64_t tag) {
  const auto bits = static_cast<uint16_t>(tag >> 16);
  Seen& seen = seen_[tag % SeenCount(*budget_)];
  const uint64_t recent = seen.load(std::memory_order_relaxed);
  if (std::ranges::count(std::bit_cast<std::array<uint16_t, 4>>(recent), bits) >
      0)
    return true;
  seen.store(recent << 16 | bits, std::memory_order_relaxed);
  return false;
}

bool BlockCache::NoteRow(std::string_view key) {
  const ReaderLock lock(&lock_);
  return seen_ != nullptr && NoteMiss(kRowTag | crc32c::Value(key));
}

bool BlockCache::TryTake(uint64_t bytes) {
  if (!share_) share_.emplace(budget_);
  if (bytes_ + bytes > limit() || !share_->TryTake(bytes)) return false;
  bytes_ += bytes;
  return true;
}

bool BlockCache::TakeOrEvict(uint64_t bytes) {
  while (!TryTake(bytes)) {
    to_refuse_ = kRefusalsPerEviction;
    if (order_.empty()) return false;
    if (const auto oldest = entries_.extract(order_.front()))
      Return(oldest.mapped().bytes);
    order_.pop_front();
  }
  return true;
}

void BlockCache::Return(uint64_t bytes) {
  bytes_ -= bytes;
  if (share_) share_->Return(bytes);
}

void BlockCache::Add(uint64_t tag, Entry entry) {
  const WriterLock lock(&lock_);
  if (entry.bytes > limit() / 2 || entries_.contains(tag) ||
      !TakeOrEvict(entry.bytes))
    return;
  order_.push_back(tag);
  entries_.emplace(tag, std::move(entry));
}

bool BlockCache::Reserve(uint64_t bytes) {
  const WriterLock lock(&lock_);
  return TakeOrEvict(bytes);
}

void BlockCache::Release(uint64_t bytes) {
  const WriterLock lock(&lock_);
  Return(bytes);
}

uint64_t BlockCache::limit() const {
  return budget_ == nullptr ? 0 : budget_->limit() / kBudgetShares;
}

uint64_t BlockCache::bytes() const {
  const ReaderLock lock(&lock_);
  return bytes_;
}

}  // namespace strata::engine::keep
