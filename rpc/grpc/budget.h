#ifndef STRATA_RPC_GRPC_BUDGET_H_
#define STRATA_RPC_GRPC_BUDGET_H_

#include <atomic>
#include <cstdint>

namespace strata {

// Bounds the memory that all calls of a server hold: incoming requests and
// unsent responses. Thread-safe.
class Budget {
 public:
  // 0: no bound.
  explicit Budget(uint64_t bytes) : bytes_(bytes) {}

  // Reserves `bytes`. Returns false, and reserves nothing, if they do not fit.
  bool Take(uint64_t bytes) {
    const uint64_t before = used_.fetch_add(bytes, std::memory_order_relaxed);
    if (bytes_ == 0 || before + bytes <= bytes_) return true;
    Return(bytes);
    return false;
  }
  void Return(uint64_t bytes) {
    used_.fetch_sub(bytes, std::memory_order_relaxed);
  }

 private:
  const uint64_t bytes_;
  std::atomic<uint64_t> used_ = 0;
};

}  // namespace strata

#endif  // STRATA_RPC_GRPC_BUDGET_H_
