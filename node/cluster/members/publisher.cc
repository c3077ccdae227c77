#include "node/cluster/members/publisher.h"

#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "node/common/errors.h"
#include "node/directory/opening.h"

namespace strata::node {
namespace {

constexpr Duration kPublishPoll = std::chrono::milliseconds(10);
// With two election timeouts, this is etcd's timeout for a request.
constexpr Duration kHoldTimeout = std::chrono::seconds(5);

// Whether the failure is due to the state of this member or the store, rather
// than to an election or a lost message.
bool IsRefusal(const Status& status) {
  return !status.ok() && status.code() != Code::kUnavailable &&
         status.reason() != Reason::kTooManyRequests;
}

}  // namespace

bool Publisher::IsPublished() const {
  const std::optional<snapshot::MemberRecord> self =
      member_->cluster.Find(member_->self);
  return self && self->name == member_->options.name &&
         self->client_urls == member_->options.advertise_client_urls;
}

bool Publisher::AwaitsVote() const {
  const auto self = member_->cluster.Find(member_->self);
  return self && self->is_learner && self->becomes_voter;
}

void Publisher::HoldRequests() { holding_ = !IsPublished() || AwaitsVote(); }

void Publisher::Publish() {
  // A halted member applies nothing, and has its own errors for requests.
  if (member_->damage.halted()) Release();
  const bool published = IsPublished();
  if (published && !AwaitsVote()) return Release();
  ExpireRequests();
  if (!published && member_->world.loop->Now() >= next_proposal_ &&
      consensus_->leader() != MemberId() &&
      member_->cluster.Find(member_->self).has_value()) {
    Propose();
  }
  member_->timers.After(
      holding() ? kPublishPoll : member_->options.election_timeout,
      [this] { Publish(); });
}

// A forwarded proposal can be lost. A repetition is harmless, so it does not
// wait for the first one to time out.
void Publisher::Propose() {
  next_proposal_ =
      member_->world.loop->Now() + member_->options.election_timeout;
  consensus_->ProposeOwn(
      std::make_shared<etcdserverpb::InternalRaftRequest>(SelfAttributesRequest(
          member_->level, member_->self, member_->options)),
      Term(), [this](const Status& status) {
        if (status.ok() ? !AwaitsVote() : IsRefusal(status)) Release();
      });
}

void Publisher::Await(Request request) {
  Status verdict;
  {
    const MutexLock lock(&mutex_);
    if (holding() && held_.size() < limits::kMaxPendingReads) {
      held_.push_back(
          {std::move(request), member_->world.loop->Now() + kHoldTimeout +
                                   2 * member_->options.election_timeout});
      return;
    }
    if (holding()) verdict = errors::TooManyRequests();
  }
  request(verdict);
}

void Publisher::Release() {
  while (holding()) {
    std::deque<Held> released;
    {
      const MutexLock lock(&mutex_);
      released.swap(held_);
      if (released.empty()) holding_ = false;
    }
    for (const Held& held : released) held.request(Status::Ok());
  }
}

void Publisher::ExpireRequests() {
  const Time now = member_->world.loop->Now();
  std::vector<Request> expired;
  {
    const MutexLock lock(&mutex_);
    while (!held_.empty() && held_.front().deadline <= now) {
      expired.push_back(std::move(held_.front().request));
      held_.pop_front();
    }
  }
  for (const Request& request : expired) request(errors::TimedOut());
}

}  // namespace strata::node
