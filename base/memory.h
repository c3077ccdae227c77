#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

namespace strata {

inline constexpr size_t kHugePageBytes = 2 << 20;

struct FreeLargeBuffer {
  void operator()(char* bytes) const;
  size_t mapped = 0;  // bytes; 0 if they are from the heap
};
using LargeBuffer = std::unique_ptr<char[], FreeLargeBuffer>;

// Allocates uninitialized memory that is about to be filled. It uses huge pages
// where possible, so touching 64 MB costs 32 faults instead of 16,384. Null
// if there is no memory.
LargeBuffer NewLargeBuffer(size_t size);

// The same from `new`, unless the size is a multiple of kHugePageBytes.
class MemoryBlock {
 public:
  MemoryBlock() = default;
  explicit MemoryBlock(size_t bytes) : bytes_(bytes) {
    if (bytes % kHugePageBytes == 0) huge_ = NewLargeBuffer(bytes);
    if (huge_ == nullptr)
      other_ = std::make_unique_for_overwrite<char[]>(bytes);
  }

  char* data() const { return huge_ != nullptr ? huge_.get() : other_.get(); }
  size_t bytes() const { return bytes_; }

 private:
  LargeBuffer huge_;
  std::unique_ptr<char[]> other_;
  size_t bytes_ = 0;
};

// Prefetches these bytes into the CPU cache. They need not be mapped.
inline void PrefetchLines(const void* begin, size_t bytes) {
  constexpr size_t kLineBytes = 64;
  const auto address = reinterpret_cast<uintptr_t>(begin);
  for (size_t at = 0; at < bytes; at += kLineBytes) {
    // Added as integers, because `begin` may be null.
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    __builtin_prefetch(reinterpret_cast<const void*>(address + at));
    // Without this, gcc treats a function that only prefetches as having no
    // effect, and removes the calls to it.
    asm volatile("");
  }
}

// Copies `bytes` to `to`. A key of 16 to 32 bytes needs no call.
[[gnu::always_inline]] inline void CopyShort(std::string_view bytes, char* to) {
  constexpr size_t kPiece = 16;
  const size_t size = bytes.size();
  if (size < kPiece || size > 2 * kPiece) {
    bytes.copy(to, size);
    return;
  }
  std::memcpy(to, bytes.data(), kPiece);
  std::memcpy(to + size - kPiece, bytes.data() + size - kPiece, kPiece);
}

// Bytes of memory that the process may use: the machine's total, or the lowest
// limit of its control group and the groups above it (v1 or v2). It does not
// depend on what is in use at the moment, so budgets are derived from it. 0 if
// unknown. `root` is put before the paths of the kernel's files.
uint64_t AvailableMemoryBytes(const std::string& root = "");

// Bytes of that memory that the process could get right now without swapping,
// including caches that can be dropped. Only for decisions about this moment.
uint64_t FreeMemoryBytes(const std::string& root = "");

// Like FreeMemoryBytes, but the machine's free swap counts too. The limit of a
// control group still holds.
uint64_t ObtainableMemoryBytes(const std::string& root = "");

// MemAvailable in bytes, from the text of /proc/meminfo; 0 if it is missing.
uint64_t ParseAvailableMemory(std::string_view meminfo);

}  // namespace strata
