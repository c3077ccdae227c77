#pragma once

#include <span>
#include <string_view>

#include "base/status.h"
#include "library/client/diff.h"
#include "strata/sources.h"

namespace strata::client {

// ViewSource::ReadDeadlines over the network, for many keys in each call. etcd,
// Strata 1.0 and the gRPC proxy show no deadlines.
StatusOr<ViewSource::Deadlines> ReadDeadlines(
    const ReadCall& call, std::span<const std::string_view> keys,
    Revision revision, bool serializable);

}  // namespace strata::client
