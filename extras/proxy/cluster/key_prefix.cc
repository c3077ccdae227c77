#include "extras/proxy/cluster/key_prefix.h"

#include <optional>
#include <unordered_map>
#include <utility>

#include "base/strings.h"
#include "extras/proxy/cluster/own_keys.h"
#include "rpc/api/message_table.h"
#include "rpc/api/method_table.h"

namespace strata::proxy {
namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::ResponseOp;
using google::protobuf::Descriptor;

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

using Translators = std::unordered_map<const Descriptor*, Translate>;

template <typename Request>
Translators::value_type AddsTo() {
  return {Request::descriptor(), TranslateAs<Request>};
}

template <typename Answer>
Translators::value_type RemovesFrom() {
  return {Answer::descriptor(), TranslateBackAs<Answer>};
}

// Returns the function that adds or removes the key prefix in one of etcd's
// messages, or null if the message has no keys. tests/library/proto/ checks
// that these functions change exactly the keys that rpc/api/message_table.h
// lists.
Translate TranslatorOf(const Descriptor* message) {
  static const auto* const kTranslators =
      new Translators{AddsTo<etcdserverpb::RangeRequest>(),
                      AddsTo<etcdserverpb::PutRequest>(),
                      AddsTo<etcdserverpb::DeleteRangeRequest>(),
                      AddsTo<etcdserverpb::TxnRequest>(),
                      AddsTo<etcdserverpb::WatchRequest>(),
                      AddsTo<v3lockpb::LockRequest>(),
                      AddsTo<v3lockpb::UnlockRequest>(),
                      AddsTo<v3electionpb::CampaignRequest>(),
                      AddsTo<v3electionpb::ProclaimRequest>(),
                      AddsTo<v3electionpb::LeaderRequest>(),
                      AddsTo<v3electionpb::ResignRequest>(),
                      RemovesFrom<etcdserverpb::RangeResponse>(),
                      RemovesFrom<etcdserverpb::RangeStreamResponse>(),
                      RemovesFrom<etcdserverpb::PutResponse>(),
                      RemovesFrom<etcdserverpb::DeleteRangeResponse>(),
                      RemovesFrom<etcdserverpb::TxnResponse>(),
                      RemovesFrom<etcdserverpb::WatchResponse>(),
                      RemovesFrom<etcdserverpb::LeaseTimeToLiveResponse>(),
                      RemovesFrom<v3lockpb::LockResponse>(),
                      RemovesFrom<v3electionpb::CampaignResponse>(),
                      RemovesFrom<v3electionpb::LeaderResponse>()};
  const auto found = kTranslators->find(message);
  return found == kTranslators->end() ? nullptr : found->second;
}

// How the key prefix is added to a request, or removed from a response: by a
// function if it is etcd's, and by its schema if it is Strata's.
struct Translation {
  Translate translate = nullptr;
  std::optional<wire::Schema> schema = std::nullopt;
};

struct MethodTranslation {
  Translation request = {};
  Translation answer = {};
};

MethodTranslation TranslationOf(const rpc::MethodInfo& method) {
  if (const auto* const etcd = rpc::FindEtcdMethod(method)) {
    return {{.translate = TranslatorOf(etcd->input_type())},
            {.translate = TranslatorOf(etcd->output_type())}};
  }
  return {{.schema = rpc::FindSchema(method.messages.request)},
          {.schema = rpc::FindSchema(method.messages.response)}};
}

MethodTranslation FindTranslation(std::string_view path) {
  static const auto* const kByPath = [] {
    auto* const all =
        new std::unordered_map<std::string_view, MethodTranslation>;
    for (const rpc::MethodInfo& method : rpc::AllMethods()) {
      all->emplace(method.path, TranslationOf(method));
    }
    return all;
  }();
  const auto found = kByPath->find(path);
  return found == kByPath->end() ? MethodTranslation() : found->second;
}

}  // namespace

void KeyPrefix::TranslateRequest(std::string_view method,
                                 std::string* bytes) const {
  const auto [translate, schema] = FindTranslation(method).request;
  if (translate != nullptr) translate(*this, bytes);
  if (schema && !AddPrefixToFields(prefix_, *schema, bytes))
    *bytes = kNoMessage;
}

void KeyPrefix::TranslateAnswer(std::string_view method,
                                std::string* bytes) const {
  const auto [translate, schema] = FindTranslation(method).answer;
  if (translate != nullptr) translate(*this, bytes);
  if (schema && !RemovePrefixFromFields(prefix_, *schema, bytes))
    *bytes = kNoMessage;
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
