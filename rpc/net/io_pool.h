#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// A fixed number of IoThreads, named NAME-0, NAME-1 and so on. Thread-safe.
class IoPool {
 public:
  // The size for a process that may use `cores`: half of them, so that one kind
  // of work cannot exhaust a CPU quota, but 2 on two cores and at most 16.
  static constexpr int SizeFor(int cores) {
    return std::clamp(cores / 2, std::min(cores, 2), 16);
  }

  IoPool(const std::string& name, int size,
         ThreadPriority priority = ThreadPriority::kNormal) {
    for (int i = 0; i < size; ++i) {
      owned_.push_back(
          std::make_unique<IoThread>(name + "-" + std::to_string(i), priority));
      threads_.push_back(owned_.back().get());
    }
  }

  const std::vector<IoThread*>& threads() const { return threads_; }
  // The caller's thread; null if it is not in the pool.
  IoThread* Current() const {
    const auto found = std::ranges::find_if(threads_, &IoThread::InThread);
    return found == threads_.end() ? nullptr : *found;
  }

 private:
  std::vector<IoThread*> threads_;
  std::vector<std::unique_ptr<IoThread>> owned_;
};

}  // namespace strata::rpc
