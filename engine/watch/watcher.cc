#include "engine/watch/watcher.h"

#include <unordered_map>

#include "base/limits.h"

namespace strata::engine {
namespace {

void MoveToSlot(Watcher* watcher, size_t slot) {
  std::vector<Watcher*>& watchers = watcher->interest->watchers;
  Watcher* const other = watchers[slot];
  std::swap(watchers[slot], watchers[watcher->interest_slot]);
  std::swap(other->interest_slot, watcher->interest_slot);
}

}  // namespace

void JoinSynced(Watcher* watcher) {
  MoveToSlot(watcher, watcher->interest->synced++);
}

void LeaveSynced(Watcher* watcher) {
  MoveToSlot(watcher, --watcher->interest->synced);
}

void JoinChosen(Watcher* watcher) {
  Interest* const interest = watcher->interest;
  MoveToSlot(watcher, interest->synced + interest->chosen++);
}

void ReadyList::PushBack(Watcher* watcher) {
  watcher->ready_before = last_;
  watcher->ready_after = nullptr;
  (last_ == nullptr ? first_ : last_->ready_after) = watcher;
  last_ = watcher;
}

void ReadyList::Erase(Watcher* watcher) {
  Watcher* const before = watcher->ready_before;
  Watcher* const after = watcher->ready_after;
  (before == nullptr ? first_ : before->ready_after) = after;
  (after == nullptr ? last_ : after->ready_before) = before;
}

void BehindList::Add(Watcher* watcher) {
  LeaveSynced(watcher);
  watcher->behind = true;
  watcher->behind_slot = watchers_.size();
  watchers_.push_back(watcher);
  ++watcher->stream->behind;
}

void BehindList::Remove(Watcher* watcher) {
  JoinSynced(watcher);
  watcher->behind = watcher->covered = false;
  Watcher* const moved = watchers_.back();
  watchers_[watcher->behind_slot] = moved;
  moved->behind_slot = watcher->behind_slot;
  watchers_.pop_back();
  --watcher->stream->behind;
}

void BehindList::Cover(const std::vector<Watcher*>& covered) {
  for (Watcher* watcher : watchers_) watcher->covered = false;
  for (Watcher* watcher : covered) watcher->covered = true;
}

std::vector<Watcher*> BehindList::Choose(Revision from, Revision end) const {
  std::vector<Watcher*> chosen;
  std::unordered_map<const Stream*, size_t> of_stream;
  for (Watcher* watcher : watchers_) {
    if (watcher->next < from || watcher->next >= end) continue;
    if (!watcher->pending.empty()) continue;
    const Stream* const stream = watcher->stream;
    if (stream->fed > 0) continue;
    if (of_stream[stream]++ >= limits::kWatchersPerStep) continue;
    chosen.push_back(watcher);
  }
  return chosen;
}

}  // namespace strata::engine
