#ifndef STRATA_BASE_POSIX_OWNER_H_
#define STRATA_BASE_POSIX_OWNER_H_

#include <string>

#include "base/env.h"

namespace strata {

// If the process runs as root, gives `path` the owner and group of `model`, so
// that this user can open it. Returns whether the owner changed. Follows no
// symbolic link at the end of `path`. Only a POSIX Env has owners.
bool CopyOwner(const Env* env, const std::string& model,
               const std::string& path);

}  // namespace strata

#endif  // STRATA_BASE_POSIX_OWNER_H_
