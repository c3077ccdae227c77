#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "node/limits/load/read_pool.h"
#include "node/node.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

struct KvOptions {
  uint32_t max_txn_ops = limits::kMaxTxnOps;
  // Keys that the compares of a writing transaction may cover; 0: no limit.
  uint64_t max_txn_compare_keys = 0;
};

// Thread-safe, like all services; they share only the node. A request lives on
// an arena, from which its handler may allocate too.
//
// Ranges and read-only transactions are served from the store, after a
// ReadIndex if linearizable. Short reads run on the caller's thread, long ones
// on `pool`. All other requests go through the log. A response is charged to
// Credentials::budget before it is built, and before its write is proposed.
class KvService {
 public:
  KvService(node::Node* node, std::shared_ptr<node::ReadPool> pool,
            KvOptions options)
      : node_(node), pool_(std::move(pool)), options_(options) {}

  void Range(const node::Credentials& credentials,
             etcdserverpb::RangeRequest* request, Reply reply);
  void Put(const node::Credentials& credentials,
           etcdserverpb::PutRequest* request, Reply reply);
  void DeleteRange(const node::Credentials& credentials,
                   etcdserverpb::DeleteRangeRequest* request, Reply reply);
  void Txn(const node::Credentials& credentials,
           etcdserverpb::TxnRequest* request, Reply reply);
  void Compact(etcdserverpb::CompactionRequest* request, Reply reply);
  // See rpc/api/deadline_call.h.
  void GetWithDeadline(const node::Credentials& credentials,
                       etcdserverpb::RangeRequest* request, Reply reply);
  // See rpc/api/keep_call.h.
  void KeptRange(const node::Credentials& credentials,
                 etcdserverpb::RangeRequest* request, Reply reply);
  // The method of rpc/api/diff_call.h.
  UnaryMethod Diff();
  // A method of rpc/api/history_call.h.
  UnaryMethod History(const char* method);

 private:
  // Calls `read(reply)` once the store may be read, and none of `*keys` is
  // overdue; see AfterExpiry.
  template <typename Keys, typename Answer>
  void Read(const Keys* keys, bool serializable, node::CallOrigin* origin,
            Answer read, Reply reply);

  node::Node* const node_;
  const std::shared_ptr<node::ReadPool> pool_;
  const KvOptions options_;
};

}  // namespace strata::rpc
