#include "library/plugin_check/tasks.h"

#include <exception>
#include <string>
#include <utility>

#include "base/format.h"

namespace strata::kit {

Status RunCatching(const Task& task) {
  try {
    return task();
  } catch (const std::exception& exception) {
    return InternalError(Format("exception: {}", exception.what()));
  } catch (...) {
    return InternalError("exception of an unknown type");
  }
}

void Tasks::Start(Task task) {
  {
    MutexLock lock(&mutex_);
    ++running_;
  }
  threads_.push_back(NewThreadedLoop("kit"));
  threads_.back()->Post([this, task = std::move(task)] {
    Status status = RunCatching(task);
    MutexLock lock(&mutex_);
    if (status_.ok()) status_ = std::move(status);
    if (--running_ == 0) all_finished_.NotifyAll();
  });
}

void Tasks::Repeat(Task step) {
  Start([this, step = std::move(step)] {
    while (ShouldRepeat()) RETURN_IF_ERROR(step());
    return Status::Ok();
  });
}

bool Tasks::AwaitAll(Duration timeout) {
  MutexLock lock(&mutex_);
  while (running_ > 0 && all_finished_.WaitFor(&mutex_, timeout)) {
  }
  return running_ == 0;
}

Status Tasks::Join() {
  {
    MutexLock lock(&mutex_);
    joining_ = true;
  }
  threads_.clear();
  return status();
}

Status Tasks::status() {
  MutexLock lock(&mutex_);
  return status_;
}

bool Tasks::ShouldRepeat() {
  MutexLock lock(&mutex_);
  return !joining_ && status_.ok();
}

}  // namespace strata::kit
