#include "cmd/proxy/cluster/key_prefix.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/strings.h"
#include "cmd/proxy/cluster/history_methods.h"

namespace strata::proxy {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::ResponseOp;

// Field 0 is invalid, so every parser rejects this.
constexpr std::string_view kNoMessage("\0", 1);
// The range end that means "to the last key".
constexpr std::string_view kNoEnd("\0", 1);

using Translate = void (*)(const KeyPrefix& prefix, std::string* bytes);

template <typename Request>
void TranslateAs(const KeyPrefix& prefix, std::string* bytes) {
  Request request;
  if (!request.ParseFromString(*bytes)) {
    *bytes = kNoMessage;
    return;
  }
  // An unknown field from a later release could contain a key.
  request.DiscardUnknownFields();
  prefix.Add(&request);
  *bytes = request.SerializeAsString();
}

template <typename Answer>
void TranslateBackAs(const KeyPrefix& prefix, std::string* bytes) {
  Answer answer;
  if (!answer.ParseFromString(*bytes)) {
    *bytes = kNoMessage;
    return;
  }
  prefix.Remove(&answer);
  *bytes = answer.SerializeAsString();
}

struct Method {
  std::string_view path;
  Translate request;
  Translate answer;  // null: it has no keys
};

constexpr Method kMethods[] = {
    {"/etcdserverpb.KV/Range", TranslateAs<etcdserverpb::RangeRequest>,
     TranslateBackAs<etcdserverpb::RangeResponse>},
    {"/etcdserverpb.KV/RangeStream", TranslateAs<etcdserverpb::RangeRequest>,
     TranslateBackAs<etcdserverpb::RangeStreamResponse>},
    {"/etcdserverpb.KV/Put", TranslateAs<etcdserverpb::PutRequest>,
     TranslateBackAs<etcdserverpb::PutResponse>},
    {"/etcdserverpb.KV/DeleteRange",
     TranslateAs<etcdserverpb::DeleteRangeRequest>,
     TranslateBackAs<etcdserverpb::DeleteRangeResponse>},
    {"/etcdserverpb.KV/Txn", TranslateAs<etcdserverpb::TxnRequest>,
     TranslateBackAs<etcdserverpb::TxnResponse>},
    {"/etcdserverpb.Watch/Watch", TranslateAs<etcdserverpb::WatchRequest>,
     TranslateBackAs<etcdserverpb::WatchResponse>},
    {"/etcdserverpb.Lease/LeaseTimeToLive", nullptr,
     TranslateBackAs<etcdserverpb::LeaseTimeToLiveResponse>},
    {"/v3lockpb.Lock/Lock", TranslateAs<v3lockpb::LockRequest>,
     TranslateBackAs<v3lockpb::LockResponse>},
    {"/v3lockpb.Lock/Unlock", TranslateAs<v3lockpb::UnlockRequest>, nullptr},
    {"/v3electionpb.Election/Campaign",
     TranslateAs<v3electionpb::CampaignRequest>,
     TranslateBackAs<v3electionpb::CampaignResponse>},
    {"/v3electionpb.Election/Proclaim",
     TranslateAs<v3electionpb::ProclaimRequest>, nullptr},
    {"/v3electionpb.Election/Leader", TranslateAs<v3electionpb::LeaderRequest>,
     TranslateBackAs<v3electionpb::LeaderResponse>},
    {"/v3electionpb.Election/Observe", TranslateAs<v3electionpb::LeaderRequest>,
     TranslateBackAs<v3electionpb::LeaderResponse>},
    {"/v3electionpb.Election/Resign", TranslateAs<v3electionpb::ResignRequest>,
     nullptr},
};

const Method* Find(std::string_view path) {
  const auto* const found =
      std::ranges::find(kMethods, WithoutTtl(path), &Method::path);
  return found == std::end(kMethods) ? nullptr : found;
}

}  // namespace

void KeyPrefix::TranslateRequest(std::string_view method,
                                 std::string* bytes) const {
  const Method* const found = Find(method);
  if (found != nullptr && found->request != nullptr) {
    found->request(*this, bytes);
  }
  const HistoryMethod* const own = FindHistoryMethod(method);
  if (own != nullptr && !own->AddPrefix(prefix_, bytes)) *bytes = kNoMessage;
}

void KeyPrefix::TranslateAnswer(std::string_view method,
                                std::string* bytes) const {
  const Method* const found = Find(method);
  if (found != nullptr && found->answer != nullptr) found->answer(*this, bytes);
  const HistoryMethod* const own = FindHistoryMethod(method);
  if (own != nullptr && !own->RemovePrefix(prefix_, bytes)) *bytes = kNoMessage;
}

void KeyPrefix::AddToKey(std::string* key) const {
  if (!key->empty()) key->insert(0, prefix_);
}

void KeyPrefix::AddToRange(std::string* key, std::string* end) const {
  AddToKey(key);
  if (*end == kNoEnd) {
    *end = PrefixEnd(prefix_);
  } else if (!end->empty()) {
    end->insert(0, prefix_);
  }
}

void KeyPrefix::Add(etcdserverpb::RangeRequest* request) const {
  AddToRange(request->mutable_key(), request->mutable_range_end());
}
void KeyPrefix::Add(etcdserverpb::PutRequest* request) const {
  AddToKey(request->mutable_key());
}
void KeyPrefix::Add(etcdserverpb::DeleteRangeRequest* request) const {
  AddToRange(request->mutable_key(), request->mutable_range_end());
}

