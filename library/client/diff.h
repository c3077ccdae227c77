#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "strata/diff.h"
#include "strata/read_view.h"

// Db::Diff over the network. Each page is one call, which any member can serve.
namespace strata::client {

// Makes a call and waits for its response, usually by Channel::CallAndWait.
// The iterator keeps this function.
using ReadCall = std::function<StatusOr<std::string>(std::string_view method,
                                                     std::string request)>;

// Where a member lacks the method (etcd, Strata 1.0), reads the rest of the
// range at both revisions.
DiffIterator Diff(ReadCall call, const DiffOptions& options, bool serializable);

// Does not check or hold `revision`.
ReadView RemoteView(ReadCall call, bool serializable, Revision revision);

}  // namespace strata::client
