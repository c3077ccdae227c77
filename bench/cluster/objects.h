#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace strata::bench {

inline constexpr size_t kPodBytes = 10'000;

// Calls `each` with consecutive pieces of the first `bytes` of a pod, which
// resembles what the API server stores and compresses like it (README.md,
// "Pods"). `identity` selects its Deployment, names and addresses; `version`
// changes only a few fields of its status. It costs about as much as a copy.
// Thread-safe. REQUIRES: bytes <= kPodBytes
void ForEachPodPiece(uint64_t identity, uint64_t version, size_t bytes,
                     const std::function<void(std::string_view)>& each);

// A bijection that scatters consecutive numbers: the finalizer of splitmix64.
inline uint64_t Scatter(uint64_t number) {
  number = (number ^ (number >> 30)) * 0xbf58476d1ce4e5b9;
  number = (number ^ (number >> 27)) * 0x94d049bb133111eb;
  return number ^ (number >> 31);
}

}  // namespace strata::bench
