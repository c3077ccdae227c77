#include "rpc/api/lease_service.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/mutex.h"
#include "engine/errors.h"
#include "node/limits/load/budget.h"
#include "rpc/api/header.h"
#include "rpc/api/local_copy.h"
#include "rpc/api/propose.h"

namespace strata::rpc {
namespace {

// The memory of one key or lease in a response that is built as a message.
constexpr uint64_t kListedBytes = 64;

// Reserves for a list of `items` that have `bytes` together. The list is copied
// twice before it is serialized.
Status ReserveForList(const node::Credentials& credentials, uint64_t items,
                      uint64_t bytes) {
  node::CallBudget* const budget = credentials.budget;
  if (budget == nullptr) return Status::Ok();
  return budget->Reserve(items * kListedBytes + 2 * bytes +
                         budget->CostOf(bytes, items));
}

// A missing lease gets a normal response, not an error. `lease` comes from the
// leader, as its grant may not be applied here yet. The keys are returned only
// if the caller may read them all.
StatusOr<std::string> AnswerTimeToLive(
    node::Node* node, const node::Credentials& credentials, LeaseId id,
    const StatusOr<node::LeaseDescription>& lease) {
  if (!lease.ok() && lease.status().code() != Code::kNotFound) {
    return lease.status();
  }
  if (lease.ok() && !lease->keys.empty()) {
    ASSIGN_OR_RETURN(const node::Access access,
                     node->auth()->AccessOf(credentials));
    const bool is_root = access.CheckRoot().ok();  // however old its token
    uint64_t bytes = 0;
    for (const std::string& key : lease->keys) {
      if (!is_root) RETURN_IF_ERROR(access.CheckRead({.key = key}));
      bytes += key.size();
    }
    RETURN_IF_ERROR(ReserveForList(credentials, lease->keys.size(), bytes));
  }
  etcdserverpb::LeaseTimeToLiveResponse response;
  FillHeader(CurrentHeader(node), response.mutable_header());
  response.set_id(id.value());
  response.set_ttl(lease.ok() ? lease->left_seconds : -1);
  if (lease.ok()) {
    response.set_grantedttl(lease->ttl_seconds);
    for (const std::string& key : lease->keys) response.add_keys(key);
  }
  return response.SerializeAsString();
}

class KeepAlive : public StreamHandler,
                  public std::enable_shared_from_this<KeepAlive> {
 public:
  KeepAlive(node::Node* node, std::shared_ptr<StreamSink> sink)
      : node_(node), sink_(std::move(sink)) {}

  // The next request is read only after this one has its response, so responses
  // stay in order and at most one renewal is in flight.
  bool OnMessage(std::string_view bytes) override {
    etcdserverpb::LeaseKeepAliveRequest request;
    if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      sink_->Finish(InternalError("grpc: error unmarshalling request"));
      return false;
    }
    const LeaseId id(request.id());
    if (const Status allowed = CheckRenewal(id); !allowed.ok()) {
      sink_->Finish(allowed);
      return false;
    }
    // As in etcd, take the header before the renewal: the lease existed at that
    // revision, but may have been revoked by a later one.
    const ResponseHeader header = CurrentHeader(node_);
    {
      MutexLock lock(&mutex_);
      state_ = State::kAsking;
    }
    node_->RenewLease(id, [self = shared_from_this(), id,
                           header](const StatusOr<int64_t>& ttl) {
      // A missing lease is not an error: the response has a TTL of 0.
      if (!ttl.ok() && ttl.status().code() != Code::kNotFound) {
        return self->sink_->Finish(ttl.status());
      }
      self->Answer(header, id, ttl.ok() ? *ttl : 0);
    });
    MutexLock lock(&mutex_);
    if (state_ == State::kAnswered && sink_->Writable()) return true;
    paused_ = true;
    return false;
  }
  void OnWritable() override { ReadMore(); }
  void OnReadsDone() override { sink_->Finish(Status::Ok()); }
  void OnDone() override {}

 private:
  enum class State { kAsking, kAnswered };

  // Renewing a lease requires permission to write its keys.
  Status CheckRenewal(LeaseId id) const {
    ASSIGN_OR_RETURN(const node::Access access,
                     node_->auth()->AccessOf(sink_->credentials()));
    RETURN_IF_ERROR(access.CheckUser());
    return access.CheckLeaseWrite(node_->store()->leases(), id);
  }

  void Answer(const ResponseHeader& header, LeaseId id, int64_t ttl) {
    etcdserverpb::LeaseKeepAliveResponse response;
    FillHeader(header, response.mutable_header());
    response.set_id(id.value());
    response.set_ttl(ttl);
    sink_->Write(StreamMessage(response.SerializeAsString()));
    {
      MutexLock lock(&mutex_);
      state_ = State::kAnswered;
    }
    ReadMore();
  }

