#include "server/node/expiry.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/store/store.h"
#include "server/state/apply_hook.h"

namespace strata::server {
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
      proposals_(proposals),
      auth_(auth),
      had_deadlines_(store->deadlines()->count() > 0),
      support_(member),
      expirer_(
          {.loop = member->world.loop,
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
  if (role() == Expirer::Role::kAlone) return expirer_.Start();
  if (had_deadlines_) member_->world.loop->Post([this] { expirer_.Start(); });
}

void Expiry::Stop() {
  support_.Stop();
  expirer_.Stop();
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

bool Expiry::Concerns(const etcdserverpb::InternalRaftRequest& request) const {
  return (HasTtl(request) && proposals_->capabilities().shares_log) ||
         expirer_.IsBehind();
}

void Expiry::Admit(etcdserverpb::InternalRaftRequest* request,
                   Expirer::Done done) {
  const Capabilities log = proposals_->capabilities();
  if (!log.shares_log || !HasTtl(*request)) {
    return expirer_.Await(*request, std::move(done));
  }
  request->mutable_header()->set_strata_deadline_count(expirer_.count());
  auto next = [this, request, done = std::move(done)](const Status& kept) {
    kept.ok() ? expirer_.Await(*request, done) : done(kept);
  };
  if (log.changes_members) return support_.Check(std::move(next));
  next(proposals_->replicator()->CheckDeadlinesKept());
}

}  // namespace strata::server
