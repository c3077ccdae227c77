#include "engine/keep/block_cache.h"

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>

#include "engine/keep/blocks.h"

namespace strata::engine::keep {
namespace {

constexpr uint64_t kBudgetShares = 4;
constexpr uint64_t kSeenMax = 1 << 16;
constexpr uint64_t kBudgetPerSeen = 16 << 10;
constexpr uint64_t kEntryOverhead = 384;
constexpr int kRefusalsPerEviction = 16;

// A tag has the entry's type above a checksum.
template <typename Kind>
constexpr uint64_t kTag = uint64_t{std::is_same_v<Kind, Version>} << 32 |
                          uint64_t{std::is_same_v<Kind, TimeBlock>} << 33;

template <typename Item>
struct CachedBlock : Block<Item> {
  std::string row;
};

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
    Add(tag, {block, kEntryOverhead + key.size() + value.size() +
                         block->plain_bytes() + block->key_words().bytes() +
                         block->items().size() * sizeof(Item)});
  }
  return Result(std::move(block));
}
template StatusOr<std::shared_ptr<const Block<Version>>> BlockCache::Load(
    std::string_view, std::string_view);
template StatusOr<std::shared_ptr<const Block<JournalEntry>>> BlockCache::Load(
    std::string_view, std::string_view);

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
  const MutexLock lock(&mutex_);
  if (const auto found = entries_.find(tag); found != entries_.end())
    return found->second.block;
  if (seen_.empty()) {
    const uint64_t count =
        std::min(kSeenMax, budget_->limit() / kBudgetPerSeen);
    if (count == 0 || !TryTake(count * sizeof(uint16_t))) return nullptr;
    seen_.resize(count);
  }
  const auto bits = static_cast<uint16_t>(tag >> 16);
  *admits = std::exchange(seen_[tag % seen_.size()], bits) == bits;
  if (*admits && to_refuse_ > 0) {
    --to_refuse_;
    *admits = false;
  }
  return nullptr;
}

bool BlockCache::TryTake(uint64_t bytes) {
  if (!share_) share_.emplace(budget_);
  if (bytes_ + bytes > budget_->limit() / kBudgetShares ||
      !share_->TryTake(bytes))
    return false;
  bytes_ += bytes;
  return true;
}

void BlockCache::Add(uint64_t tag, Entry entry) {
  const MutexLock lock(&mutex_);
  if (entry.bytes > budget_->limit() / kBudgetShares / 2 ||
      entries_.contains(tag))
    return;
  while (!TryTake(entry.bytes)) {
    to_refuse_ = kRefusalsPerEviction;
    if (order_.empty()) return;
    if (const auto oldest = entries_.extract(order_.front());
        oldest && share_) {
      bytes_ -= oldest.mapped().bytes;
      share_->Return(oldest.mapped().bytes);
    }
    order_.pop_front();
  }
  order_.push_back(tag);
  entries_.emplace(tag, std::move(entry));
}

uint64_t BlockCache::bytes() const {
  const MutexLock lock(&mutex_);
  return bytes_;
}

}  // namespace strata::engine::keep
