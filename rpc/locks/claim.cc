#include "rpc/locks/claim.h"

#include <chrono>
#include <utility>
#include <variant>

#include "engine/key_value.h"
#include "node/common/errors.h"
#include "rpc/api/propose.h"

namespace strata::rpc {
namespace {

using etcdserverpb::InternalRaftRequest;

constexpr Duration kRetryPause = std::chrono::milliseconds(100);

// The reason is not sent, but the audit log decides by it.
Status AsUnknown(const Status& error) {
  return Status(Code::kUnknown, error.message(), error.reason());
}

}  // namespace

void AddCreateCompare(const std::string& key, Revision created,
                      etcdserverpb::TxnRequest* txn) {
  etcdserverpb::Compare* const compare = txn->add_compare();
  compare->set_key(key);
  compare->set_target(etcdserverpb::Compare::CREATE);
  compare->set_result(etcdserverpb::Compare::EQUAL);
  compare->set_create_revision(created.value());
}

std::shared_ptr<Claim> Claim::Start(const ClaimDeps& deps, Request request,
                                    Done done) {
  auto claim =
      std::make_shared<Claim>(deps, std::move(request), std::move(done));
  deps.loop->Post([claim] {
    // Check first, so that a refused claim leaves no key behind on its lease.
    const Status allowed = claim->CheckMayRead();
    if (!allowed.ok()) return claim->End(allowed);
    if (claim->lease_ == LeaseId(0)) return claim->GrantLease();
    claim->Enter();
  });
  return claim;
}

Claim::Claim(const ClaimDeps& deps, Request request, Done done)
    : deps_(deps),
      request_(std::move(request)),
      queue_(request_.name),
      done_(std::move(done)),
      lease_(request_.lease),
      reader_(deps.node, deps.hub, deps.loop) {}

void Claim::Propose(std::shared_ptr<InternalRaftRequest> request,
                    std::function<void(node::ApplyResult)> next) {
  InternalRaftRequest* const borrowed = request.get();
  ProposeAs(request_.credentials.view(), deps_.node, borrowed,
            [self = shared_from_this(), request = std::move(request),
             next = std::move(next)](StatusOr<node::ApplyResult> result) {
              auto answer = std::make_shared<StatusOr<node::ApplyResult>>(
                  std::move(result));
              self->deps_.loop->Post([self, answer, next] {
                if (!answer->ok()) return self->End(answer->status());
                next(std::move(**answer));
              });
            });
}

void Claim::GrantLease() {
  auto request = std::make_shared<InternalRaftRequest>();
  request->mutable_lease_grant()->set_id(deps_.node->NewLeaseId().value());
  request->mutable_lease_grant()->set_ttl(kGrantedSeconds);
  Propose(std::move(request), [this](const node::ApplyResult& result) {
    lease_ = std::get<node::LeaseGrantResult>(result).id;
    Enter();
  });
}

void Claim::Enter() {
  key_ = queue_.KeyOf(lease_);
  auto request = std::make_shared<InternalRaftRequest>();
  etcdserverpb::TxnRequest* const txn = request->mutable_txn();
  AddCreateCompare(key_, Revision(0), txn);
  AddPut(txn);
  txn->add_failure()->mutable_request_range()->set_key(key_);
  Propose(std::move(request), [this](const node::ApplyResult& result) {
    Entered(std::get<TxnResult>(result));
  });
}

void Claim::AddPut(etcdserverpb::TxnRequest* txn) const {
  auto* const put = txn->add_success()->mutable_request_put();
  put->set_key(key_);
  put->set_value(request_.value.value_or(""));
  put->set_lease(lease_.value());
}

void Claim::Entered(const TxnResult& result) {
  entered_ = CurrentHeader(deps_.node);
  entered_.revision = result.revision;
  created_ = result.revision;
  made_key_ = result.succeeded;
  if (!result.succeeded) {
    const auto& range = std::get<RangeResult>(result.responses.front());
    const auto kv = engine::DecodeKeyValue(range.kvs.front());
    if (!kv.ok()) return End(kv.status());
    created_ = kv->create_revision;
    if (done_ != nullptr && request_.value.has_value() &&
        kv->value != *request_.value) {
      return Proclaim();
    }
  }
  if (done_ == nullptr) return DeleteKey();  // abandoned since
  SyncAndCheckQueue();
}

// Updates a key that an earlier claim with the same lease left with a different
// value.
void Claim::Proclaim() {
  auto request = std::make_shared<InternalRaftRequest>();
  etcdserverpb::TxnRequest* const txn = request->mutable_txn();
  AddCreateCompare(key_, created_, txn);
  AddPut(txn);
  Propose(std::move(request), [this](const node::ApplyResult& result) {
    if (!std::get<TxnResult>(result).succeeded) return End(request_.lost);
    SyncAndCheckQueue();
  });
}

void Claim::SyncAndCheckQueue() {
  deps_.node->ReadIndex([self = shared_from_this()](const Status& status) {
    self->deps_.loop->Post([self, status] {
      if (!status.ok()) return self->End(status);
      self->CheckQueue();
    });
  });
}

Status Claim::CheckMayRead() const {
  ASSIGN_OR_RETURN(const node::Access access,
                   deps_.node->auth()->AccessOf(request_.credentials.view()));
  return access.CheckRead(queue_.range());
}

// Waits for the key created just before, if there is one.
void Claim::CheckQueue() {
  if (done_ == nullptr) return;
  if (const Status allowed = CheckMayRead(); !allowed.ok()) return End(allowed);
  const auto before =
      deps_.node->store()->Range(KeysOnly(queue_.Predecessor(created_)));
  if (!before.ok()) return End(before.status());
  if (before->kvs.empty()) return CheckOwnKey();
  const auto kv = engine::DecodeKeyValue(before->kvs.front());
  if (!kv.ok()) return End(kv.status());
  waited_ = true;
  reader_.Start(
      {.range = {kv->key, {}}, .start = before->revision + 1, .no_put = true},
      [this](const engine::WatchEvent*, Revision) {
        reader_.Stop();
        SyncAndCheckQueue();
      });
}

void Claim::CheckOwnKey() {
  const auto own = deps_.node->store()->Range({.range = {key_, {}}});
  if (!own.ok()) return End(own.status());
  if (own->kvs.empty()) return End(request_.lost);
  const auto kv = engine::DecodeKeyValue(own->kvs.front());
  if (!kv.ok()) return End(kv.status());
  if (kv->create_revision != created_) return End(request_.lost);
  Held held{
      .key = key_, .created = created_, .lease = lease_, .header = entered_};
  if (waited_ && !request_.value.has_value()) {
    held.header = CurrentHeader(deps_.node);
    held.header.revision = own->revision;
  }
  End(std::move(held));
}

void Claim::End(StatusOr<Held> outcome) {
  reader_.Stop();
  if (done_ == nullptr) return;
  if (!outcome.ok()) {
    // Delete the key, or later claimants would wait until its lease expires. A
    // key from an earlier claim stays: that claimant may hold the name.
    if (made_key_) DeleteKey();
    outcome = AsUnknown(outcome.status());
  }
  std::exchange(done_, nullptr)(std::move(outcome));
}

void Claim::Abandon() {
  deps_.loop->Post([self = shared_from_this()] {
    if (self->done_ == nullptr) return;
    self->done_ = nullptr;
    self->reader_.Stop();
    if (self->created_ != Revision(0)) self->DeleteKey();
  });
}

// Deletes the key as root: the caller may since have lost its permission.
void Claim::DeleteKey() {
  auto request = std::make_shared<InternalRaftRequest>();
  etcdserverpb::TxnRequest* const txn = request->mutable_txn();
  AddCreateCompare(key_, created_, txn);
  txn->add_success()->mutable_request_delete_range()->set_key(key_);
  deps_.node->auth()->NameRoot(request.get());
  InternalRaftRequest* const borrowed = request.get();
  deps_.node->Propose(borrowed, [self = shared_from_this(), request](
                                    const StatusOr<node::ApplyResult>& result) {
    // The claim was reported as failed, so its key must be deleted.
    if (result.status().reason() == Reason::kTooManyRequests) {
      self->deps_.loop->After(kRetryPause, [self] { self->DeleteKey(); });
      return;
    }
    // Retry if users or roles changed while the proposal was in flight.
    if (result.status().reason() != Reason::kAuthOldRevision) return;
    self->deps_.loop->Post([self] { self->DeleteKey(); });
  });
}

Reply AsOwnClient(Reply reply) {
  return [reply = std::move(reply)](StatusOr<std::string> answer) {
    if (answer.ok()) return reply(std::move(answer));
    reply(AsUnknown(answer.status()));
  };
}

}  // namespace strata::rpc
