#include "strata/write_batch.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/wire.h"
#include "library/db/key_intervals.h"

// The buffer is a sequence of protobuf fields. An operation is its lease, TTL,
// and value or range end, if it has them, and then its key, in a field whose
// number is the Kind.
namespace strata {
namespace {

constexpr uint32_t kBatchValueField = 4;
constexpr uint32_t kBatchEndField = 5;
constexpr uint32_t kBatchLeaseField = 6;
constexpr uint32_t kBatchTtlField = 7;

KeyBounds KeysOf(const WriteBatch::Operation& op) {
  return KeyBounds::Of({op.key, op.end});
}

}  // namespace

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

void WriteBatch::Clear() {
  buffer_.clear();
  size_ = 0;
}

void WriteBatch::Add(const Operation& op) {
  if (op.lease != LeaseId()) {
    wire::AppendInt(&buffer_, kBatchLeaseField, op.lease.value());
  }
  if (op.ttl) wire::AppendInt(&buffer_, kBatchTtlField, op.ttl->count());
  if (!op.value.empty()) {
    wire::AppendBytes(&buffer_, kBatchValueField, op.value);
  }
  if (!op.end.empty()) wire::AppendBytes(&buffer_, kBatchEndField, op.end);
  wire::AppendBytes(&buffer_, static_cast<uint32_t>(op.kind), op.key);
  ++size_;
}

void WriteBatch::ForEach(
    const std::function<void(const Operation&)>& visit) const {
  if (visit == nullptr) return;
  wire::Reader reader(buffer_);
  wire::Field field;
  Operation op;
  while (reader.Next(&field)) {
    if (field.number == kBatchValueField) {
      op.value = field.bytes;
    } else if (field.number == kBatchEndField) {
      op.end = field.bytes;
    } else if (field.number == kBatchLeaseField) {
      op.lease = LeaseId(static_cast<int64_t>(field.varint));
    } else if (field.number == kBatchTtlField) {
      op.ttl = Duration(static_cast<int64_t>(field.varint));
    } else {
      op.kind = static_cast<Kind>(field.number);
      op.key = field.bytes;
      visit(op);
      op = {};
    }
  }
}

// Goes through the operations from last to first, and keeps the part of each
// that no later one covers.
WriteBatch WriteBatch::WithoutOverlaps() const {
  std::vector<Operation> all;
  all.reserve(size_);
  bool has_ranges = false;
  ForEach([&](const Operation& op) {
    all.push_back(op);
    has_ranges |= op.kind == Kind::kDeleteRange;
  });

  WriteBatch reversed;
  std::unordered_set<std::string_view> keys;  // faster than intervals
  api::KeyIntervals intervals;
  for (auto op = all.rbegin(); op != all.rend(); ++op) {
    if (op->key.empty()) {
      reversed.Add(*op);  // for the store to refuse
    } else if (!has_ranges) {
      if (keys.insert(op->key).second) reversed.Add(*op);
    } else if (op->kind != Kind::kDeleteRange) {
      if (!intervals.Add(KeysOf(*op)).empty()) reversed.Add(*op);
    } else {
      const std::vector<KeyBounds> parts = intervals.Add(KeysOf(*op));
      for (auto part = parts.rbegin(); part != parts.rend(); ++part) {
        reversed.DeleteRange(part->begin, part->range().end);
      }
    }
  }

  all.clear();
  reversed.ForEach([&](const Operation& op) { all.push_back(op); });
  WriteBatch result;
  result.buffer_.reserve(reversed.bytes());
  for (auto op = all.rbegin(); op != all.rend(); ++op) result.Add(*op);
  return result;
}

}  // namespace strata
