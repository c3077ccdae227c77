#include "db/turn_queue.h"

#include <algorithm>
#include <utility>

#include "base/host/descriptors.h"
#include "base/loop/lazy_loop.h"

namespace strata {
namespace api {
namespace {

bool EndsBefore(const KeyBounds& a, const KeyBounds& b) {
  return !a.end.empty() && a.end <= b.begin;
}

bool Intersect(const std::vector<KeyBounds>& a,
               const std::vector<KeyBounds>& b) {
  for (size_t i = 0, j = 0; i < a.size() && j < b.size();) {
    if (EndsBefore(a[i], b[j])) {
      ++i;
    } else if (EndsBefore(b[j], a[i])) {
      ++j;
    } else {
      return true;
    }
  }
  return false;
}

}  // namespace

TurnQueue::TurnQueue(std::unique_ptr<Loop> clock)
    : clock_(std::move(clock)), forks_(ForkCount()) {}

TurnQueue* TurnQueue::Of(Db* db, std::string* prefix) {
  while (Db* const inner = db->ForwardsTo(prefix)) db = inner;
  std::atomic<TurnQueue*>& slot = db->turns_.queue;
  TurnQueue* queue = slot.load();
  if (queue != nullptr && queue->forks_ == ForkCount()) return queue;
  // A parent's queue is leaked: one of its threads may have held the mutex.
  auto created = std::make_unique<TurnQueue>(NewLazyLoop("strata-clock"));
  if (!slot.compare_exchange_strong(queue, created.get())) return queue;
  return created.release();
}

void TurnQueue::Destroy(TurnQueue* queue) {
  if (queue != nullptr && queue->forks_ == ForkCount()) delete queue;
}

const TurnQueue::Place* TurnQueue::BlockerOf(const Place* place,
                                             Time now) const {
  for (const Place* earlier : places_) {
    if (earlier == place) break;
    if (!earlier->blocked_ && earlier->expires_ <= now) continue;
    if (Intersect(earlier->keys_.reads, place->keys_.writes) ||
        Intersect(earlier->keys_.writes, place->keys_.reads)) {
      return earlier;
    }
  }
  return nullptr;
}

void TurnQueue::Unblock(Time now) {
  for (Place* place : places_) {
    if (!place->blocked_ || BlockerOf(place, now) != nullptr) continue;
    place->blocked_ = false;
    place->expires_ = now + place->patience_;
    place->woken_ = true;
    place->wake_.Notify();
    if (place->on_ready_ != nullptr) std::exchange(place->on_ready_, {})();
  }
}

void TurnQueue::Enter(Place* place, Footprint keys, Duration patience) {
  const Time now = Now();
  const MutexLock lock(&mutex_);
  if (std::ranges::find(places_, place) == places_.end()) {
    places_.push_back(place);
  }
  place->keys_ = std::move(keys);
  place->patience_ = patience;
  place->expires_ = now + patience;
  place->stale_ = false;
}

TurnQueue::Turn TurnQueue::Poll(Place* place) {
  const Time now = Now();
  const MutexLock lock(&mutex_);
  place->on_ready_ = nullptr;
  Unblock(now);  // those behind a place that has expired
  const Place* const blocker = BlockerOf(place, now);
  place->blocked_ = blocker != nullptr;
  place->woken_ = false;
  place->expires_ = now + place->patience_;
  if (blocker == nullptr) return {.stale = place->stale_};
  return {
      .pause = blocker->blocked_ ? blocker->patience_ : blocker->expires_ - now,
      .stale = place->stale_};
}

void TurnQueue::Wait(Place* place, Duration timeout) {
  const MutexLock lock(&mutex_);
  if (!place->woken_) place->wake_.WaitFor(&mutex_, timeout);
}

void TurnQueue::NotifyWhenReady(Place* place, std::function<void()> on_ready) {
  const MutexLock lock(&mutex_);
  if (place->woken_) return on_ready();
  place->on_ready_ = std::move(on_ready);
}

void TurnQueue::Leave(Place* place, Revision committed) {
  const Time now = Now();
  const MutexLock lock(&mutex_);
  if (std::erase(places_, place) == 0) return;
  for (Place* other : places_) {
    // This saves the other a commit that would fail.
    other->stale_ =
        other->stale_ || (other->keys_.revision < committed &&
                          Intersect(place->keys_.writes, other->keys_.reads));
  }
  Unblock(now);
}

}  // namespace api

Db::Turns::~Turns() { api::TurnQueue::Destroy(queue.load()); }

}  // namespace strata
