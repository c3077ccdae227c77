#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"
#include "node/proto/raft_internal.pb.h"
#include "strata/options.h"

namespace strata::embed {

// If `error` is etcd's error for an exceeded limit, adds a hint that names the
// limit and the option that sets it. Returns any other error unchanged.
Status NameLimit(const Status& error,
                 const etcdserverpb::InternalRaftRequest& request,
                 const DbOptions& options);

// The same errors for a batch of plain operations, which `count` stands for.
Status CheckPlainLimits(uint64_t count, std::string_view ops,
                        const DbOptions& options);

}  // namespace strata::embed
