#ifndef STRATA_RPC_API_CLUSTER_SERVICE_H_
#define STRATA_RPC_API_CLUSTER_SERVICE_H_

#include <vector>

#include "rpc/api/unary.h"
#include "rpc/proto/rpc.pb.h"
#include "server/node/node.h"

namespace strata {

// Lists and changes the members of the cluster. Thread-safe.
class ClusterService {
 public:
  explicit ClusterService(Node* node) : node_(node) {}

  std::vector<UnaryMethod> Methods();

  void MemberAdd(etcdserverpb::MemberAddRequest* request, Reply reply);
  void MemberRemove(etcdserverpb::MemberRemoveRequest* request, Reply reply);
  void MemberUpdate(etcdserverpb::MemberUpdateRequest* request, Reply reply);
  void MemberList(const Credentials& credentials,
                  etcdserverpb::MemberListRequest* request, Reply reply);
  void MemberPromote(const Credentials& credentials,
                     etcdserverpb::MemberPromoteRequest* request, Reply reply);

 private:
  void AnswerMemberList(const Reply& reply) const;

  Node* const node_;
};

}  // namespace strata

#endif  // STRATA_RPC_API_CLUSTER_SERVICE_H_
