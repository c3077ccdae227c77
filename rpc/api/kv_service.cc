#include "rpc/api/kv_service.h"

#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/format.h"
#include "base/text.h"
#include "base/wire.h"
#include "engine/errors.h"
#include "engine/store/key_with_deadline.h"
#include "engine/store/own_compares.h"
#include "engine/store/pinned_reader.h"
#include "node/common/errors.h"
#include "node/limits/load/budgeted_reads.h"
#include "node/limits/load/call_origin.h"
#include "node/state/convert.h"
#include "node/state/count_guard.h"
#include "node/state/validate.h"
#include "node/stats/describe_request.h"
#include "node/stats/request_times.h"
#include "rpc/api/after_expiry.h"
#include "rpc/api/deadline_call.h"
#include "rpc/api/diff_call.h"
#include "rpc/api/encode.h"
#include "rpc/api/kv_diff.h"
#include "rpc/api/kv_history.h"
#include "rpc/api/kv_write.h"
#include "rpc/api/local_copy.h"
#include "rpc/api/propose.h"

namespace strata::rpc {
namespace {

using etcdserverpb::InternalRaftRequest;

template <typename Predicate>
bool AllRanges(const etcdserverpb::TxnRequest& txn, Predicate predicate) {
  const auto holds = [&](const etcdserverpb::RequestOp& op) {
    return op.has_request_range() && predicate(op.request_range());
  };
  return std::ranges::all_of(txn.success(), holds) &&
         std::ranges::all_of(txn.failure(), holds);
}

// Whether `txn` has only ranges at the top level, which is etcd's definition.
// Such a transaction does not go through the log.
bool IsReadOnly(const etcdserverpb::TxnRequest& txn) {
  return AllRanges(txn, [](const auto&) { return true; });
}

// Whether all ranges of `txn` may be served from this member's local state.
bool IsSerializable(const etcdserverpb::TxnRequest& txn) {
  return AllRanges(txn, [](const etcdserverpb::RangeRequest& range) {
    return range.serializable();
  });
}

// Whether the response can contain key-values, in any branch.
bool HasReads(const etcdserverpb::TxnRequest& txn) {
  const auto reads = [](const etcdserverpb::RequestOp& op) {
    return op.has_request_range() || op.request_put().prev_kv() ||
           op.request_delete_range().prev_kv() ||
           (op.has_request_txn() && HasReads(op.request_txn()));
  };
  return std::ranges::any_of(txn.success(), reads) ||
         std::ranges::any_of(txn.failure(), reads);
}

// The first author in `txn`, or else an empty one.
std::string_view FirstAuthorIn(const etcdserverpb::TxnRequest& txn) {
  if (!txn.strata_by().empty()) return txn.strata_by();
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      std::string_view by = op.request_put().strata_by();
      if (op.has_request_delete_range())
        by = op.request_delete_range().strata_by();
      if (op.has_request_txn()) by = FirstAuthorIn(op.request_txn());
      if (!by.empty()) return by;
    }
  }
  return {};
}

// The index counts the keys of a range without reading them.
uint64_t ComparedKeys(const engine::Store& store,
                      const etcdserverpb::TxnRequest& txn) {
  uint64_t keys = 0;
  for (const etcdserverpb::Compare& compare : txn.compare()) {
    if (compare.range_end().empty() ||
        engine::IsOwnTarget(static_cast<CompareTarget>(compare.target())))
      continue;
    const auto range = store.Range(
        {.range = {compare.key(), compare.range_end()}, .count_only = true});
    if (range.ok()) keys += range->count;
  }
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_txn()) keys += ComparedKeys(store, op.request_txn());
    }
  }
  return keys;
}

// Only before proposing: members with different limits must apply an entry
// alike.
Status CheckComparedKeys(node::Node* node, const node::Credentials& credentials,
                         const etcdserverpb::TxnRequest& txn, uint64_t max) {
  const bool fits = max == 0 || ComparedKeys(*node->store(), txn) <= max;
  if (fits && !node::HasCountGuard(txn)) return Status::Ok();
  // The refusal, here or of a guard, tells how many keys a range has.
  ASSIGN_OR_RETURN(const node::Access access,
                   node->auth()->AccessOf(credentials));
  RETURN_IF_ERROR(access.Check(txn, node->store()->leases()));
  if (fits) return Status::Ok();
  return InvalidArgumentError(Format(
      "etcdserver: too many operations in txn request (its compares cover more "
      "than --max-txn-compare-keys, {}; compare smaller ranges)",
      max));
}

