#pragma once

#include <vector>

#include "base/status.h"
#include "engine/store/store.h"
#include "node/auth/auth_store.h"
#include "node/limits/tenants/prefix_counter.h"
#include "node/limits/tenants/prefix_ledger.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

using PrefixCharges = std::vector<PrefixLedger::Charge>;

// Checks a request against the limits of prefixes, before it is proposed. Only
// puts count, and a transaction costs each prefix as much as the branch that
// costs it more. Thread-safe.
//
// Kubernetes updates an object before it deletes it. So an update may exceed a
// limit of bytes by a margin, if its transaction requires a certain version of
// the key, and the value hardly grows. That adds mostly history, which the next
// compaction frees.
class PrefixGate {
 public:
  // The conditions of a namespace that is being deleted take about half.
  static constexpr int64_t kMaxUpdateGrowthBytes = 4096;

  // All outlive this object.
  PrefixGate(PrefixLedger* ledger, PrefixCounter* counter,
             const engine::Store* store, const AuthStore* auth)
      : ledger_(ledger), counter_(counter), store_(store), auth_(auth) {}

  // Fails with NoSpace, or returns what it has reserved, which is usually
  // nothing. Release that before the request's response is sent.
  StatusOr<PrefixCharges> Reserve(
      const etcdserverpb::InternalRaftRequest& request) const;
  void Release(const PrefixCharges& charges) const {
    ledger_->Release(charges);
  }

 private:
  using Ops = google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>;
  using Compares = google::protobuf::RepeatedPtrField<etcdserverpb::Compare>;

  bool TakeAmpleRoom(const etcdserverpb::InternalRaftRequest& request) const;
  bool IsPermitted(const etcdserverpb::InternalRaftRequest& request) const;
  // `holding` are the compares that are true if the put or branch is applied.
  PrefixCharges ChargesOf(const etcdserverpb::PutRequest& put,
                          const Compares& holding, size_t author_bytes) const;
  PrefixCharges ChargesOf(const etcdserverpb::TxnRequest& txn,
                          size_t author_bytes) const;
  PrefixCharges ChargesOf(const Ops& branch, const Compares& holding,
                          size_t author_bytes) const;

  PrefixLedger* const ledger_;
  PrefixCounter* const counter_;
  const engine::Store* const store_;
  const AuthStore* const auth_;
};

}  // namespace strata::node
