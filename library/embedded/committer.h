#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <semaphore>
#include <vector>

#include "base/loop/combining_loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "node/node.h"

namespace strata::embed {

// The writers' turn of a store that is not replicated. It runs *jobs* on the
// node's loop, one at a time. A job may read the newest state, and call
// Node::WriteNow.
//
// A job that meets no other runs on its caller's thread. Otherwise the callers
// queue, and the first *leads*: it runs the jobs of all as a group, whose
// writes are withheld from readers until one sync has made them durable. So a
// job can build on the ones before it, and still share their sync. Before that
// sync the leader waits briefly for the callers that it expects: those of the
// previous group, and those that have to repeat their work.
//
// Thread-safe.
class Committer {
 public:
  // What the caller of a job does next.
  enum class Next {
    kReturns,    // with a result, so it waits for the group's sync
    kComesBack,  // with another job, so it does not
  };
  // The holder of a job that changes nothing, and so ignores a hold.
  static constexpr uint64_t kAnyHolder = UINT64_MAX;

  struct Terms {
    bool sync = true;
    uint64_t holder = 0;   // see Hold
    bool several = false;  // it may write more than once
    // Other callers wait until it has run, so the leader takes it at once.
    bool blocks_others = false;
  };

  // Both must exist until Close has been called and all calls have returned.
  Committer(node::Node* node, CombiningLoop* loop) : node_(node), loop_(loop) {}

  // Calls `job(node::SyncTime)`, which returns a Next, if `may_run()`, and if
  // it can without waiting for another writer's sync. Returns whether it has.
  template <typename Job, typename Condition>
  bool TryAlone(const Terms& terms, const Job& job, const Condition& may_run);
  template <typename Job>
  bool TryAlone(const Terms& terms, const Job& job) {
    return TryAlone(terms, job, [] { return true; });
  }
  // Waits for the job's turn. After an error, the job has either not run, or
  // its writes are not known to be durable. REQUIRES: not on the loop
  Status Run(const Terms& terms,
             const std::function<Next(node::SyncTime)>& job);
  // Waits until all writes that have been applied are visible.
  Status AwaitGroup();
  // Whether some of them may be waiting for their sync.
  bool withholds() const { return withholds_; }

  // These two are called by a job. Between them only the jobs of `holder` run,
  // and the node holds back the proposals that change keys. Hold returns false
  // if such proposals must go first; a later job may try again.
  bool Hold(uint64_t holder);
  void Release(uint64_t holder);
  uint64_t holder() const { return holder_; }  // 0: none

  // Ends a hold, and refuses new ones.
  void Close();

 private:
  // Shared, because a woken caller may return while its waker still uses it.
  struct Waiter {
    enum class State { kQueued, kLeads, kTaken, kDone };

    void Wake(State next) {
      state = next;
      woken.release();
    }

    const Terms& terms;
    const std::function<Next(node::SyncTime)>& job;
    std::atomic<State> state = State::kQueued;  // only kDone without mutex_
    Status status = {};
    std::counting_semaphore<> woken{0};
  };
  using Waiters = std::vector<std::shared_ptr<Waiter>>;

  bool Admits(const Terms& terms) const {
    return holder_ == 0 || terms.holder == holder_ ||
           terms.holder == kAnyHolder;
  }
  Status Follow(const std::shared_ptr<Waiter>& own);
  Status GiveUpIfAsked(const std::shared_ptr<Waiter>& own);
  void Lead(const std::shared_ptr<Waiter>& own);  // on the loop
  // Returns whether the jobs in taken_ needed a sync.
  bool RunJobs(const std::shared_ptr<Waiter>& own);
  void FinishTaken(const Status& status);
  node::SyncTime SyncTimeOf(const Terms& terms) const REQUIRES(mutex_);
  std::shared_ptr<Waiter> FirstAdmitted() const REQUIRES(mutex_);
  // The next job of the group, or null if it is time to sync.
  std::shared_ptr<Waiter> AwaitNext(Time began) REQUIRES(mutex_);
  // Makes a queued caller the leader, if there is none.
  void Appoint() REQUIRES(mutex_);

  node::Node* const node_;
  CombiningLoop* const loop_;
  // A thread that wants no sync waits here, and not in the queue. A mutex lets
  // the running thread go on, so that few writes cost a switch of threads.
  Mutex unsynced_;

  // These are written with mutex_ held.
  std::atomic<uint64_t> holder_ = 0;
  std::atomic<bool> contended_ = false;  // a caller leads or is queued
  std::atomic<bool> withholds_ = false;
  std::atomic<size_t> expected_ = 0;  // callers that should come soon

  mutable Mutex mutex_;
  CondVar arrived_;
  std::deque<std::shared_ptr<Waiter>> queue_ GUARDED_BY(mutex_);
  bool has_leader_ GUARDED_BY(mutex_) = false;
  bool closed_ GUARDED_BY(mutex_) = false;

  // Bound to the loop.
  Waiters taken_;  // the jobs that have run, and whose callers still wait
  Duration last_sync_ = {};
};

template <typename Job, typename Condition>
bool Committer::TryAlone(const Terms& terms, const Job& job,
                         const Condition& may_run) NO_THREAD_SAFETY_ANALYSIS {
  if (contended_ || (terms.sync && (expected_ > 1 || terms.several)))
    return false;
  struct Unlock {
    ~Unlock() NO_THREAD_SAFETY_ANALYSIS {
      if (mutex != nullptr) mutex->Unlock();
    }
    Mutex* mutex = nullptr;
  } unlock;
  if (!terms.sync) {
    if (!unsynced_.TryLock()) {
      if (loop_->InLoop()) return false;
      unsynced_.Lock();
    }
    unlock.mutex = &unsynced_;
  }
  if (!may_run()) return false;
  bool ran = false;
  loop_->RunIfIdle([&] {
    ran = Admits(terms);
    if (ran) job(terms.sync ? node::SyncTime::kNow : node::SyncTime::kUsual);
  });
  return ran;
}

}  // namespace strata::embed
