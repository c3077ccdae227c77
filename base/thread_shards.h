#ifndef STRATA_BASE_THREAD_SHARDS_H_
#define STRATA_BASE_THREAD_SHARDS_H_

#include <array>
#include <atomic>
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
  std::atomic<uint64_t>& local() { return shards_[ThreadNumber()].value; }
  std::atomic<uint64_t>& operator[](size_t i) { return shards_[i].value; }

  // Reads the shards one after the other, not at one moment.
  uint64_t Sum() const {
    uint64_t sum = 0;
    for (const Shard& shard : shards_) sum += shard.value.load();
    return sum;
  }

 private:
  struct alignas(64) Shard {
    std::atomic<uint64_t> value = 0;
  };

  static size_t ThreadNumber() {
    static std::atomic<size_t> threads = 0;
    thread_local size_t number = kShards;
    if (number == kShards) number = threads++ % kShards;
    return number;
  }

  std::array<Shard, kShards> shards_;
};

}  // namespace strata

#endif  // STRATA_BASE_THREAD_SHARDS_H_
