#pragma once

#include <string>
#include <string_view>

#include "node/proto/election.pb.h"
#include "node/proto/lock.pb.h"
#include "node/proto/rpc.pb.h"

namespace strata::proxy {

// Implements --namespace: adds a prefix to the keys in requests and strips it
// from responses, so that clients cannot reach other keys. A value.
//
// With "ns/", the range ["a", "b") becomes ["ns/a", "ns/b"), and an open-ended
// range stops after the last key that begins with "ns/".
class KeyPrefix {
 public:
  explicit KeyPrefix(std::string prefix) : prefix_(std::move(prefix)) {}

  // Translate an encoded request or response of `method` in place. A malformed
  // request is replaced by one that every member rejects. Methods without keys
  // are unchanged, as are those of Auth, whose keys describe permissions.
  void TranslateRequest(std::string_view method, std::string* bytes) const;
  void TranslateAnswer(std::string_view method, std::string* bytes) const;

  void Add(etcdserverpb::RangeRequest* request) const;
  void Add(etcdserverpb::PutRequest* request) const;
  void Add(etcdserverpb::DeleteRangeRequest* request) const;
  void Add(etcdserverpb::TxnRequest* request) const;
  void Add(etcdserverpb::WatchRequest* request) const;
  void Add(v3lockpb::LockRequest* request) const;
  void Add(v3lockpb::UnlockRequest* request) const;
  void Add(v3electionpb::CampaignRequest* request) const;
  void Add(v3electionpb::ProclaimRequest* request) const;
  void Add(v3electionpb::LeaderRequest* request) const;
  void Add(v3electionpb::ResignRequest* request) const;

  void Remove(etcdserverpb::RangeResponse* answer) const;
  void Remove(etcdserverpb::RangeStreamResponse* answer) const;
  void Remove(etcdserverpb::PutResponse* answer) const;
  void Remove(etcdserverpb::DeleteRangeResponse* answer) const;
  void Remove(etcdserverpb::TxnResponse* answer) const;
  void Remove(etcdserverpb::WatchResponse* answer) const;
  // Keys outside of the prefix are left out.
  void Remove(etcdserverpb::LeaseTimeToLiveResponse* answer) const;
  void Remove(v3lockpb::LockResponse* answer) const;
  void Remove(v3electionpb::CampaignResponse* answer) const;
  void Remove(v3electionpb::LeaderResponse* answer) const;

 private:
  // Leaves an empty key empty, so that the member returns its usual error.
  void AddToKey(std::string* key) const;
  void AddToName(std::string* name) const { name->insert(0, prefix_); }
  void AddToRange(std::string* key, std::string* end) const;
  void AddTo(etcdserverpb::RequestOp* operation) const;
  void AddTo(v3electionpb::LeaderKey* leader) const;
  void RemoveFrom(std::string* key) const { key->erase(0, prefix_.size()); }
  void RemoveFrom(mvccpb::KeyValue* kv) const;
  void RemoveFrom(etcdserverpb::ResponseOp* result) const;

  const std::string prefix_;
};

}  // namespace strata::proxy
