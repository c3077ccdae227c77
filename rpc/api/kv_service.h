#ifndef STRATA_RPC_API_KV_SERVICE_H_
#define STRATA_RPC_API_KV_SERVICE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "base/limits.h"
#include "base/loop.h"
#include "rpc/api/unary.h"
#include "rpc/proto/rpc.pb.h"
#include "server/node/node.h"

namespace strata {

struct KvOptions {
  uint32_t max_txn_ops = limits::kMaxTxnOps;
};

// Thread-safe, like all services; they share only the node. A request lives on
// an arena, from which its handler may allocate too.
//
// Ranges and read-only transactions are served from the store, after a
// ReadIndex if linearizable. Short reads run on the caller's thread, possibly
// long ones on `worker`. All other requests go through the log.
class KvService {
 public:
  KvService(Node* node, Loop* worker, KvOptions options)
      : node_(node), worker_(worker), options_(options) {}

  void Range(const Credentials& credentials,
             etcdserverpb::RangeRequest* request, Reply reply);
  void Put(const Credentials& credentials, etcdserverpb::PutRequest* request,
           Reply reply);
  void DeleteRange(const Credentials& credentials,
                   etcdserverpb::DeleteRangeRequest* request, Reply reply);
  void Txn(const Credentials& credentials, etcdserverpb::TxnRequest* request,
           Reply reply);
  void Compact(etcdserverpb::CompactionRequest* request, Reply reply);

 private:
  void AnswerRange(const Credentials& credentials,
                   const etcdserverpb::RangeRequest& request,
                   const Reply& reply) const;
  StatusOr<std::string> ReadTxnFor(
      const Credentials& credentials,
      const etcdserverpb::TxnRequest& request) const;
  // Calls `answer(reply)` once the store may be read; on the worker if it may
  // be long.
  template <typename Answer>
  void Read(bool serializable, bool may_be_long, Answer answer, Reply reply);

  Node* const node_;
  Loop* const worker_;
  const KvOptions options_;
};

}  // namespace strata

#endif  // STRATA_RPC_API_KV_SERVICE_H_
