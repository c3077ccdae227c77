#include "rpc/api/header.h"

namespace strata::rpc {

ResponseHeader CurrentHeader(node::Node* node) {
  return {.cluster_id = node->cluster_id(),
          .member_id = node->member_id(),
          .revision = node->store()->revision(),
          .term = node->replication().term};
}

void FillHeader(const ResponseHeader& header,
                etcdserverpb::ResponseHeader* out) {
  out->set_cluster_id(header.cluster_id.value());
  out->set_member_id(header.member_id.value());
  out->set_revision(header.revision.value());
  out->set_raft_term(header.term.value());
}

}  // namespace strata::rpc
