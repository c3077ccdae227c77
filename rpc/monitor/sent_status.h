#pragma once

#include "base/status.h"
#include "strata/level.h"

namespace strata::rpc {

// Returns an error as etcd's server sends it. etcd's own clients match on the
// text and give some errors a different code than the wire has.
// node/common/errors.h has the codes that those clients see; all other clients
// see these.
Status AsSent(Status status, Level level);

}  // namespace strata::rpc