StatusOr<node::Access> AccessToRead(node::Node* node,
                                    const node::Credentials& credentials,
                                    const etcdserverpb::RangeRequest& request) {
  ASSIGN_OR_RETURN(node::Access access, node->auth()->AccessOf(credentials));
  RETURN_IF_ERROR(
      access.CheckRead({.key = request.key(), .end = request.range_end()}));
  return access;
}

// A range whose caller has been checked, and when it began.
struct BegunRange {
  node::Access access = {};
  Time began = {};
  std::string_view caller = {};  // valid until the reply
  std::optional<Timestamp> hide_until = {};
};

// `result` is null if the range has failed with `status`.
void FinishRange(node::Node* node, const etcdserverpb::RangeRequest& request,
                 const BegunRange& range, const Status& status,
                 const RangeResult* result, const Reply& reply) {
  const Duration took = node->slow_log()->Now() - range.began;
  node->request_times()->AddRange(status.ok(), took);
  if (node->slow_log()->IsSlow(took)) {
    node->slow_log()->ApplyTook(took, "read-only range ", status, [&] {
      return node::DescribeRange(request) +
             "caller:" + QuotedShort(range.caller);
    });
  }
  if (!status.ok()) return reply(status);
  Status allowed = node->auth()->CheckUnchanged(range.access);
  if (!allowed.ok()) return reply(std::move(allowed));
  std::string response = EncodeRangeResponse(CurrentHeader(node), *result);
  if (range.hide_until.has_value()) {
    wire::AppendInt(&response, kHiddenUntilField,
                    Duration(range.hide_until->time_since_epoch()).count());
  }
  reply(std::move(response));
}

// Whether the response to a get of one key is paid for without waiting.
bool ReserveForGet(const RangeResult& result, node::CallBudget* budget) {
  if (budget == nullptr || result.kvs.empty()) return true;
  const uint64_t cost = budget->CostOf(result.kvs.front().size(), /*keys=*/1);
  return cost <= node::CallBudget::kFreeBytes ||
         (budget->WithinShare() && budget->Reserve(cost).ok());
}

void AnswerRange(node::Node* node, node::ReadPool* pool,
                 const node::Credentials& credentials,
                 const etcdserverpb::RangeRequest* request,
                 const Reply& reply) {
  StatusOr<node::Access> access = AccessToRead(node, credentials, *request);
  if (!access.ok()) return reply(access.status());
  BegunRange begun = {std::move(*access), node->slow_log()->Now(),
                      credentials.caller};
  if (request->revision() <= 0) begun.hide_until = node->expirer()->HideUntil();
  if (request->range_end().empty() && !begun.hide_until.has_value()) {
    const auto result = node->store()->Range(node::FromProto(*request));
    if (!result.ok() || ReserveForGet(*result, credentials.budget)) {
      return FinishRange(node, *request, begun, result.status(),
                         result.ok() ? &*result : nullptr, reply);
    }
  }
  const auto range = std::make_shared<BegunRange>(std::move(begun));
  node::ReadOrRefuse(
      pool, credentials.budget,
      [node, request, range]() -> StatusOr<std::unique_ptr<node::TxnReads>> {
        range->began = node->slow_log()->Now();
        return std::make_unique<node::TxnReads>(
            *node->store(), node::AsTxn(node::FromProto(*request)),
            node::TxnReads::Purpose::kRange, range->hide_until);
      },
      [node, request, range, reply](const StatusOr<TxnResult>& txn) {
        FinishRange(
            node, *request, *range, txn.status(),
            txn.ok() ? &std::get<RangeResult>(txn->responses.front()) : nullptr,
            reply);
      });
}

