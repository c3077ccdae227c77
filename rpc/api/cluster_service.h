#pragma once

#include <vector>

#include "node/node.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Lists and changes the members of the cluster. Thread-safe.
class ClusterService {
 public:
  explicit ClusterService(node::Node* node) : node_(node) {}

  std::vector<UnaryMethod> Methods();

  void MemberAdd(etcdserverpb::MemberAddRequest* request, Reply reply);
  void MemberRemove(etcdserverpb::MemberRemoveRequest* request, Reply reply);
  void MemberUpdate(etcdserverpb::MemberUpdateRequest* request, Reply reply);
  void MemberList(const node::Credentials& credentials,
                  etcdserverpb::MemberListRequest* request, Reply reply);
  void MemberPromote(const node::Credentials& credentials,
                     etcdserverpb::MemberPromoteRequest* request, Reply reply);

 private:
  void AnswerMemberList(const Reply& reply) const;

  node::Node* const node_;
};

}  // namespace strata::rpc
