#include "rpc/locks/election_service.h"

#include <utility>

#include "engine/key_value.h"
#include "node/common/errors.h"
#include "node/common/lock_queue.h"
#include "rpc/api/local_copy.h"
#include "rpc/api/propose.h"
#include "rpc/locks/lock_service.h"
#include "rpc/locks/long_call.h"

namespace strata::rpc {
namespace {

using v3electionpb::CampaignRequest;
using v3electionpb::LeaderRequest;
using v3electionpb::LeaderResponse;

// Encodes a LeaderResponse for `kv`, an encoded KeyValue.
std::string EncodeLeader(const ResponseHeader& header, std::string_view kv) {
  LeaderResponse response;
  FillHeader(header, response.mutable_header());
  if (!response.mutable_kv()->ParseFromArray(kv.data(),
                                             static_cast<int>(kv.size()))) {
    response.clear_kv();  // damage is found where values are read
  }
  return response.SerializeAsString();
}

// Returns the first candidate, if the caller may read all candidates' keys.
StatusOr<RangeResult> FindLeader(node::Node* node,
                                 const node::Credentials& credentials,
                                 const LockQueue& queue) {
  ASSIGN_OR_RETURN(const node::Access access,
                   node->auth()->AccessOf(credentials));
  RETURN_IF_ERROR(access.CheckRead(queue.range()));
  RETURN_IF_ERROR(CheckLocalCopy(*node));
  ASSIGN_OR_RETURN(RangeResult first, node->store()->Range(queue.Oldest()));
  RETURN_IF_ERROR(node->auth()->CheckUnchanged(access));
  return first;
}

// Returns a transaction that succeeds only while the leader still leads.
template <typename Request>
etcdserverpb::InternalRaftRequest* NewLeaderTxn(Request* request) {
  auto* const proposal = NewRaftRequest(request);
  AddCreateCompare(request->leader().key(), Revision(request->leader().rev()),
                   proposal->mutable_txn());
  return proposal;
}

template <typename Request>
Status CheckLeader(const Request& request) {
  if (!request.has_leader()) {
    return Status(Code::kUnknown, "\"leader\" field must be provided");
  }
  return request.leader().key().empty() ? errors::EmptyKey() : Status::Ok();
}

// Streams each leader, and each value that it proclaims, to a client. Its steps
// run on the loop of its ClaimDeps.
class Observer : public StreamHandler,
                 public std::enable_shared_from_this<Observer> {
 public:
  Observer(const ClaimDeps& deps, std::shared_ptr<StreamSink> sink)
      : deps_(deps),
        sink_(std::move(sink)),
        reader_(deps.node, deps.hub, deps.loop) {}

  bool OnMessage(std::string_view bytes) override {
    LeaderRequest request;
    if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      sink_->Finish(InternalError("grpc: error unmarshalling request"));
      return false;
    }
    Post([this, name = request.name()] {
      name_ = name;
      Look();
    });
    return false;
  }
  // A client that fell behind gets only the latest state.
  void OnWritable() override {
    Post([this] {
      if (behind_) Look();
    });
  }
  void OnReadsDone() override {}
  void OnDone() override {
    Post([this] {
      over_ = true;
      reader_.Stop();
    });
  }

 private:
  void Post(std::function<void()> step) {
    deps_.loop->Post(
        [self = shared_from_this(), step = std::move(step)] { step(); });
  }

  void Look() {
    if (over_) return;
    behind_ = false;
    const LockQueue queue(name_);
    const auto first = FindLeader(deps_.node, sink_->credentials(), queue);
    if (!first.ok()) return sink_->Finish(first.status());
    if (first->kvs.empty()) return Await(queue.range(), first->revision + 1);
    const auto kv = engine::DecodeKeyValue(first->kvs.front());
    if (!kv.ok()) return sink_->Finish(kv.status());
    if (!SendLeader(first->revision, first->kvs.front())) return;
    Await({kv->key, {}}, first->revision + 1);
  }

  // Waits for the next put of a leader, or for the first of a new one.
  void Await(const KeyRange& range, Revision start) {
    const bool anyone = !range.single();
    reader_.Start({.range = range, .start = start, .no_delete = anyone},
                  [this, anyone](const engine::WatchEvent* event, Revision) {
                    // With auth on, Look() rechecks the caller's permission.
                    if (event == nullptr || event->is_delete() || anyone ||
                        deps_.node->auth()->store().enabled()) {
                      reader_.Stop();
                      return Look();
                    }
                    if (!SendLeader(event->revision(), event->kv()))
                      reader_.Stop();
                  });
  }

  // Returns false if the sink is full; OnWritable then resumes.
  bool SendLeader(Revision revision, std::string_view kv) {
    if (!sink_->Writable()) {
      behind_ = true;
      return false;
    }
    ResponseHeader header = CurrentHeader(deps_.node);
    header.revision = revision;
    sink_->Write(StreamMessage(EncodeLeader(header, kv)));
    return true;
  }

  const ClaimDeps deps_;
  const std::shared_ptr<StreamSink> sink_;
  std::string name_;
  EventReader reader_;
  bool behind_ = false;
  bool over_ = false;
};

}  // namespace

