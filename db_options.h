#ifndef STRATA_DB_OPTIONS_H_
#define STRATA_DB_OPTIONS_H_

#include <string>

#include "server/options.h"
#include "strata.h"

namespace strata {

// The options of the node behind an embedded store. InvalidArgument, naming the
// field, for a value with which the store could not work.
StatusOr<NodeOptions> ToNodeOptions(const std::string& directory,
                                    const DbOptions& options);

}  // namespace strata

#endif  // STRATA_DB_OPTIONS_H_
