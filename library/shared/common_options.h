#pragma once

#include <string>

#include "base/status.h"
#include "strata/options.h"

// The options of a shared store, as opposed to those of one process. Any
// process may become the writer, so all take them from the first.
namespace strata::embed::shared {

StatusOr<std::string> EncodeCommonOptions(const DbOptions& options);

// Sets the options that `*own` does not give to the `encoded` ones. If it gives
// one that must be equal and is not, returns FailedPrecondition, with a message
// that continues "the store is open with".
//
// A quota of 0 and etcd's max_request_bytes were once the defaults, and still
// join a store that has today's. The caller applies them to its own writes.
Status AdoptCommonOptions(std::string encoded, DbOptions* own);

}  // namespace strata::embed::shared