std::vector<std::string_view> DeadlineKeysOf(
    const etcdserverpb::RangeRequest& request) {
  std::vector<std::string_view> keys;
  const auto& fields =
      etcdserverpb::RangeRequest::GetReflection()->GetUnknownFields(request);
  for (int i = 0; i < fields.field_count(); ++i) {
    const google::protobuf::UnknownField& field = fields.field(i);
    if (field.number() == int{kDeadlineKeysField} &&
        field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED) {
      keys.emplace_back(field.length_delimited());
    }
  }
  return keys;
}

StatusOr<std::string> ReadWithDeadline(
    node::Node* node, const node::Credentials& credentials,
    const etcdserverpb::RangeRequest& request) {
  ASSIGN_OR_RETURN(const node::Access access,
                   AccessToRead(node, credentials, request));
  ASSIGN_OR_RETURN(engine::RangeWithDeadline found,
                   engine::ReadKeyWithDeadline(*node->store(), request.key(),
                                               Revision(request.revision())));
  if (const auto now = node->expirer()->HideUntil();
      now && request.revision() <= 0 && found.deadline &&
      *found.deadline <= *now) {
    found.range.kvs.clear();
    found.range.count = 0;
    found.deadline.reset();
  }
  if (!ReserveForGet(found.range, credentials.budget)) {
    return errors::TooManyRequests();
  }
  RETURN_IF_ERROR(node->auth()->CheckUnchanged(access));
  std::string response = EncodeRangeResponse(CurrentHeader(node), found.range);
  if (found.deadline.has_value()) {
    wire::AppendInt(&response, kDeadlineField,
                    Duration(found.deadline->time_since_epoch()).count());
  }
  return response;
}

// Like a plain get, a large value waits for its connection's other responses.
void AnswerWithDeadline(node::Node* node, node::ReadPool* pool,
                        const node::Credentials& credentials,
                        const etcdserverpb::RangeRequest* request,
                        const Reply& reply) {
  using Next = node::ReadPool::Next;
  const Revision revision(request->revision());
  if (auto keys = DeadlineKeysOf(*request); !keys.empty()) {
    return AnswerDeadlines(node, pool, credentials, std::move(keys), revision,
                           reply);
  }
  const node::CallBudget* const budget = credentials.budget;
  // Kept history is decompressed, which must not delay this thread's calls.
  if (budget == nullptr || revision <= Revision() ||
      revision >= node->store()->compact_revision()) {
    auto response = ReadWithDeadline(node, credentials, *request);
    if (budget == nullptr ||
        response.status().reason() != Reason::kTooManyRequests)
      return reply(std::move(response));
  }
  pool->Add(budget->account(), [node, credentials, budget, request, reply] {
    if (!budget->cancelled() && !budget->WithinShare()) return Next::kWait;
    reply(ReadWithDeadline(node, credentials, *request));
    return Next::kDone;
  });
}

void AnswerReadTxn(node::Node* node, node::ReadPool* pool,
                   const node::Credentials& credentials,
                   const etcdserverpb::TxnRequest* request,
                   const Reply& reply) {
  StatusOr<node::Access> access = node->auth()->AccessOf(credentials);
  if (!access.ok()) return reply(access.status());
  Status allowed = access->Check(*request, node->store()->leases());
  if (!allowed.ok()) return reply(std::move(allowed));
  node::ReadOrRefuse(
      pool, credentials.budget,
      [node, request]() -> StatusOr<std::unique_ptr<node::TxnReads>> {
        return std::make_unique<node::TxnReads>(
            *node->store(), node::FromProto(*request),
            node::TxnReads::Purpose::kReadOnly, node->expirer()->HideUntil());
      },
      [node, checked = std::move(*access),
       reply](const StatusOr<TxnResult>& result) {
        if (!result.ok()) return reply(result.status());
        Status unchanged = node->auth()->CheckUnchanged(checked);
        if (!unchanged.ok()) return reply(std::move(unchanged));
        reply(EncodeTxnResponse(CurrentHeader(node), *result));
      });
}

}  // namespace

