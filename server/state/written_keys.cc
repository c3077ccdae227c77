#include "server/state/written_keys.h"

namespace strata::server {

void AddWrittenKeys(const etcdserverpb::InternalRaftRequest& request,
                    std::vector<std::string_view>* keys) {
  if (request.has_put()) keys->push_back(request.put().key());
  if (request.has_delete_range()) keys->push_back(request.delete_range().key());
  for (const etcdserverpb::RequestOp& op : request.txn().success()) {
    if (op.has_request_put()) keys->push_back(op.request_put().key());
    if (op.has_request_delete_range())
      keys->push_back(op.request_delete_range().key());
  }
}

}  // namespace strata::server
