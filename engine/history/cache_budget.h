#pragma once

#include <atomic>
#include <cstdint>

namespace strata::engine {

// The memory that several caches share. Any of them may use the first three
// quarters. The rest is for those that have less than an equal share.
//
// Thread-safe. It takes no lock, and no cache evicts from another, so a store
// that has failed or that a fork has left behind blocks no other.
class CacheBudget {
 public:
  // What one cache holds. Used by one thread at a time.
  class Share {
   public:
    // `budget` must outlive the share.
    explicit Share(CacheBudget* budget) : budget_(budget) {
      ++budget_->shares_;
    }
    ~Share() {
      Return(held_);
      --budget_->shares_;
    }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    bool TryTake(uint64_t bytes) {
      uint64_t used = budget_->used_;
      do {
        if (used + bytes > Ceiling(held_ + bytes)) return false;
      } while (!budget_->used_.compare_exchange_weak(used, used + bytes));
      held_ += bytes;
      return true;
    }
    void Return(uint64_t bytes) {
      held_ -= bytes;
      budget_->used_ -= bytes;
    }
    // Whether this cache should return memory, because others need it.
    bool IsExcessive() const { return budget_->used_ > Ceiling(held_); }

   private:
    uint64_t Ceiling(uint64_t held) const {
      const uint64_t limit = budget_->limit_;
      return held <= limit / budget_->shares_ ? limit : limit / 4 * 3;
    }

    CacheBudget* const budget_;
    uint64_t held_ = 0;
  };

  explicit CacheBudget(uint64_t limit_bytes) : limit_(limit_bytes) {}

  uint64_t limit() const { return limit_; }

 private:
  const uint64_t limit_;
  std::atomic<uint64_t> used_ = 0;
  std::atomic<uint64_t> shares_ = 0;
};

}  // namespace strata::engine
