#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace strata::engine {

// Allocates bytes that never move, and frees them all together when it is
// destroyed. Costs one allocation per block, and none per item. Used by one
// thread; any thread may read the bytes that it returned.
class Arena {
 public:
  char* Allocate(size_t bytes) {
    if (bytes > free_bytes_) [[unlikely]] {
      return AllocateBlock(bytes);
    }
    char* const data = free_;
    free_ += bytes;
    free_bytes_ -= bytes;
    return data;
  }

  std::string_view Copy(std::string_view bytes) {
    if (bytes.empty()) return {};
    char* const data = Allocate(bytes.size());
    std::memcpy(data, bytes.data(), bytes.size());
    return {data, bytes.size()};
  }

  // Frees all bytes, but keeps one block for reuse.
  void Clear() {
    full_.clear();
    free_ = open_.get();
    free_bytes_ = open_ == nullptr ? 0 : open_bytes_;
  }

 private:
  static constexpr size_t kFirstBlockBytes = 4 << 10;
  static constexpr size_t kBlockBytes = 256 << 10;

  // A request larger than a block gets its own, and the open block stays.
  [[gnu::noinline]] char* AllocateBlock(size_t bytes) {
    const size_t size = std::max(bytes, next_bytes_);
    auto block = std::make_unique_for_overwrite<char[]>(size);
    char* const data = block.get();
    if (bytes >= next_bytes_) {
      full_.push_back(std::move(block));
      return data;
    }
    if (open_ != nullptr) full_.push_back(std::move(open_));
    open_ = std::move(block);
    open_bytes_ = size;
    free_ = data + bytes;
    free_bytes_ = size - bytes;
    next_bytes_ = std::min(2 * next_bytes_, kBlockBytes);
    return data;
  }

  std::vector<std::unique_ptr<char[]>> full_;
  std::unique_ptr<char[]> open_;
  size_t open_bytes_ = 0;
  char* free_ = nullptr;  // in the open block
  size_t free_bytes_ = 0;
  size_t next_bytes_ = kFirstBlockBytes;
};

}  // namespace strata::engine
