// The exported functions that keep leases alive in the background.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <new>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/etcd_errors.h"
#include "base/host/descriptors.h"
#include "base/host/threads.h"
#include "base/lease_term.h"
#include "base/loop.h"
#include "base/loop/timer_queue.h"
#include "base/mutex.h"
#include "library/c/store.h"

namespace strata::c {
namespace {

constexpr Duration kRenewalRetry = std::chrono::milliseconds(200);
// A renewal may wait for a disk or a network. Up to this many leases of a store
// have a thread each, so that none waits for another's.
constexpr size_t kRenewalThreadsMax = 16;

// One lease that is being renewed. Thread-safe.
class Renewal {
 public:
  Renewal(StorePtr store, LeaseId id) : store_(std::move(store)), id_(id) {}

  // Resets the TTL, and returns when to do so next.
  StatusOr<Time> Renew() {
    const Time sent = MonotonicNow();
    const StatusOr<int64_t> seconds = store_->db()->KeepLeaseAlive(id_);
    if (seconds.status().code() == Code::kNotFound) ended_ = true;
    RETURN_IF_ERROR(seconds.status());
    const LeaseTerm term(sent, *seconds);
    safe_until_ = term.end();
    return sent + std::max(term.renewal_interval(), kRenewalRetry);
  }
  // The same in the background; Time::max() is never.
  Time RenewOrRetry() {
    try {
      if (const StatusOr<Time> next = Renew(); next.ok()) return *next;
    } catch (const std::bad_alloc&) {
      // As after any other error.
    }
    if (ended_ || store_->db()->closed()) return Time::max();
    return MonotonicNow() + kRenewalRetry;
  }

  const Store* store() const { return store_.get(); }
  bool ended() const { return ended_; }
  Duration left() const {
    return std::max(safe_until_.load() - MonotonicNow(), Duration::zero());
  }

 private:
  const StorePtr store_;
  const LeaseId id_;
  std::atomic<Time> safe_until_ = Time();
  std::atomic<bool> ended_ = false;
};

// The renewals of this process, with a queue and threads for each store, so
// that one that does not respond delays no other. A renewal is in its queue
// under its next time, or under Time::max() while it runs and once it is over.
// A thread ends when its queue has more threads than renewals, so nothing ever
// has to wait for one. Thread-safe.
class Renewals {
 public:
  struct Ticket {
    std::shared_ptr<Renewal> renewal;
    Time due = Time::max();  // guarded by the mutex of the Renewals
  };

  // A forked child has neither the threads nor a usable mutex, and gets its own
  // object. None is ever destroyed.
  static Renewals* Get() {
    static std::atomic<Renewals*> current = nullptr;
    Renewals* seen = current;
    if (seen != nullptr && seen->forks_ == ForkCount()) return seen;
    auto own = std::make_unique<Renewals>();
    return current.compare_exchange_strong(seen, own.get()) ? own.release()
                                                            : seen;
  }

  Status Add(const std::shared_ptr<Ticket>& ticket) {
    const MutexLock lock(&mutex_);
    const Store* const store = ticket->renewal->store();
    Queue* const queue = &queues_[store];
    queue->tickets.emplace(ticket->due, ticket);
    queue->changed.NotifyAll();
    if (queue->threads >= std::min(queue->tickets.size(), kRenewalThreadsMax)) {
      return Status::Ok();
    }
    try {
      StartThread(nullptr, [this, store] { Work(store); }).detach();
      ++queue->threads;
    } catch (const std::system_error&) {
      if (queue->threads == 0) return NoThreadError();
    }
    return Status::Ok();
  }

  // Also call it after Add has failed.
  void Remove(const std::shared_ptr<Ticket>& ticket) {
    const MutexLock lock(&mutex_);
    const auto found = queues_.find(ticket->renewal->store());
    if (found == queues_.end()) return;
    Queue& queue = found->second;
    queue.tickets.erase({ticket->due, ticket});
    queue.changed.NotifyAll();
    if (queue.threads == 0 && queue.tickets.empty()) queues_.erase(found);
  }

 private:
  struct Queue {
    std::set<std::pair<Time, std::shared_ptr<Ticket>>> tickets;
    CondVar changed;
    size_t threads = 0;
  };

  void Work(const Store* store) {
    MutexLock lock(&mutex_);
    Queue* const queue = &queues_[store];
    while (queue->threads <= queue->tickets.size()) {
      const Duration wait = queue->tickets.begin()->first - MonotonicNow();
      if (wait > Duration::zero()) {
        queue->changed.WaitFor(&mutex_, BoundedDelay(wait));
        continue;
      }
      std::shared_ptr<Ticket> ticket = queue->tickets.begin()->second;
      Reschedule(queue, ticket, Time::max());
      lock.Unlock();
      const Time next = ticket->renewal->RenewOrRetry();
      lock.Lock();
      Reschedule(queue, ticket, next);
      lock.Unlock();
      ticket.reset();  // it may hold the last reference to the store
      lock.Lock();
    }
    if (--queue->threads == 0 && queue->tickets.empty()) queues_.erase(store);
  }

  // Does nothing if the ticket has been removed. Allocates nothing.
  void Reschedule(Queue* queue, const std::shared_ptr<Ticket>& ticket, Time due)
      REQUIRES(mutex_) {
    auto node = queue->tickets.extract({ticket->due, ticket});
    if (node.empty()) return;
    node.value().first = ticket->due = due;
    queue->tickets.insert(std::move(node));
    if (due != Time::max()) queue->changed.NotifyAll();
  }

  const uint64_t forks_ = ForkCount();
  Mutex mutex_;
  std::map<const Store*, Queue> queues_ GUARDED_BY(mutex_);
};

// The object behind a strata_renewer. Thread-safe.
class Renewer : public Object {
 public:
  using Handle = strata_renewer;
  static constexpr std::string_view kType = "strata_renewer";

  Renewer(const StorePtr& store, LeaseId id)
      : ticket_(std::make_shared<Renewals::Ticket>()) {
    ticket_->renewal = std::make_shared<Renewal>(store, id);
  }
  ~Renewer() override { renewals_->Remove(ticket_); }

  Status Start() {
    ASSIGN_OR_RETURN(ticket_->due, ticket_->renewal->Renew());
    return renewals_->Add(ticket_);
  }
  const Renewal& renewal() const { return *ticket_->renewal; }

 private:
  Renewals* const renewals_ = Renewals::Get();
  const std::shared_ptr<Renewals::Ticket> ticket_;
};

}  // namespace

extern "C" {

const strata_error* strata_renewer_new(strata_db* db, int64_t id,
                                       strata_renewer** renewer) {
  return With<Store>(
      db, renewer, [&](const StorePtr& store) -> StatusOr<strata_renewer*> {
        auto created = std::make_shared<Renewer>(store, LeaseId(id));
        RETURN_IF_ERROR(created->Start());
        return static_cast<strata_renewer*>(RegisterHandle(std::move(created)));
      });
}

const strata_error* strata_renewer_left(strata_renewer* renewer,
                                        int64_t* left_ms) {
  return Guard([&]() -> Status {
    if (left_ms == nullptr) return NullError("left_ms");
    *left_ms = 0;
    ASSIGN_OR_RETURN(const auto found, Find<Renewer>(renewer));
    if (found->renewal().ended())
      return EtcdError(Reason::kLeaseNotFound).AsEmbedded();
    *left_ms = found->renewal().left() / std::chrono::milliseconds(1);
    return Status::Ok();
  });
}

}  // extern "C"
}  // namespace strata::c
