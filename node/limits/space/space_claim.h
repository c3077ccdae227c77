#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace strata::node {

// The disk space that a request in flight may still use (DiskSpace::TryClaim).
// The destructor adds it to `*released`, which outlives the claim. Move-only.
class SpaceClaim {
 public:
  SpaceClaim() = default;
  SpaceClaim(std::atomic<int64_t>* released, int64_t bytes)
      : released_(released), bytes_(bytes) {}
  SpaceClaim(SpaceClaim&& other) noexcept { *this = std::move(other); }
  SpaceClaim& operator=(SpaceClaim&& other) noexcept {
    std::swap(released_, other.released_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~SpaceClaim() {
    if (released_ != nullptr) released_->fetch_add(bytes_);
  }

 private:
  std::atomic<int64_t>* released_ = nullptr;
  int64_t bytes_ = 0;
};

}  // namespace strata::node