  void ReadMore() {
    {
      MutexLock lock(&mutex_);
      if (!paused_ || state_ != State::kAnswered || !sink_->Writable()) return;
      paused_ = false;
    }
    sink_->ReadMore();
  }

  node::Node* const node_;
  const std::shared_ptr<StreamSink> sink_;
  Mutex mutex_;
  State state_ GUARDED_BY(mutex_) = State::kAnswered;
  // OnMessage has returned false, and reading has not resumed.
  bool paused_ GUARDED_BY(mutex_) = false;
};

}  // namespace

void LeaseService::LeaseGrant(const node::Credentials& credentials,
                              etcdserverpb::LeaseGrantRequest* request,
                              Reply reply) {
  if (request->id() == 0) request->set_id(node_->NewLeaseId().value());
  auto* const proposal = NewRaftRequest(request);
  proposal->unsafe_arena_set_allocated_lease_grant(request);
  Propose<node::LeaseGrantResult>(
      node_, credentials, proposal,
      [](const ResponseHeader& header, const node::LeaseGrantResult& result) {
        etcdserverpb::LeaseGrantResponse response;
        FillHeader(header, response.mutable_header());
        response.set_id(result.id.value());
        response.set_ttl(result.ttl_seconds);
        return response.SerializeAsString();
      },
      std::move(reply));
}

void LeaseService::LeaseRevoke(const node::Credentials& credentials,
                               etcdserverpb::LeaseRevokeRequest* request,
                               Reply reply) {
  auto* const proposal = NewRaftRequest(request);
  proposal->unsafe_arena_set_allocated_lease_revoke(request);
  Propose<std::monostate>(
      node_, credentials, proposal,
      [](const ResponseHeader& header, const std::monostate&) {
        return EncodeHeaderResponse(header);
      },
      std::move(reply));
}

void LeaseService::LeaseTimeToLive(
    const node::Credentials& credentials,
    etcdserverpb::LeaseTimeToLiveRequest* request, Reply reply) {
  if (Status usable = CheckLocalCopy(*node_); !usable.ok()) {
    return reply(std::move(usable));
  }
  const LeaseId id(request->id());
  if (request->keys()) {
    // The lease table knows the number of keys, but not their size.
    Status reserved = ReserveForList(
        credentials, node_->store()->leases().CountKeys(id), /*bytes=*/0);
    if (!reserved.ok()) return reply(std::move(reserved));
  }
  node_->DescribeLease(
      id, request->keys(),
      [node = node_, credentials, id, reply = std::move(reply)](
          const StatusOr<node::LeaseDescription>& lease) {
        reply(AnswerTimeToLive(node, credentials, id, lease));
      });
}

void LeaseService::LeaseLeases(
    const node::Credentials& credentials,
    // It owns its reply. NOLINTNEXTLINE(performance-unnecessary-value-param)
    etcdserverpb::LeaseLeasesRequest*, Reply reply) {
  reply(ListFor(credentials));
}

StatusOr<std::string> LeaseService::ListFor(
    const node::Credentials& credentials) const {
  const uint64_t leases = node_->store()->leases().size();
  RETURN_IF_ERROR(
      ReserveForList(credentials, leases, leases * sizeof(LeaseId)));
  etcdserverpb::LeaseLeasesResponse response;
  FillHeader(CurrentHeader(node_), response.mutable_header());
  ASSIGN_OR_RETURN(const std::vector<LeaseId> ids,
                   ListLeases(node_, credentials));
  for (const LeaseId id : ids) response.add_leases()->set_id(id.value());
  return response.SerializeAsString();
}

StatusOr<std::vector<LeaseId>> ListLeases(
    node::Node* node, const node::Credentials& credentials) {
  const uint64_t changes = node->auth()->store().changes();
  ASSIGN_OR_RETURN(const node::Access access,
                   node->auth()->AccessOf(credentials));
  RETURN_IF_ERROR(access.CheckUser());
  RETURN_IF_ERROR(CheckLocalCopy(*node));
  std::vector<LeaseId> ids = node->Leases();
  for (const LeaseId id : ids) {
    RETURN_IF_ERROR(access.CheckLeaseRead(node->store()->leases(), id));
  }
  if (node->auth()->store().changes() != changes) {
    RETURN_IF_ERROR(node->auth()->CheckUnchanged(access));
  }
  return ids;
}

StreamMethod LeaseKeepAliveMethod(node::Node* node) {
  return {"/etcdserverpb.Lease/LeaseKeepAlive",
          [node](std::shared_ptr<StreamSink> sink) {
            return std::make_shared<KeepAlive>(node, std::move(sink));
          }};
}

}  // namespace strata::rpc
