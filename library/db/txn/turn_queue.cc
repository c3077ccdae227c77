#include "library/db/txn/turn_queue.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/host/descriptors.h"
#include "base/loop/lazy_loop.h"
#include "library/db/unprefixed.h"

namespace strata {
namespace api {
namespace {

constexpr Duration kBlockedPauseMax = std::chrono::seconds(60);

template <typename Map>
void Rekey(Map* map, typename Map::iterator* at, typename Map::key_type key) {
  if ((*at)->first == key) return;
  auto node = map->extract(*at);
  node.key() = key;
  *at = map->insert(std::move(node));
}

}  // namespace

TurnQueue::TurnQueue(std::unique_ptr<Loop> clock)
    : clock_(std::move(clock)), forks_(ForkCount()) {}

TurnQueue* TurnQueue::Of(Db* db, std::string* prefix) {
  const Unprefixed inner = Unprefixed::Of(db);
  prefix->insert(0, inner.prefix);
  std::atomic<TurnQueue*>& slot = inner.db->turns_.queue;
  TurnQueue* queue = slot.load();
  if (queue != nullptr && queue->forks_ == ForkCount()) return queue;
  // A parent's queue is leaked: one of its threads may have held the mutex.
  auto created = std::make_unique<TurnQueue>(NewLazyLoop("strata-clock"));
  created->claims_.keys_are_exact = inner.keys_are_exact;
  if (!slot.compare_exchange_strong(queue, created.get())) return queue;
  return created.release();
}

void TurnQueue::Destroy(TurnQueue* queue) {
  if (queue != nullptr && queue->forks_ == ForkCount()) delete queue;
}

void TurnQueue::Unindex(Place* place) {
  const auto remove = [place](std::vector<Lines::Entry>* own, Lines* lines) {
    for (const Lines::Entry& entry : *own) {
      entry->second.places.erase(place->number_);
      if (entry->second.places.empty()) lines->Erase(entry);
    }
    own->clear();
  };
  remove(&place->reads_, &readers_);
  remove(&place->writes_, &writers_);
}

const TurnQueue::Place* TurnQueue::BlockerOf(const Place* place) {
  if (expiries_.size() == 1) return nullptr;  // it is the only place
  const Place* last = nullptr;
  const auto consider = [&](const Line& line) {
    const auto earlier = std::find_if(
        std::make_reverse_iterator(line.places.lower_bound(place->number_)),
        line.places.rend(),
        [](const auto& each) { return !each.second->expired_; });
    if (earlier == line.places.rend()) return;
    if (last == nullptr || earlier->first > last->number_) {
      last = earlier->second;
    }
  };
  for (const Lines::Entry& read : place->reads_) {
    writers_.ForEachOverlap(read->first.keys, consider);
  }
  for (const Lines::Entry& write : place->writes_) {
    readers_.ForEachOverlap(write->first.keys, consider);
  }
  return last;
}

void TurnQueue::Wake(Place* place) {
  place->woken_ = true;
  place->wake_.Notify();
  if (place->on_ready_ != nullptr) std::exchange(place->on_ready_, {})();
}

void TurnQueue::WakeIfLate(Place* place) {
  if (place->blocker_->expiry_->first < place->next_poll_) Wake(place);
}

void TurnQueue::Update(Place* place, Time now) {
  const Place* const blocker = BlockerOf(place);
  const bool was_blocked = std::exchange(place->blocker_, blocker) != nullptr;
  place->expired_ = false;
  Rekey(&followers_, &place->following_, blocker ? blocker->number_ : 0);
  Rekey(&expiries_, &place->expiry_,
        blocker ? Time::max() : now + place->patience_);
  if (!was_blocked) return;
  if (blocker != nullptr) return WakeIfLate(place);
  Wake(place);
  for (auto [at, end] = followers_.equal_range(place->number_); at != end;
       ++at) {
    WakeIfLate(at->second);
  }
}

void TurnQueue::UpdateFollowers(const Place* place, Time now) {
  for (auto at = followers_.lower_bound(place->number_);
       at != followers_.end() && at->first == place->number_;) {
    Update((at++)->second, now);
  }
}

void TurnQueue::Expire(Time now) {
  while (expiries_.begin()->first <= now) {
    Place* const place = expiries_.begin()->second;
    place->expired_ = true;
    Rekey(&expiries_, &place->expiry_, Time::max());
    UpdateFollowers(place, now);
  }
}

// After a failed allocation, Leave removes whatever has been added.
void TurnQueue::Enter(Place* place, const Footprint& keys, Duration patience) {
  const MutexLock lock(&mutex_);
  if (place->number_ == 0) {
    Followers follower = {{0, place}};
    place->expiry_ = expiries_.emplace(Time::max(), place);
    place->following_ = followers_.insert(follower.extract(follower.begin()));
    place->number_ = ++last_number_;
    ++places_;
  }
  Unindex(place);
  const auto add = [place](const std::vector<KeyBounds>& intervals,
                           std::vector<Lines::Entry>* own, Lines* lines) {
    own->reserve(intervals.size());
    for (const KeyBounds& interval : intervals) {
      Line& line = own->emplace_back(lines->FindOrAdd(interval))->second;
      if (!line.places.emplace(place->number_, place).second) own->pop_back();
    }
  };
  add(keys.reads, &place->reads_, &readers_);
  add(keys.writes, &place->writes_, &writers_);
  place->revision_ = keys.revision;
  place->patience_ = patience;
  place->entered_ = Now();
  Update(place, place->entered_);
  UpdateFollowers(place, place->entered_);
}

TurnQueue::Turn TurnQueue::Poll(Place* place) {
  const MutexLock lock(&mutex_);
  const Time now = Now();
  place->on_ready_ = nullptr;
  if (place->blocker_ == nullptr) Update(place, now);
  Expire(now);
  place->woken_ = false;
  Turn turn;
  turn.stale = std::ranges::any_of(place->reads_, [place](const auto& read) {
    return read->second.written > place->revision_;
  });
  if (const Place* const blocker = place->blocker_) {
    // Deep in a queue it polls ever more rarely, or polls would be all the
    // work.
    turn.pause =
        blocker->blocker_ == nullptr
            ? blocker->expiry_->first - now
            : std::max(blocker->patience_,
                       std::min(now - place->entered_, kBlockedPauseMax));
    place->next_poll_ = now + turn.pause;
  }
  return turn;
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
  const MutexLock lock(&mutex_);
  if (place->number_ == 0) return;
  followers_.erase(place->following_);
  expiries_.erase(place->expiry_);
  if (!expiries_.empty()) {
    // This saves the others a commit that would fail.
    for (const Lines::Entry& write : place->writes_) {
      readers_.ForEachOverlap(write->first.keys, [committed](Line& line) {
        line.written = std::max(line.written, committed);
      });
    }
  }
  Unindex(place);
  UpdateFollowers(place, Now());
  place->number_ = 0;
  --places_;
}

}  // namespace api

Db::Turns::~Turns() { api::TurnQueue::Destroy(queue.load()); }

}  // namespace strata
