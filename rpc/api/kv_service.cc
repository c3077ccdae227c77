#include "rpc/api/kv_service.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <variant>

#include "rpc/api/encode.h"
#include "rpc/api/propose.h"
#include "rpc/api/read_txn.h"
#include "server/errors.h"
#include "server/state/convert.h"
#include "server/state/validate.h"
#include "server/stats/describe_request.h"
#include "server/stats/request_times.h"

namespace strata {
namespace {

using etcdserverpb::InternalRaftRequest;

// Whether a range may scan too many keys to run on a thread that serves other
// calls. The number of keys is not known in advance.
bool MayBeLong(const etcdserverpb::RangeRequest& range) {
  if (range.range_end().empty() || range.count_only()) return false;
  const bool looks_at_all =
      range.sort_order() != etcdserverpb::RangeRequest::NONE ||
      range.min_mod_revision() != 0 || range.max_mod_revision() != 0 ||
      range.min_create_revision() != 0 || range.max_create_revision() != 0;
  return looks_at_all || range.limit() <= 0 ||
         range.limit() > static_cast<int64_t>(limits::kRangeChunkKeys);
}

bool MayBeLong(const etcdserverpb::TxnRequest& txn) {
  const auto long_range = [](const etcdserverpb::RequestOp& op) {
    return MayBeLong(op.request_range());
  };
  const auto long_compare = [](const etcdserverpb::Compare& compare) {
    return !compare.range_end().empty();
  };
  return std::ranges::any_of(txn.compare(), long_compare) ||
         std::ranges::any_of(txn.success(), long_range) ||
         std::ranges::any_of(txn.failure(), long_range);
}

}  // namespace

template <typename Answer>
void KvService::Read(bool serializable, bool may_be_long, Answer answer,
                     Reply reply) {
  if (!serializable && node_->is_learner())
    return reply(errors::NotSupportedForLearner());
  auto read = [this, may_be_long, answer,
               reply = std::move(reply)](const Status& status) {
    if (!status.ok()) return reply(status);
    if (!may_be_long) return answer(reply);
    worker_->Post([answer, reply] { answer(reply); });
  };
  serializable ? read(Status::Ok()) : node_->ReadIndex(std::move(read));
}

void KvService::Range(const Credentials& credentials,
                      etcdserverpb::RangeRequest* request, Reply reply) {
  if (Status status = CheckRange(*request); !status.ok()) {
    return reply(std::move(status));
  }
  const auto answer = [this, credentials, request](const Reply& send) {
    AnswerRange(credentials, *request, send);
  };
  Read(request->serializable(), MayBeLong(*request), answer, std::move(reply));
}

void KvService::AnswerRange(const Credentials& credentials,
                            const etcdserverpb::RangeRequest& request,
                            const Reply& reply) const {
  const StatusOr<Access> access = node_->auth()->AccessOf(credentials);
  if (!access.ok()) return reply(access.status());
  Status allowed =
      access->CheckRead({.key = request.key(), .end = request.range_end()});
  if (!allowed.ok()) return reply(std::move(allowed));
  const Time began = node_->slow_log()->Now();
  StatusOr<RangeResult> result = node_->store()->Range(FromProto(request));
  const Duration took = node_->slow_log()->Now() - began;
  node_->request_times()->AddRange(result.ok(), took);
  if (node_->slow_log()->IsSlow(took)) {
    node_->slow_log()->ApplyTook(took, "read-only range ", result.status(),
                                 [&] { return DescribeRange(request); });
  }
  if (!result.ok()) return reply(result.status());
  allowed = node_->auth()->CheckUnchanged(*access);
  if (!allowed.ok()) return reply(std::move(allowed));
  reply(EncodeRangeResponse(CurrentHeader(node_), *result));
}

void KvService::Put(const Credentials& credentials,
                    etcdserverpb::PutRequest* request, Reply reply) {
  if (Status status = CheckPut(*request); !status.ok()) {
    return reply(std::move(status));
  }
  InternalRaftRequest* raft = NewRaftRequest(request);
  raft->unsafe_arena_set_allocated_put(request);
  Propose<PutResult>(node_, credentials, raft, EncodePutResponse,
                     std::move(reply));
}

void KvService::DeleteRange(const Credentials& credentials,
                            etcdserverpb::DeleteRangeRequest* request,
                            Reply reply) {
  if (Status status = CheckDeleteRange(*request); !status.ok()) {
    return reply(std::move(status));
  }
  InternalRaftRequest* raft = NewRaftRequest(request);
  raft->unsafe_arena_set_allocated_delete_range(request);
  Propose<DeleteRangeResult>(node_, credentials, raft,
                             EncodeDeleteRangeResponse, std::move(reply));
}

void KvService::Txn(const Credentials& credentials,
                    etcdserverpb::TxnRequest* request, Reply reply) {
  if (Status status = CheckTxn(*request, options_.max_txn_ops); !status.ok()) {
    return reply(std::move(status));
  }
  if (!IsReadOnly(*request)) {
    InternalRaftRequest* raft = NewRaftRequest(request);
    raft->unsafe_arena_set_allocated_txn(request);
    return Propose<TxnResult>(node_, credentials, raft, EncodeTxnResponse,
                              std::move(reply));
  }
  const Time began = node_->slow_log()->Now();
  reply = [node = node_, began, reply = std::move(reply)](auto answer) {
    node->request_times()->AddReadTxn(answer.ok(),
                                      node->slow_log()->Now() - began);
    reply(std::move(answer));
  };
  const auto answer = [this, credentials, request](const Reply& send) {
    send(ReadTxnFor(credentials, *request));
  };
  Read(IsSerializable(*request), MayBeLong(*request), answer, std::move(reply));
}

StatusOr<std::string> KvService::ReadTxnFor(
    const Credentials& credentials,
    const etcdserverpb::TxnRequest& request) const {
  ASSIGN_OR_RETURN(const Access access, node_->auth()->AccessOf(credentials));
  RETURN_IF_ERROR(access.Check(request, node_->store()->leases()));
  ASSIGN_OR_RETURN(const TxnResult result,
                   ReadTxn(*node_->store(), FromProto(request)));
  RETURN_IF_ERROR(node_->auth()->CheckUnchanged(access));
  return EncodeTxnResponse(CurrentHeader(node_), result);
}

void KvService::Compact(etcdserverpb::CompactionRequest* request, Reply reply) {
  InternalRaftRequest* raft = NewRaftRequest(request);
  raft->unsafe_arena_set_allocated_compaction(request);
  const bool physical = request->physical();
  const Revision revision(request->revision());
  node_->Propose(
      raft, [node = node_, physical, revision,
             reply = std::move(reply)](const StatusOr<ApplyResult>& result) {
        if (!result.ok()) return reply(result.status());
        const auto answer = [node, reply] {
          reply(EncodeHeaderResponse(CurrentHeader(node)));
        };
        physical ? node->WaitCompacted(revision, answer) : answer();
      });
}

}  // namespace strata
