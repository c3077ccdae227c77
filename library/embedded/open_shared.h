#pragma once

#include <memory>
#include <string>

#include "strata/db.h"

namespace strata::embed::shared {

// Db::Open with DbOptions::shared. The Db also works in a forked child. It is
// defined in library/shared/open.cc, which builds on the unshared Db.
StatusOr<std::unique_ptr<Db>> OpenShared(std::string directory,
                                         DbOptions options);

}  // namespace strata::embed::shared
