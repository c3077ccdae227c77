#pragma once

#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace strata {

// A counter that is split by thread, so that threads that update it do not
// write to the same cache line. Threads take the shards in turn, and share them
// if there are more than kShards. Thread-safe.
class ThreadShards {
 public:
  static constexpr size_t kShards = 32;

  // The calling thread's shard; always the same one.
  std::atomic<uint64_t>& local() {
    const size_t number = ThreadNumber();
    if ((used_ >> number & 1) == 0) [[unlikely]] {
      used_ |= uint64_t{1} << number;
    }
    return shards_[number].value;
  }
  std::atomic<uint64_t>& operator[](size_t i) { return shards_[i].value; }

  // Reads the shards that local() has returned one after the other, not at one
  // moment. A shard is marked before it changes, with sequentially consistent
  // operations, so no earlier change is missed.
  uint64_t Sum() const {
    uint64_t sum = 0;
    for (uint64_t used = used_; used != 0; used &= used - 1) {
      sum += shards_[std::countr_zero(used)].value.load();
    }
    return sum;
  }

  // Below kShards, and the same for every counter.
  static size_t ThreadNumber() {
    static std::atomic<size_t> threads = 0;
    thread_local size_t number = kShards;
    if (number == kShards) [[unlikely]] {
      number = threads++ % kShards;
    }
    return number;
  }

 private:
  struct alignas(64) Shard {
    std::atomic<uint64_t> value = 0;
  };

  std::array<Shard, kShards> shards_;
  alignas(64) std::atomic<uint64_t> used_ = 0;  // a bit for each shard
};

}  // namespace strata
