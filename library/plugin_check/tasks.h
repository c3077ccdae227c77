#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::kit {

using Task = std::function<Status()>;

// Runs `task`, and returns an exception as an error.
Status RunCatching(const Task& task);

// Runs each task on a thread of its own, and keeps the first error. Declare it
// after whatever the tasks use, as the destructor waits for them.
class Tasks {
 public:
  ~Tasks() { Join().IgnoreError(); }

  void Start(Task task);
  // Runs `step` again and again, until Join or until any task fails.
  void Repeat(Task step);

  // False if a task is still running after `timeout`.
  bool AwaitAll(Duration timeout);
  // Waits for all tasks, and returns the first error.
  Status Join();
  // The first error so far.
  Status status();

 private:
  bool ShouldRepeat();

  Mutex mutex_;
  CondVar all_finished_;
  int running_ GUARDED_BY(mutex_) = 0;
  bool joining_ GUARDED_BY(mutex_) = false;
  Status status_ GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<Loop>> threads_;  // used by the owner's thread
};

}  // namespace strata::kit