void KeyPrefix::Add(etcdserverpb::TxnRequest* request) const {
  for (auto& compare : *request->mutable_compare()) {
    AddToRange(compare.mutable_key(), compare.mutable_range_end());
  }
  for (RequestOp& each : *request->mutable_success()) AddTo(&each);
  for (RequestOp& each : *request->mutable_failure()) AddTo(&each);
}

void KeyPrefix::AddTo(RequestOp* operation) const {
  switch (operation->request_case()) {
    case RequestOp::kRequestRange:
      return Add(operation->mutable_request_range());
    case RequestOp::kRequestPut:
      return Add(operation->mutable_request_put());
    case RequestOp::kRequestDeleteRange:
      return Add(operation->mutable_request_delete_range());
    case RequestOp::kRequestTxn:
      return Add(operation->mutable_request_txn());
    case RequestOp::REQUEST_NOT_SET:
      return;
  }
}

void KeyPrefix::Add(etcdserverpb::WatchRequest* request) const {
  if (!request->has_create_request()) return;
  auto* const create = request->mutable_create_request();
  // An empty key means the smallest key.
  if (create->key().empty()) create->set_key(std::string(1, '\0'));
  AddToRange(create->mutable_key(), create->mutable_range_end());
}

void KeyPrefix::Add(v3lockpb::LockRequest* request) const {
  AddToName(request->mutable_name());
}
void KeyPrefix::Add(v3lockpb::UnlockRequest* request) const {
  AddToName(request->mutable_key());
}
void KeyPrefix::Add(v3electionpb::CampaignRequest* request) const {
  AddToName(request->mutable_name());
}
void KeyPrefix::Add(v3electionpb::ProclaimRequest* request) const {
  if (request->has_leader()) AddTo(request->mutable_leader());
}
void KeyPrefix::Add(v3electionpb::LeaderRequest* request) const {
  AddToName(request->mutable_name());
}
void KeyPrefix::Add(v3electionpb::ResignRequest* request) const {
  if (request->has_leader()) AddTo(request->mutable_leader());
}
void KeyPrefix::AddTo(v3electionpb::LeaderKey* leader) const {
  AddToName(leader->mutable_name());
  AddToName(leader->mutable_key());
}

void KeyPrefix::RemoveFrom(mvccpb::KeyValue* kv) const {
  RemoveFrom(kv->mutable_key());
}

void KeyPrefix::Remove(etcdserverpb::RangeResponse* answer) const {
  for (mvccpb::KeyValue& kv : *answer->mutable_kvs()) RemoveFrom(&kv);
}
void KeyPrefix::Remove(etcdserverpb::RangeStreamResponse* answer) const {
  if (answer->has_range_response()) Remove(answer->mutable_range_response());
}
void KeyPrefix::Remove(etcdserverpb::PutResponse* answer) const {
  if (answer->has_prev_kv()) RemoveFrom(answer->mutable_prev_kv());
}
void KeyPrefix::Remove(etcdserverpb::DeleteRangeResponse* answer) const {
  for (mvccpb::KeyValue& kv : *answer->mutable_prev_kvs()) RemoveFrom(&kv);
}

void KeyPrefix::Remove(etcdserverpb::TxnResponse* answer) const {
  for (ResponseOp& each : *answer->mutable_responses()) RemoveFrom(&each);
}

void KeyPrefix::RemoveFrom(ResponseOp* result) const {
  switch (result->response_case()) {
    case ResponseOp::kResponseRange:
      return Remove(result->mutable_response_range());
    case ResponseOp::kResponsePut:
      return Remove(result->mutable_response_put());
    case ResponseOp::kResponseDeleteRange:
      return Remove(result->mutable_response_delete_range());
    case ResponseOp::kResponseTxn:
      return Remove(result->mutable_response_txn());
    case ResponseOp::RESPONSE_NOT_SET:
      return;
  }
}

void KeyPrefix::Remove(etcdserverpb::WatchResponse* answer) const {
  for (mvccpb::Event& event : *answer->mutable_events()) {
    RemoveFrom(event.mutable_kv());
    if (event.has_prev_kv()) RemoveFrom(event.mutable_prev_kv());
  }
}

void KeyPrefix::Remove(etcdserverpb::LeaseTimeToLiveResponse* answer) const {
  google::protobuf::RepeatedPtrField<std::string> keys;
  for (std::string& key : *answer->mutable_keys()) {
    if (!key.starts_with(prefix_)) continue;
    RemoveFrom(&key);
    *keys.Add() = std::move(key);
  }
  answer->mutable_keys()->Swap(&keys);
}

void KeyPrefix::Remove(v3lockpb::LockResponse* answer) const {
  RemoveFrom(answer->mutable_key());
}
void KeyPrefix::Remove(v3electionpb::CampaignResponse* answer) const {
  if (!answer->has_leader()) return;
  RemoveFrom(answer->mutable_leader()->mutable_name());
  RemoveFrom(answer->mutable_leader()->mutable_key());
}
void KeyPrefix::Remove(v3electionpb::LeaderResponse* answer) const {
  if (answer->has_kv()) RemoveFrom(answer->mutable_kv());
}

}  // namespace strata::proxy
