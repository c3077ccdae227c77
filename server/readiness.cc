#include "server/readiness.h"

#include <chrono>
#include <utility>

#include "base/mutex.h"

namespace strata::server {
namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(20);

}  // namespace

bool IsReady(const node::Node& node,
             const std::vector<std::string>& client_urls) {
  if (node.replication().leader == MemberId()) return false;
  const snapshot::Membership membership = node.membership();
  const auto self = membership.members.find(node.member_id());
  return self != membership.members.end() &&
         self->second.client_urls == client_urls &&
         !(self->second.is_learner && self->second.becomes_voter);
}

bool HasCopy(const node::Node& node) {
  const snapshot::Membership membership = node.membership();
  const auto self = membership.members.find(node.member_id());
  return self != membership.members.end() && !self->second.client_urls.empty();
}

struct Readiness::State : std::enable_shared_from_this<State> {
  void Look() {
    MutexLock lock(&mutex);
    if (stopped) return;
    if (IsReady(*node, client_urls)) return ready();
    loop->After(kLookEvery, [self = shared_from_this()] { self->Look(); });
  }

  const node::Node* node = nullptr;
  std::vector<std::string> client_urls = {};
  Loop* loop = nullptr;
  std::function<void()> ready;

  Mutex mutex;
  bool stopped GUARDED_BY(mutex) = false;
};

Readiness::Readiness(const node::Node* node,
                     std::vector<std::string> client_urls, Loop* loop,
                     std::function<void()> ready)
    : state_(std::make_shared<State>()) {
  state_->node = node;
  state_->client_urls = std::move(client_urls);
  state_->loop = loop;
  state_->ready = std::move(ready);
  loop->Post([state = state_] { state->Look(); });
}

Readiness::~Readiness() {
  MutexLock lock(&state_->mutex);
  state_->stopped = true;
}

}  // namespace strata::server
