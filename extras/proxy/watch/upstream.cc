#include "extras/proxy/watch/upstream.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "rpc/channel/refusals.h"

namespace strata::proxy {
namespace {

using etcdserverpb::WatchResponse;

// A lagging member ignores progress requests, so they are retried.
constexpr Duration kProgressPause = std::chrono::milliseconds(100);
// Three election timeouts, as long as a member waits to report a lost leader.
constexpr Duration kLeaderPatience = std::chrono::seconds(3);

}  // namespace

Upstream::Upstream(WatchDeps* deps) : deps_(deps), watches_(deps->channel) {}

Upstream::~Upstream() {
  CHECK(groups_.empty());
  deps_->channel->loop()->Cancel(patience_);
}

void Upstream::Join(Watcher* watcher) {
  Group* group = FindGroup(*watcher);
  if (group == nullptr) group = NewGroup(*watcher);
  group->Add(watcher);
  if (group->size() > 1) ++deps_->shared_watchers;
  if (group->created() && !watcher->created) {
    watcher->owner->OnCreated(watcher);
  }
}

void Upstream::Leave(Watcher* watcher) {
  Group* const group = watcher->group;
  if (group == nullptr) return;
  group->Remove(watcher);
  if (group->size() > 0) {
    --deps_->shared_watchers;
  } else {
    RemoveGroup(group);
  }
}

void Upstream::JoinAgain(Watcher* watcher) {
  Leave(watcher);
  Join(watcher);
}

// Returns the most advanced group that is not ahead of the watcher.
Group* Upstream::FindGroup(const Watcher& watcher) const {
  const auto found = ranges_.find(watcher.range);
  if (found == ranges_.end()) return nullptr;
  Group* best = nullptr;
  for (Group* const group : found->second) {
    if (group->next() > watcher.next) continue;
    if (best == nullptr || group->next() > best->next()) best = group;
  }
  return best;
}

Group* Upstream::NewGroup(const Watcher& watcher) {
  auto group =
      std::make_unique<Group>(watcher.range, watcher.next, &deps_->kept_bytes);
  Group* const added = group.get();
  added->set_id(watches_.Add({.key = watcher.range.key,
                              .end = watcher.range.end,
                              .start = Revision(watcher.next),
                              .prev_kv = watcher.range.prev_kv,
                              .progress = true},
                             [this, added](const client::WatchUpdate& update) {
                               OnUpdate(added, update);
                               return true;
                             }));
  groups_[added->id()] = std::move(group);
  ranges_[watcher.range].push_back(added);
  return added;
}

void Upstream::RemoveGroup(Group* group) {
  watches_.Remove(group->id());
  if (!group->ended()) Unlist(group);
  groups_.erase(group->id());
}

void Upstream::Unlist(Group* group) {
  const auto range = ranges_.find(group->range());
  std::erase(range->second, group);
  if (range->second.empty()) ranges_.erase(range);
}

std::set<WatcherOwner*> Upstream::Owners() const {
  std::set<WatcherOwner*> owners;
  for (const auto& [id, group] : groups_) {
    for (const Watcher* const watcher : group->watchers()) {
      owners.insert(watcher->owner);
    }
  }
  return owners;
}

void Upstream::RequestProgress(WatcherOwner* owner) {
  await_progress_.insert(owner);
  const Time now = deps_->channel->loop()->Now();
  if (now < asked_for_progress_ + kProgressPause) return;
  asked_for_progress_ = now;
  watches_.RequestProgress();
}

void Upstream::Forget(WatcherOwner* owner) { await_progress_.erase(owner); }

void Upstream::OnUpdate(Group* group, const client::WatchUpdate& update) {
  using Kind = client::WatchUpdate::Kind;
  const Kind kind = update.kind;
  if (kind == Kind::kInterrupted) return OnInterrupted(group, update.status);
  if (kind == Kind::kCreated) return OnCreated(group, update.revision.value());
  // Only the clients can fetch a new token. Early releases of etcd 3.4 report
  // an invalid one as a denied permission; a real denial reaches the clients
  // when they try to resume.
  const bool denied_resumption =
      update.status.code() == Code::kPermissionDenied && !group->created() &&
      std::ranges::any_of(group->watchers(), &Watcher::created);
  if (denied_resumption || client::IsTokenRefusal(update.status)) {
    return GiveUp(group, update.status);
  }
  WatchResponse response;
  if (!response.ParseFromString(*update.bytes)) {
    return GiveUp(group, DataLossError("cannot decode a watch response"));
  }
  if (kind == Kind::kSynced) {
    group->SetCurrent();
    for (WatcherOwner* const owner : std::exchange(await_progress_, {})) {
      owner->OnProgress(response.header());
    }
  } else if (response.created() || !group->created()) {
    OnRefused(group, std::move(response));
  } else {
    OnTold(group, std::move(response));
  }
}

void Upstream::OnCreated(Group* group, int64_t revision) {
  deps_->channel->loop()->Cancel(std::exchange(patience_, 0));
  group->SetCreated(revision);
  for (Watcher* const watcher : group->watchers()) {
    if (!watcher->created) watcher->owner->OnCreated(watcher);
  }
}

void Upstream::OnRefused(Group* group, WatchResponse response) {
  const client::Watches::Id id = group->id();
  response.set_created(true);
  for (Watcher* const watcher : std::unordered_set(group->watchers())) {
    if (watcher->created) continue;
    Leave(watcher);
    watcher->owner->OnRefused(watcher, response);
  }
  // The remaining watchers were already created, by a member that has failed.
  if (!groups_.contains(id)) return;
  response.set_created(false);
  OnTold(group, std::move(response));
}

void Upstream::OnTold(Group* group, WatchResponse response) {
  using Kind = Batch::Kind;
  const Kind kind = response.canceled()         ? Kind::kEnded
                    : response.events().empty() ? Kind::kProgress
                                                : Kind::kEvents;
  if (kind == Kind::kEvents) deps_->shared_events += group->size() - 1;
  if (kind == Kind::kEnded) Unlist(group);
  group->Append(std::make_shared<const Batch>(kind, std::move(response)));
  if (kind != Kind::kEnded) Gather(*group);
}

void Upstream::Gather(const Group& group) {
  std::vector<Group*>& groups = ranges_.at(group.range());
  if (groups.size() == 1 || !group.current()) return;
  std::vector<Group*> met;
  for (Group* const other : groups) {
    if (other->current() && other->next() == group.next()) met.push_back(other);
  }
  Group* const largest = *std::ranges::max_element(met, {}, &Group::size);
  for (Group* const other : met) {
    if (other != largest) Dissolve(other);
  }
}

void Upstream::Dissolve(Group* group) {
  watches_.Remove(group->id());
  Unlist(group);
  group->Append(
      std::make_shared<const Batch>(Batch::Kind::kMoved, WatchResponse()));
}

void Upstream::OnInterrupted(Group* group, const Status& why) {
  group->SetUncreated();
  if (patience_ != 0) return;
  deps_->logger->Info("watch stream ended; reconnecting", {{"error", why}});
  patience_ = deps_->channel->loop()->After(kLeaderPatience, [this] {
    patience_ = 0;
    for (WatcherOwner* const owner : Owners()) owner->OnNoLeader();
  });
}

void Upstream::GiveUp(Group* group, const Status& why) {
  Dissolve(group);
  for (Watcher* const watcher : group->watchers()) watcher->owner->OnLost(why);
}

}  // namespace strata::proxy