template <typename Keys, typename Answer>
void KvService::Read(const Keys* keys, bool serializable,
                     node::CallOrigin* origin, Answer read, Reply reply) {
  auto answer = AfterExpiry(node_, keys, serializable, origin, std::move(read));
  if (serializable) {
    Status usable = CheckLocalCopy(*node_);
    return usable.ok() ? answer(reply) : reply(std::move(usable));
  }
  if (node_->is_learner()) return reply(errors::NotSupportedForLearner());
  node_->ReadIndex([origin, answer = std::move(answer),
                    reply = std::move(reply)](const Status& status) mutable {
    if (!status.ok()) return reply(status);
    if (origin == nullptr) return answer(reply);
    origin->Resume([answer = std::move(answer), reply = std::move(reply)] {
      answer(reply);
    });
  });
}

void KvService::Range(const node::Credentials& credentials,
                      etcdserverpb::RangeRequest* request, Reply reply) {
  if (Status status = node::CheckRange(*request); !status.ok()) {
    return reply(std::move(status));
  }
  // An abandoned HTTP request may outlive this service.
  auto answer = [node = node_, pool = pool_, credentials,
                 request](const Reply& send) {
    AnswerRange(node, pool.get(), credentials, request, send);
  };
  Read(request, request->serializable(), credentials.origin, std::move(answer),
       std::move(reply));
}

UnaryMethod KvService::Diff() {
  auto call = [this](const node::Credentials& credentials,
                     std::string_view bytes, google::protobuf::Arena* arena,
                     Reply reply) {
    const StatusOr<DiffCall> diff = DiffCall::Decode(bytes);
    if (!diff.ok()) return reply(diff.status());
    const std::string* const request =
        google::protobuf::Arena::Create<std::string>(arena, bytes);
    auto answer = [node = node_, pool = pool_, credentials,
                   request](const Reply& send) {
      AnswerDiff(node, pool.get(), credentials, *request, send);
    };
    static const std::vector<KeyRange> all = {node::Expirer::kAllKeys};
    static const std::vector<KeyRange> none;  // the past does not expire
    Read(diff->to > Revision() ? &none : &all, diff->serializable,
         credentials.origin, std::move(answer), std::move(reply));
  };
  return {.path = kDiffMethod, .call = std::move(call)};
}

UnaryMethod KvService::History(const char* method) {
  auto call = [this, method](const node::Credentials& credentials,
                             std::string_view bytes,
                             google::protobuf::Arena* arena, Reply reply) {
    const StatusOr<HistoryCall> request = HistoryCall::Decode(
        *google::protobuf::Arena::Create<std::string>(arena, bytes));
    if (!request.ok()) return reply(request.status());
    auto answer = [node = node_, pool = pool_, credentials, method,
                   wanted = *request](const Reply& send) {
      AnswerHistory(node, pool.get(), credentials, method, wanted, send);
    };
    auto* const keys =
        google::protobuf::Arena::Create<std::vector<KeyRange>>(arena);
    if (request->until <= Revision() && !request->key.empty()) {
      keys->push_back({request->key, request->range_end});
    }
    Read(keys, request->serializable, credentials.origin, std::move(answer),
         std::move(reply));
  };
  return {.path = method, .call = std::move(call)};
}

void KvService::KeptRange(const node::Credentials& credentials,
                          etcdserverpb::RangeRequest* request, Reply reply) {
  if (request->revision() <= 0 || !node::CheckRange(*request).ok())
    return Range(credentials, request, std::move(reply));
  auto answer = [node = node_, pool = pool_, credentials,
                 request](const Reply& send) {
    AnswerKeptRange(node, pool.get(), credentials, *request, send);
  };
  Read(request, request->serializable(), credentials.origin, std::move(answer),
       std::move(reply));
}

void KvService::GetWithDeadline(const node::Credentials& credentials,
                                etcdserverpb::RangeRequest* request,
                                Reply reply) {
  if (request->key().empty()) return reply(errors::EmptyKey());
  request->clear_range_end();
  auto answer = [node = node_, pool = pool_, credentials,
                 request](const Reply& send) {
    AnswerWithDeadline(node, pool.get(), credentials, request, send);
  };
  Read(request, request->serializable(), credentials.origin, std::move(answer),
       std::move(reply));
}

