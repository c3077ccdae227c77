#include "strata/write_batch.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <functional>
#include <ranges>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "engine/store/plain_ops.h"
#include "library/db/batch_ops.h"
#include "library/db/key_intervals.h"
#include "strata/iterator.h"

namespace strata {
namespace {

using engine::ConsumeOp;
using engine::PlainOp;

// Whether each operation is after all keys of the one before it.
bool Ascends(std::string_view ops) {
  PlainOp before;
  for (PlainOp op; ConsumeOp(&ops, &op); before = op) {
    const KeyRange keys = before.range();
    if (op.key <= keys.key || keys.Contains(op.key)) return false;
  }
  return true;
}

// True proves that `count` single keys differ. Gives up on a range, and on keys
// that collide too often.
bool HaveDistinctHashes(std::string_view ops, size_t count) {
  constexpr size_t kProbesMax = 64;
  std::vector<size_t> slots(std::bit_ceil(2 * count));  // 0: free
  for (PlainOp op; ConsumeOp(&ops, &op);) {
    if (!op.range().single()) return false;
    const size_t hash = std::hash<std::string_view>()(op.key);
    for (size_t probe = 0;; ++probe) {
      size_t& slot = slots[(hash + probe * probe) & (slots.size() - 1)];
      if (slot == hash || probe == kProbesMax) return false;
      if (slot != 0) continue;
      slot = hash;
      break;
    }
  }
  return true;
}

// An operation on one key, and its number in the batch.
struct KeyOperation {
  std::string_view key;
  size_t number;
};

// The last operation on each single key, in key order.
std::vector<KeyOperation> LastOfEachKey(std::string_view ops, size_t count) {
  std::vector<KeyOperation> all;
  all.reserve(count);
  size_t number = 0;
  for (PlainOp op; ConsumeOp(&ops, &op); ++number) {
    if (op.range().single()) all.push_back({op.key, number});
  }
  std::ranges::sort(all, [](const KeyOperation& a, const KeyOperation& b) {
    return std::tie(a.key, b.number) < std::tie(b.key, a.number);
  });
  const auto repeated = std::ranges::unique(all, {}, &KeyOperation::key);
  all.erase(repeated.begin(), repeated.end());
  return all;
}

}  // namespace

bool api::MayOverlap(const WriteBatch& batch) {
  const std::string_view ops = BatchOps::Of(batch);
  return batch.size() > 1 && !Ascends(ops) &&
         !HaveDistinctHashes(ops, batch.size());
}

WriteBatch::WriteBatch(WriteBatch&& other) noexcept {
  *this = std::move(other);
}

WriteBatch& WriteBatch::operator=(WriteBatch&& other) noexcept {
  buffer_ = std::exchange(other.buffer_, {});
  size_ = std::exchange(other.size_, 0);
  return *this;
}

WriteBatch& WriteBatch::Put(std::string_view key, std::string_view value,
                            LeaseId lease) {
  Add({.kind = Kind::kPut, .key = key, .value = value, .lease = lease});
  return *this;
}

WriteBatch& WriteBatch::Delete(std::string_view key) {
  Add({.kind = Kind::kDelete, .key = key});
  return *this;
}

WriteBatch& WriteBatch::DeleteRange(std::string_view begin,
                                    std::string_view end) {
  if (end.empty()) return Delete(begin);
  Add({.kind = Kind::kDeleteRange, .key = begin, .end = end});
  return *this;
}

WriteBatch& WriteBatch::DeletePrefix(std::string_view prefix) {
  return DeleteRange(std::max(prefix, kZeroKey), PrefixEnd(prefix));
}

WriteBatch& WriteBatch::DeleteWithin(const IteratorOptions& bounds) {
  const KeyBounds keys = KeyBounds::Of(bounds);
  if (keys.empty()) return *this;
  return DeleteRange(keys.range().key, keys.range().end);
}

void WriteBatch::Clear() {
  buffer_.clear();
  size_ = 0;
}

void WriteBatch::Add(const Operation& op) {
  const bool deletes = op.kind != Kind::kPut;
  engine::AppendOp(&buffer_, {.deletes = deletes,
                              .key = op.key,
                              .value = deletes ? op.end : op.value,
                              .lease = op.lease,
                              .ttl = op.ttl});
  ++size_;
}

void WriteBatch::ForEach(
    const std::function<void(const Operation&)>& visit) const {
  if (visit == nullptr) return;
  std::string_view ops = buffer_;
  for (PlainOp op; ConsumeOp(&ops, &op);) {
    if (op.deletes) {
      visit({.kind = op.value.empty() ? Kind::kDelete : Kind::kDeleteRange,
             .key = op.key,
             .end = op.value});
    } else {
      visit(
          {.key = op.key, .value = op.value, .lease = op.lease, .ttl = op.ttl});
    }
  }
}

// Goes through the ranges from last to first. Each keeps the part that no later
// one covers, and there decides about the operations on single keys. Those with
// an empty key stay, for the store to refuse.
WriteBatch WriteBatch::WithoutOverlaps() const {
  const std::vector<KeyOperation> keys = LastOfEachKey(buffer_, size_);
  std::vector<bool> stays(size_);
  for (const KeyOperation& each : keys) stays[each.number] = true;

  struct Deleted {
    KeyRange range;
    size_t number;
    WriteBatch parts = {};
  };
  std::vector<Deleted> ranges;
  std::string_view ops = buffer_;
  PlainOp op;
  for (size_t number = 0; ConsumeOp(&ops, &op); ++number) {
    if (op.key.empty()) {
      stays[number] = true;
    } else if (!op.range().single()) {
      ranges.push_back({op.range(), number});
    }
  }
  api::KeyIntervals later;
  for (auto& [range, number, parts] : std::views::reverse(ranges)) {
    for (KeyBounds rest : later.Add(KeyBounds::Of(range))) {
      auto at = std::ranges::lower_bound(keys, std::string_view(rest.begin), {},
                                         &KeyOperation::key);
      for (; at != keys.end() && rest.EndsAfter(at->key); ++at) {
        stays[at->number] = at->number > number;
        if (at->number < number) continue;
        if (rest.begin < at->key) parts.DeleteRange(rest.begin, at->key);
        rest.begin = KeyAfter(at->key);
      }
      if (!rest.empty()) parts.DeleteRange(rest.begin, rest.range().end);
    }
  }

  WriteBatch result;
  result.buffer_.reserve(bytes());
  auto range = ranges.begin();
  ops = buffer_;
  for (size_t number = 0; ConsumeOp(&ops, &op); ++number) {
    if (stays[number]) {
      engine::AppendOp(&result.buffer_, op);
      ++result.size_;
    } else if (range != ranges.end() && range->number == number) {
      result.buffer_ += range->parts.buffer_;
      result.size_ += (range++)->parts.size_;
    }
  }
  return result;
}

}  // namespace strata
