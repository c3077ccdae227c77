#include "rpc/proxy/watch/upstream.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.h"
#include "rpc/proxy/cluster/terms.h"

namespace strata::proxy {
namespace {

using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

constexpr Duration kMinPause = std::chrono::milliseconds(50);
constexpr Duration kMaxPause = std::chrono::seconds(1);
// A member that is behind does not answer: it is asked again after this.
constexpr Duration kProgressPause = std::chrono::milliseconds(100);
// Three election timeouts, as members wait before they tell their clients.
constexpr Duration kLeaderPatience = std::chrono::seconds(3);

// Whether a member refuses a token that was good once: it has forgotten it, or
// users have changed since.
bool IsStaleToken(std::string_view reason) {
  return reason.find("invalid auth token") != std::string_view::npos ||
         reason.find("auth store is old") != std::string_view::npos;
}

}  // namespace

class Upstream::Reader : public client::StreamReader {
 public:
  explicit Reader(Upstream* upstream) : upstream_(upstream) {}

  bool OnMessage(std::string_view bytes) override {
    upstream_->OnMessage(bytes);
    return true;
  }
  void OnEnd(const Status& status) override { upstream_->OnEnd(status); }

 private:
  Upstream* const upstream_;  // has the stream, without which nobody calls
};

Upstream::Upstream(WatchWorld* world, std::string token)
    : world_(world), token_(token), fresh_token_(std::move(token)) {}

Upstream::~Upstream() {
  *alive_ = false;
  CHECK(groups_.empty());
  world_->channel->loop()->Cancel(opening_);
  world_->channel->loop()->Cancel(patience_);
}

void Upstream::Join(Watcher* watcher) {
  Group* group = FindGroup(*watcher);
  if (group == nullptr) group = NewGroup(*watcher);
  group->Add(watcher);
  if (group->size() > 1) ++world_->shared_watchers;
  if (group->created() && !watcher->created) {
    watcher->owner->OnCreated(watcher);
  }
}

void Upstream::Leave(Watcher* watcher) {
  Group* const group = watcher->group;
  if (group == nullptr) return;
  group->Remove(watcher);
  if (group->size() > 0) {
    --world_->shared_watchers;
  } else {
    RemoveGroup(group);
  }
}

void Upstream::JoinAgain(Watcher* watcher) {
  Leave(watcher);
  Join(watcher);
}

// The one that is nearest to where the watcher stands, and not beyond it.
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
  const int64_t id = ++last_group_;
  auto group = std::make_unique<Group>(id, watcher.range, watcher.next,
                                       &world_->kept_bytes);
  Group* const added = group.get();
  groups_[id] = std::move(group);
  ranges_[watcher.range].push_back(added);
  if (stream_ != nullptr) {
    SendCreate(added);
  } else if (opening_ == 0) {
    Open();
  }
  return added;
}