void KvService::Put(const node::Credentials& credentials,
                    etcdserverpb::PutRequest* request, Reply reply) {
  if (Status status = node::CheckPut(*request); !status.ok()) {
    return reply(std::move(status));
  }
  InternalRaftRequest* raft = NewRaftRequest(request);
  raft->unsafe_arena_set_allocated_put(request);
  if (request->prev_kv()) {
    return WriteWithReads(node_, pool_, credentials, raft, std::move(reply));
  }
  Propose<PutResult>(node_, credentials, raft, EncodePutResponse,
                     std::move(reply));
}

void KvService::DeleteRange(const node::Credentials& credentials,
                            etcdserverpb::DeleteRangeRequest* request,
                            Reply reply) {
  if (Status status = node::CheckDeleteRange(*request); !status.ok()) {
    return reply(std::move(status));
  }
  InternalRaftRequest* raft = NewRaftRequest(request);
  raft->unsafe_arena_set_allocated_delete_range(request);
  if (request->prev_kv()) {
    return WriteWithReads(node_, pool_, credentials, raft, std::move(reply));
  }
  Propose<DeleteRangeResult>(node_, credentials, raft,
                             EncodeDeleteRangeResponse, std::move(reply));
}

void KvService::Txn(const node::Credentials& credentials,
                    etcdserverpb::TxnRequest* request, Reply reply) {
  if (Status status = node::CheckTxn(*request, options_.max_txn_ops);
      !status.ok()) {
    return reply(std::move(status));
  }
  if (node::IsProbe(*request)) {
    const Status allowed = CheckComparedKeys(node_, credentials, *request,
                                             options_.max_txn_compare_keys);
    if (!allowed.ok()) return reply(allowed);
    const auto fits = node_->Probe(*request, options_.max_txn_ops);
    if (!fits.ok()) return reply(fits.status());
    return reply(EncodeTxnResponse(CurrentHeader(node_), *fits));
  }
  if (!IsReadOnly(*request)) {
    // Before it is logged, so that members of all releases record the same.
    if (const std::string_view by = FirstAuthorIn(*request); !by.empty())
      request->set_strata_by(std::string(by));
    InternalRaftRequest* raft = NewRaftRequest(request);
    raft->unsafe_arena_set_allocated_txn(request);
    if (Status status = CheckComparedKeys(node_, credentials, *request,
                                          options_.max_txn_compare_keys);
        !status.ok()) {
      return reply(std::move(status));
    }
    if (HasReads(*request)) {
      return WriteWithReads(node_, pool_, credentials, raft, std::move(reply));
    }
    return Propose<TxnResult>(node_, credentials, raft, EncodeTxnResponse,
                              std::move(reply));
  }
  const Time began = node_->slow_log()->Now();
  reply = [node = node_, began, reply = std::move(reply)](auto answer) {
    node->request_times()->AddReadTxn(answer.ok(),
                                      node->slow_log()->Now() - began);
    reply(std::move(answer));
  };
  auto answer = [node = node_, pool = pool_, credentials,
                 request](const Reply& send) {
    AnswerReadTxn(node, pool.get(), credentials, request, send);
  };
  const bool serializable = IsSerializable(*request);
  Read(request, serializable, credentials.origin, std::move(answer),
       std::move(reply));
}

void KvService::Compact(etcdserverpb::CompactionRequest* request, Reply reply) {
  InternalRaftRequest* raft = NewRaftRequest(request);
  raft->unsafe_arena_set_allocated_compaction(request);
  const bool physical = request->physical();
  const Revision revision(request->revision());
  node_->Propose(raft, [node = node_, physical, revision,
                        reply = std::move(reply)](
                           const StatusOr<node::ApplyResult>& result) {
    if (!result.ok()) return reply(result.status());
    const auto answer = [node, reply](const Status& status) {
      if (!status.ok()) return reply(status);
      reply(EncodeHeaderResponse(CurrentHeader(node)));
    };
    physical ? node->AwaitCompaction(revision, answer) : answer(Status::Ok());
  });
}

}  // namespace strata::rpc
