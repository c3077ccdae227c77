#ifndef STRATA_SERVER_STATE_WRITTEN_KEYS_H_
#define STRATA_SERVER_STATE_WRITTEN_KEYS_H_

#include <string_view>
#include <vector>

#include "proto/raft_internal.pb.h"

namespace strata::server {

// Appends the keys that a request probably writes, for Store::Prefetch: of a
// range the first, and of a transaction those that it writes if it succeeds.
// They are borrowed from the request.
void AddWrittenKeys(const etcdserverpb::InternalRaftRequest& request,
                    std::vector<std::string_view>* keys);

}  // namespace strata::server

#endif  // STRATA_SERVER_STATE_WRITTEN_KEYS_H_
