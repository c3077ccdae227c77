#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <new>
#include <utility>

#include "base/rw_lock.h"
#include "base/thread_shards.h"

namespace strata {

// A shared_ptr that many threads copy. The copies of each thread are counted on
// a cache line of their own, and together hold one reference to the object:
//
//   thread 1's copies -> Shard --+
//   thread 2's copies -> Shard --+-> the object
//
// So two copies may differ in use_count() and owner_before(), and after an
// Exchange a weak_ptr expires with the copies of its shard. Any thread may use
// and destroy a copy. Only the const methods are thread-safe.
template <typename T>
class ShardedPointer {
 public:
  ShardedPointer() = default;
  ~ShardedPointer() { Exchange(nullptr); }
  ShardedPointer(const ShardedPointer&) = delete;
  ShardedPointer& operator=(const ShardedPointer&) = delete;

  T* get() const { return object_.get(); }
  T* operator->() const { return get(); }
  T& operator*() const { return *object_; }

  // Does not throw.
  std::shared_ptr<T> Share() const {
    std::atomic<Shard*>& slot = shards_[ThreadShards::ThreadNumber()];
    const Shard* const shard = slot.load(std::memory_order_acquire);
    return shard != nullptr ? shard->self : AddShard(&slot);
  }

  // Returns the old object, so that it can be destroyed outside a lock.
  std::shared_ptr<T> Exchange(std::shared_ptr<T> next) {
    for (std::atomic<Shard*>& slot : shards_) {
      if (slot != nullptr) slot.exchange(nullptr)->self.reset();
    }
    return std::exchange(object_, std::move(next));
  }

 private:
  struct alignas(64) Shard {
    std::shared_ptr<T> object;
    std::shared_ptr<T> self;  // points to the object, but owns this shard
  };

  [[gnu::noinline]] std::shared_ptr<T> AddShard(std::atomic<Shard*>* slot) const
      try {
    if (object_ == nullptr) return nullptr;
    const auto shard = std::make_shared<Shard>();
    *shard = {object_, std::shared_ptr<T>(shard, get())};
    Shard* none = nullptr;
    if (slot->compare_exchange_strong(none, shard.get())) return shard->self;
    return std::move(shard->self);  // another thread of this number was first
  } catch (const std::bad_alloc&) {
    return object_;
  }

  std::shared_ptr<T> object_;
  mutable std::array<std::atomic<Shard*>, ThreadShards::kShards> shards_ = {};
};

// A ShardedPointer with a lock of its own, so all methods are thread-safe.
template <typename T>
class AtomicShardedPointer {
 public:
  std::shared_ptr<T> Share() const {
    const ReaderLock lock(&lock_);
    return pointer_.Share();
  }
  std::shared_ptr<T> Exchange(std::shared_ptr<T> next) {
    const WriterLock lock(&lock_);
    return pointer_.Exchange(std::move(next));
  }

 private:
  mutable RwLock lock_;
  ShardedPointer<T> pointer_ GUARDED_BY(lock_);
};

}  // namespace strata
