#include "node/expiry.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/store/store.h"
#include "node/common/errors.h"
#include "node/state/apply_hook.h"
#include "node/state/entry_stamp.h"

namespace strata::node {
namespace {

bool HasTtl(const etcdserverpb::TxnRequest& txn) {
  const auto has_ttl = [](const etcdserverpb::RequestOp& op) {
    return op.request_put().strata_ttl() != 0 ||
           (op.has_request_txn() && HasTtl(op.request_txn()));
  };
  return std::ranges::any_of(txn.success(), has_ttl) ||
         std::ranges::any_of(txn.failure(), has_ttl);
}

bool HasTtl(const etcdserverpb::InternalRaftRequest& request) {
  return request.has_txn() ? HasTtl(request.txn())
                           : request.put().strata_ttl() != 0;
}

}  // namespace

Expiry::Expiry(MemberContext* member, engine::Store* store,
               Proposals* proposals, const Auth* auth)
    : member_(member),
      store_(store),
      proposals_(proposals),
      auth_(auth),
      had_deadlines_(store->deadlines()->count() > 0),
      support_(member, Feature::kDeadlines),
      expirer_(
          {.loop = member->world.loop,
           .wall = &member->wall,
           .clocks = &clocks_,
           .store = store,
           .logger = member->world.logger,
           .standby = member->world.source != nullptr,
           .role = [this] { return role(); },
           .propose = [this](const Expirer::Request& request,
                             auto done) { Propose(request, std::move(done)); },
           .on_next_deadline =
               [hook = member->world.apply_hook](Timestamp next) {
                 if (hook != nullptr) hook->OnNextDeadline(next);
               }}) {}

// A member that is alone may have no thread yet, and needs none for this.
void Expiry::Start() {
  clocks_.WatchForSteps();
  if (role() == Expirer::Role::kAlone) return expirer_.Start();
  clocks_.Start();
  if (had_deadlines_) member_->world.loop->Post([this] { expirer_.Start(); });
}

void Expiry::Stop() {
  support_.Stop();
  expirer_.Stop();
  clocks_.Stop();
}

Expirer::Role Expiry::role() const {
  using Role = Expirer::Role;
  const Capabilities log = proposals_->capabilities();
  if (!log.shares_log) return Role::kAlone;
  const MemberId leader = proposals_->leader();
  if (leader == member_->self) return Role::kLeader;
  // A plug-in's log takes writes whoever leads.
  return leader == MemberId() && log.changes_members ? Role::kLeaderless
                                                     : Role::kFollower;
}

void Expiry::Propose(const Expirer::Request& request,
                     std::function<void(StatusOr<bool>)> done) {
  auth_->NameRoot(request.get());
  request->mutable_header()->set_strata_deadline_count(expirer_.count());
  // The reply holds the request, which must live until then.
  proposals_->Propose(
      Term(), request.get(),
      [request, done = std::move(done)](const StatusOr<ApplyResult>& result) {
        if (!result.ok()) return done(result.status());
        const auto* const txn = std::get_if<TxnResult>(&*result);
        done(txn == nullptr || txn->succeeded);
      });
}

// After an outage, the log may have an overdue key that this member has not
// applied, and that no member has deleted yet. A key that was put less than
// kGrace ago is not overdue, so a busy member needs two read barriers a second.
// A store that has never had a deadline needs none once it is running.
bool Expiry::MayLackOverdueKeys() const {
  if ((expirer_.count() == 0 && replayed_) ||
      !proposals_->capabilities().shares_log ||
      member_->world.source != nullptr || member_->damage.halted()) {
    return false;
  }
  if (expirer_.count() > 0) {
    return caught_up_to_.load() < member_->world.loop->Now() - Expirer::kGrace;
  }
  const LogIndex last = proposals_->replicator()->GetStatus().last_index;
  // Only a barrier finds the end of a plug-in's log.
  if (proposals_->capabilities().changes_members && last > LogIndex() &&
      store_->applied() >= last) {
    replayed_ = true;
  }
  return !replayed_;
}

bool Expiry::Concerns(const etcdserverpb::InternalRaftRequest& request) const {
  if (request.has_lease_revoke()) return clocks_.HasJumped();  // reads no key
  return NeedsTime(request) &&
         ((HasTtl(request) && proposals_->capabilities().shares_log) ||
          expirer_.IsBehind() || MayLackOverdueKeys() || clocks_.HasJumped());
}

// A raft member's errors are etcd's, word for word.
Status Expiry::NotApplied(const Status& error) const {
  return proposals_->capabilities().changes_members
             ? error
             : error.WithContext("the write was not applied");
}

void Expiry::Admit(etcdserverpb::InternalRaftRequest* request,
                   Expirer::Done done) {
  if (member_->world.source != nullptr) return done(Status::Ok());  // refused
  // The barrier waits for a leader, which the check of the clock may need.
  if (!MayLackOverdueKeys() &&
      (HasTtl(*request) ? clocks_.IsChecked() : !clocks_.HasJumped())) {
    return AdmitCaughtUp(request, std::move(done));
  }
  if (!request->has_lease_revoke() && proposals_->IsFarBehind()) {
    return done(errors::TooManyRequests());
  }
  proposals_->replicator()->ReadIndex(
      [this, request, began = member_->world.loop->Now(),
       done = std::move(done)](const Status& read) {
        if (read.reason() == Reason::kLeaderChanged) {
          return Admit(request, done);
        }
        if (!read.ok()) return done(NotApplied(read));
        caught_up_to_ = began;
        replayed_ = true;
        AdmitCaughtUp(request, done);
      });
}

void Expiry::AdmitCaughtUp(etcdserverpb::InternalRaftRequest* request,
                           Expirer::Done done) {
  const Capabilities log = proposals_->capabilities();
  const bool shares_ttl = log.shares_log && HasTtl(*request);
  if (!shares_ttl && !clocks_.HasJumped()) {
    return expirer_.Await(*request, std::move(done));
  }
  auto next = [this, request, done = std::move(done)](const Status& kept) {
    if (!kept.ok()) return done(kept);
    clocks_.AwaitChecked([this, request, done](const Status& checked) {
      checked.ok() ? expirer_.Await(*request, done) : done(NotApplied(checked));
    });
  };
  if (!shares_ttl) return next(Status::Ok());
  request->mutable_header()->set_strata_deadline_count(expirer_.count());
  if (log.changes_members) return support_.Check(std::move(next));
  next(Status::Ok());
}

}  // namespace strata::node