void Upstream::RemoveGroup(Group* group) {
  if (!group->ended()) {
    SendCancel(*group);
    Unlist(group);
  }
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

void Upstream::Open() {
  token_ = fresh_token_;
  client::CallTerms terms = TermsFor(token_);
  // A member that is cut off from the others would keep us without a word.
  terms.needs_leader = true;
  stream_ = world_->channel->Open("/etcdserverpb.Watch/Watch", terms,
                                  std::make_shared<Reader>(this));
  for (const auto& [id, group] : groups_) {
    if (!group->ended()) SendCreate(group.get());
  }
}

void Upstream::OpenLater() {
  opening_ = world_->channel->loop()->After(pause_, [this, alive = alive_] {
    if (!*alive) return;
    opening_ = 0;
    if (!groups_.empty()) Open();
  });
  pause_ = std::clamp(2 * pause_, kMinPause, kMaxPause);
}

void Upstream::CloseStream() {
  stream_ = nullptr;
  creating_.clear();
  for (const auto& [id, group] : groups_) group->SetUncreated();
}

void Upstream::SendCreate(Group* group) {
  WatchRequest request;
  auto* const create = request.mutable_create_request();
  create->set_key(group->range().key);
  create->set_range_end(group->range().end);
  create->set_start_revision(group->next());
  create->set_prev_kv(group->range().prev_kv);
  create->set_progress_notify(true);
  create->set_watch_id(group->id());
  creating_.push_back(group->id());
  Send(request);
}

void Upstream::SendCancel(const Group& group) {
  WatchRequest request;
  request.mutable_cancel_request()->set_watch_id(group.id());
  Send(request);
}

void Upstream::Send(const WatchRequest& request) {
  if (stream_ != nullptr) stream_->Write(request.SerializeAsString());
}

void Upstream::RequestProgress(WatcherOwner* owner) {
  await_progress_.insert(owner);
  const Time now = world_->channel->loop()->Now();
  if (now < asked_for_progress_ + kProgressPause) return;
  asked_for_progress_ = now;
  WatchRequest request;
  request.mutable_progress_request();
  Send(request);
}

void Upstream::Forget(WatcherOwner* owner) { await_progress_.erase(owner); }

void Upstream::OnMessage(std::string_view bytes) {
  WatchResponse response;
  if (!response.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    CloseStream();
    return OpenLater();
  }
  if (response.created()) return OnCreated(response);
  if (response.watch_id() == kNoWatcher) return OnProgress(response);
  const auto found = groups_.find(response.watch_id());
  // The last words of one that nobody needs any more are nobody's.
  if (found == groups_.end() || found->second->ended()) return;
  OnTold(found->second.get(), std::move(response));
}

void Upstream::OnCreated(const WatchResponse& response) {
  if (creating_.empty()) return;
  const auto found = groups_.find(creating_.front());
  creating_.pop_front();
  if (found == groups_.end()) return;
  Group* const group = found->second.get();
  if (response.canceled()) return OnRefused(group, response);
  pause_ = Duration::zero();
  world_->channel->loop()->Cancel(std::exchange(patience_, 0));
  group->SetCreated(response.header().revision());
  for (Watcher* const watcher : group->watchers()) {
    if (!watcher->created) watcher->owner->OnCreated(watcher);
  }
}

void Upstream::OnRefused(Group* group, const WatchResponse& response) {
  if (IsStaleToken(response.cancel_reason())) {
    if (!ChangeToken()) GiveUp(UnavailableError(response.cancel_reason()));
    return;
  }
  const int64_t id = group->id();
  for (Watcher* const watcher : std::unordered_set(group->watchers())) {
    if (watcher->created) continue;
    Leave(watcher);
    watcher->owner->OnRefused(watcher, response);
  }
  // Others have been told of events already, by a member that is gone.
  if (!groups_.contains(id)) return;
  WatchResponse end = response;
  end.set_created(false);
  OnTold(group, std::move(end));
}

void Upstream::OnProgress(const WatchResponse& response) {
  for (const auto& [id, group] : groups_) {
    if (group->created()) group->SetCurrent();
  }
  for (WatcherOwner* const owner : std::exchange(await_progress_, {})) {
    owner->OnProgress(response.header());
  }
}

void Upstream::OnTold(Group* group, WatchResponse response) {
  using Kind = Batch::Kind;
  const Kind kind = response.canceled()         ? Kind::kEnded
                    : response.events().empty() ? Kind::kProgress
                                                : Kind::kEvents;
  if (kind == Kind::kEvents) world_->shared_events += group->size() - 1;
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
    if (other == largest) continue;
    SendCancel(*other);
    Unlist(other);
    other->Append(
        std::make_shared<const Batch>(Batch::Kind::kMoved, WatchResponse()));
  }
}

void Upstream::OnEnd(const Status& status) {
  CloseStream();
  world_->logger->Info("a watch stream has ended; another member is asked",
                       {{"error", status}});
  if (IsStaleToken(status.message())) {
    if (!ChangeToken()) GiveUp(UnavailableError(status.message()));
    return;
  }
  if (patience_ == 0) {
    patience_ =
        world_->channel->loop()->After(kLeaderPatience, [this, alive = alive_] {
          if (!*alive) return;
          patience_ = 0;
          for (WatcherOwner* const owner : Owners()) owner->OnNoLeader();
        });
  }
  OpenLater();
}

bool Upstream::ChangeToken() {
  if (token_ == fresh_token_) return false;
  CloseStream();
  OpenLater();
  return true;
}

void Upstream::GiveUp(const Status& why) {
  CloseStream();
  for (WatcherOwner* const owner : Owners()) owner->OnLost(why);
}

}  // namespace strata::proxy
