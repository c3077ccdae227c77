#include "node/limits/load/read_pool.h"

#include <chrono>
#include <utility>

namespace strata::node {
namespace {

constexpr Duration kWaitPause = std::chrono::milliseconds(2);

}  // namespace

void ReadPool::Add(const void* connection, Job job, Priority priority) {
  const MutexLock lock(&mutex_);
  if (stopped_) return;
  const auto [entry, is_new] = queues_.try_emplace(connection);
  Queue& queue = entry->second;
  (priority == Priority::kUrgent ? queue.urgent : queue.normal)
      .push_back(std::move(job));
  if (is_new) MakeReady(connection);
}

bool ReadPool::HasJobsOf(const void* connection) {
  const MutexLock lock(&mutex_);
  return queues_.contains(connection);
}

void ReadPool::Stop() {
  std::map<const void*, Queue> dropped;  // destroyed without the mutex
  const MutexLock lock(&mutex_);
  stopped_ = true;
  ready_.clear();
  dropped.swap(queues_);
}

void ReadPool::MakeReady(const void* connection) {
  ready_.push_back(connection);
  if (idle_.empty()) return;
  PostSlice(idle_.back());
  idle_.pop_back();
}

void ReadPool::PostSlice(Loop* loop) {
  loop->Post([self = shared_from_this(), loop] { self->RunSlice(loop); });
}

void ReadPool::RunSlice(Loop* loop) {
  const void* connection = nullptr;
  std::deque<Job>* jobs = nullptr;
  Job job;
  {
    const MutexLock lock(&mutex_);
    if (ready_.empty()) return idle_.push_back(loop);
    connection = ready_.front();
    ready_.pop_front();
    Queue& queue = queues_.at(connection);
    jobs = queue.urgent.empty() ? &queue.normal : &queue.urgent;
    job = std::move(jobs->front());
    jobs->pop_front();
  }
  const Next next = job();
  if (next == Next::kDone) job = nullptr;
  const MutexLock lock(&mutex_);
  if (stopped_) return;
  if (next == Next::kMore) {
    jobs->push_front(std::move(job));
  } else if (next == Next::kWait) {
    // A later job may hold the memory that this one waits for.
    jobs->push_back(std::move(job));
  }
  const Queue& queue = queues_.at(connection);
  if (queue.urgent.empty() && queue.normal.empty()) {
    queues_.erase(connection);
  } else if (next == Next::kWait) {
    loop->After(kWaitPause, [self = shared_from_this(), connection] {
      const MutexLock again(&self->mutex_);
      if (!self->stopped_) self->MakeReady(connection);
    });
  } else {
    ready_.push_back(connection);
  }
  ready_.empty() ? idle_.push_back(loop) : PostSlice(loop);
}

}  // namespace strata::node
