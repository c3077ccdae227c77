#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::node {

// Runs long reads in slices on a set of loops. Connections take turns, one
// slice each. The jobs of one connection run one after the other, so a
// connection holds the memory of one scan and uses one loop, however many
// requests it sends. Thread-safe.
class ReadPool : public std::enable_shared_from_this<ReadPool> {
 public:
  enum class Next {
    kDone,
    kMore,  // call again at the connection's next turn
    kWait,  // call again after a pause and the connection's other jobs
  };
  // Does a bounded amount of work.
  using Job = std::function<Next()>;
  // kUrgent jobs go before the other jobs of their connection, and never wait.
  enum class Priority { kNormal, kUrgent };

  // Must be owned by a shared_ptr, which the posted functions share. The loops
  // must outlive the call of Stop.
  explicit ReadPool(std::vector<Loop*> loops) : idle_(std::move(loops)) {}

  // `connection` is only compared.
  void Add(const void* connection, Job job,
           Priority priority = Priority::kNormal);
  bool HasJobsOf(const void* connection);
  // Drops all jobs, and those added later. A running slice finishes.
  void Stop();

 private:
  struct Queue {
    std::deque<Job> urgent;
    std::deque<Job> normal;
  };

  void RunSlice(Loop* loop);
  // Gives the connection a turn, and wakes a loop if one is idle.
  void MakeReady(const void* connection) REQUIRES(mutex_);
  void PostSlice(Loop* loop) REQUIRES(mutex_);

  Mutex mutex_;
  std::vector<Loop*> idle_ GUARDED_BY(mutex_);
  // A connection that has a queue is ready, running or paused.
  std::map<const void*, Queue> queues_ GUARDED_BY(mutex_);
  std::deque<const void*> ready_ GUARDED_BY(mutex_);
  bool stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::node
