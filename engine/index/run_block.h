#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "engine/index/key_record.h"
#include "engine/index/run_format.h"

// A block is the unit in which an index file's records are verified. Each key
// in it leaves out what it shares with the previous one. See format.md.
namespace strata::engine {

// Reads a varint and advances `*at`. For speed, it does not check for the end
// of the buffer, so the caller checks `*at` afterwards.
// REQUIRES: the buffer has a zero byte at or after `*at`, which ends any varint
[[gnu::always_inline]] inline uint64_t TakeVarint(const char** at) {
  uint64_t value = static_cast<uint8_t>(*(*at)++);
  if (value < 0x80) [[likely]]
    return value;
  value &= 0x7f;
  for (int shift = 7;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*(*at)++);
    value |= uint64_t{byte & 0x7fU} << (shift & 63);
    if (byte < 0x80) return value;
  }
}

class BlockBuilder {
 public:
  bool empty() const { return size_ == 0; }
  // Whether the block may take this record. An empty one takes any.
  bool Accepts(const KeyRecord& record) const;
  // REQUIRES: Accepts(record), and its key is greater than all before
  void Add(const KeyRecord& record);
  std::string_view bytes() const { return {buffer_.data(), size_}; }
  void Clear() { size_ = 0; }

 private:
  std::string buffer_;
  size_t size_ = 0;
  size_t first_key_bytes_ = 0;
  std::string last_key_;
  bool ended_ = false;  // by a value that has no size
};

// Decodes the verified copy of a block from front to back.
class BlockReader {
 public:
  // The memory that Open needs for a block of `bytes`, beyond those.
  static size_t KeyRoom(size_t bytes) { return bytes + 2 * kCopyBytes; }

  // KeyRoom() bytes follow `records`. The block's OlderChanges are at
  // `older_at`.
  void Open(char* records, size_t bytes, uint64_t older_at) {
    begin_ = records;
    end_ = records + bytes;
    std::memset(end_, 0, kZeroBytes);
    first_older_at_ = older_at;
    Rewind();
  }
  void Rewind() {
    at_ = begin_;
    key_ = {};
    older_at_ = first_older_at_;
  }

  // Overwrites the previous record's key. Sets neither `live_before` nor
  // `layer`. Returns false unless the block has another whole record.
  [[nodiscard, gnu::always_inline]] bool Next(KeyRecord* record) {
    const char* at = at_;
    const auto flags = static_cast<uint8_t>(*at);
    record->detail = static_cast<RowDetail>(flags & run_format::kDetailMask);
    KeyState& state = record->newest;
    state.checksum = LoadLittle32(at + 1);
    at += 1 + sizeof(uint32_t);
    state.id.main = Revision(static_cast<int64_t>(TakeVarint(&at)));
    state.id.sub = static_cast<uint32_t>(TakeVarint(&at));
    state.create_revision = state.id.main;
    state.version = 1;
    if ((flags & run_format::kHasVersion) != 0) {
      state.create_revision = Revision(static_cast<int64_t>(TakeVarint(&at)));
      state.version = static_cast<int64_t>(TakeVarint(&at));
    }
    const bool leased = (flags & run_format::kHasLease) != 0;
    record->lease = LeaseId(leased ? static_cast<int64_t>(TakeVarint(&at)) : 0);
    record->older = (flags & run_format::kHasOlder) != 0 ? TakeVarint(&at) : 0;
    record->older_at = older_at_;
    older_at_ += record->older * sizeof(run_format::OlderChange);
    // A local, because the CPU stalls if it reads key_ right after writing it.
    std::string_view key;
    if (!TakeKey(flags, &at, &key)) [[unlikely]]
      return false;
    record->key = key;
    key_ = key;
    size_t value_bytes = 0;
    if ((flags & run_format::kNoValue) == 0) {
      value_bytes = (flags & run_format::kHasValueSize) != 0
                        ? TakeVarint(&at)
                        : static_cast<size_t>(end_ - at);
    }
    if (std::cmp_greater(value_bytes, end_ - at)) [[unlikely]]
      return false;
    record->value = {at, value_bytes};
    at_ = at + value_bytes;
    return true;
  }

 private:
  // Keys are copied in pieces of this size, which needs no call.
  static constexpr size_t kCopyBytes = 32;
  // Next reads the flags, a checksum and up to eight varints before it compares
  // its position with the end of the block. A zero ends a varint, so with this
  // many zeros after the block it stays within the buffer.
  static constexpr size_t kZeroBytes = 16;

  [[gnu::always_inline]] static void CopyPieces(const char* from, size_t bytes,
                                                char* to) {
    for (size_t at = 0; at < bytes; at += kCopyBytes) {
      std::memcpy(to + at, from + at, kCopyBytes);
    }
  }
  [[gnu::always_inline]] bool TakeKey(uint8_t flags, const char** at,
                                      std::string_view* key) const {
    const size_t shared =
        (flags & run_format::kSharesKey) != 0 ? TakeVarint(at) : 0;
    const size_t own = TakeVarint(at);
    const char* const suffix = *at;
    if (std::cmp_greater(own, end_ - suffix)) return false;
    *at += own;
    if (shared == 0) {
      *key = {suffix, own};
      return true;
    }
    if (shared > key_.size()) return false;
    char* const room = end_ + kCopyBytes;
    if (key_.data() != room) CopyPieces(key_.data(), shared, room);
    CopyPieces(suffix, own, room + shared);
    *key = {room, shared + own};
    return true;
  }

  char* begin_ = nullptr;
  char* end_ = nullptr;
  const char* at_ = nullptr;
  std::string_view key_;  // of the previous record
  uint64_t first_older_at_ = 0;
  uint64_t older_at_ = 0;
};

}  // namespace strata::engine