std::vector<UnaryMethod> ElectionService::Methods() {
  const std::string service = "/v3electionpb.Election/";
  return {MakeUnary(service + "Proclaim", this, &ElectionService::Proclaim),
          MakeUnary(service + "Leader", this, &ElectionService::Leader),
          MakeUnary(service + "Resign", this, &ElectionService::Resign)};
}

std::vector<StreamMethod> ElectionService::Streams() {
  auto campaign = [this](const node::Credentials& credentials,
                         const CampaignRequest& request,
                         Reply reply) -> std::function<void()> {
    auto claim = Claim::Start(
        deps_,
        {.name = request.name(),
         .lease = LeaseId(request.lease()),
         .value = request.value(),
         .lost = Status(Code::kUnknown, "election: session is expired"),
         .credentials = node::KeptCredentials(credentials)},
        [name = request.name(),
         reply = std::move(reply)](const StatusOr<Claim::Held>& held) {
          if (!held.ok()) return reply(held.status());
          v3electionpb::CampaignResponse response;
          FillHeader(held->header, response.mutable_header());
          auto* const leader = response.mutable_leader();
          leader->set_name(name);
          leader->set_key(held->key);
          leader->set_rev(held->created.value());
          leader->set_lease(held->lease.value());
          reply(response.SerializeAsString());
        });
    return [claim] { claim->Abandon(); };
  };
  return {MakeLongCall<CampaignRequest>("/v3electionpb.Election/Campaign",
                                        std::move(campaign)),
          {"/v3electionpb.Election/Observe",
           [this](std::shared_ptr<StreamSink> sink) {
             return std::make_shared<Observer>(deps_, std::move(sink));
           }}};
}

void ElectionService::Leader(const node::Credentials& credentials,
                             LeaderRequest* request, Reply reply) {
  reply = AsOwnClient(std::move(reply));
  deps_.node->ReadIndex([node = deps_.node, credentials, name = request->name(),
                         reply = std::move(reply)](const Status& status) {
    if (!status.ok()) return reply(status);
    const auto first = FindLeader(node, credentials, LockQueue(name));
    if (!first.ok()) return reply(first.status());
    if (first->kvs.empty())
      return reply(Status(Code::kUnknown, "election: no leader"));
    ResponseHeader header = CurrentHeader(node);
    header.revision = first->revision;
    reply(EncodeLeader(header, first->kvs.front()));
  });
}

void ElectionService::Proclaim(const node::Credentials& credentials,
                               v3electionpb::ProclaimRequest* request,
                               Reply reply) {
  reply = AsOwnClient(std::move(reply));
  if (Status wrong = CheckLeader(*request); !wrong.ok()) return reply(wrong);
  if (request->leader().lease() != 0) {
    return Put(credentials, request, std::move(reply));
  }
  const Status known = deps_.node->auth()->CheckUser(credentials);
  if (!known.ok()) return reply(known);
  // A request without a lease gets one that is never renewed.
  auto* const grant = NewRaftRequest(request);
  grant->mutable_lease_grant()->set_id(deps_.node->NewLeaseId().value());
  grant->mutable_lease_grant()->set_ttl(Claim::kGrantedSeconds);
  ProposeAs(credentials, deps_.node, grant,
            [this, credentials, request, reply = std::move(reply)](
                const StatusOr<node::ApplyResult>& result) {
              if (!result.ok()) return reply(result.status());
              request->mutable_leader()->set_lease(
                  std::get<node::LeaseGrantResult>(*result).id.value());
              Put(credentials, request, reply);
            });
}

void ElectionService::Put(const node::Credentials& credentials,
                          v3electionpb::ProclaimRequest* request, Reply reply) {
  auto* const proposal = NewLeaderTxn(request);
  auto* const put =
      proposal->mutable_txn()->add_success()->mutable_request_put();
  put->set_key(request->leader().key());
  put->set_value(request->value());
  put->set_lease(request->leader().lease());
  ProposeAs(credentials, deps_.node, proposal,
            [node = deps_.node, reply = std::move(reply)](
                const StatusOr<node::ApplyResult>& result) {
              if (!result.ok()) return reply(result.status());
              const auto& txn = std::get<TxnResult>(*result);
              if (!txn.succeeded) {
                return reply(Status(Code::kUnknown, "election: not leader"));
              }
              ResponseHeader header = CurrentHeader(node);
              header.revision = txn.revision;
              reply(EncodeHeaderResponse(header));
            });
}

// Succeeds without effect if the caller is no longer the leader.
void ElectionService::Resign(const node::Credentials& credentials,
                             v3electionpb::ResignRequest* request,
                             Reply reply) {
  reply = AsOwnClient(std::move(reply));
  if (Status wrong = CheckLeader(*request); !wrong.ok()) return reply(wrong);
  auto* const proposal = NewLeaderTxn(request);
  proposal->mutable_txn()
      ->add_success()
      ->mutable_request_delete_range()
      ->set_key(request->leader().key());
  Propose<TxnResult>(
      deps_.node, credentials, proposal,
      [](ResponseHeader header, const TxnResult& result) {
        header.revision = result.revision;
        return EncodeHeaderResponse(header);
      },
      std::move(reply));
}

}  // namespace strata::rpc
