#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/posix/posix_env.h"
#include "strata/options.h"

// The steps before the directory of a Db or Member is opened.
namespace strata::embed {

FileModes ModesOf(const DbOptions& options);

// Checks the options, makes `*directory` absolute, and refuses the directory of
// another storage engine. If the options have the default Env, replaces it with
// one that stays with the directory, and returns that; otherwise null. Creates
// nothing.
StatusOr<std::shared_ptr<DirectoryEnv>> PinStore(std::string* directory,
                                                 DbOptions* options);

// Calls `try_open` until the directory is not in use, for up to lock_timeout.
Status OpenWhenFree(const std::string& directory, const DbOptions& options,
                    const std::function<Status()>& try_open);

// Calls `try_open`. A store's locks are on its files, so while there are none,
// this excludes other creators with a lock file.
Status ExcludeOtherCreators(Env* env, const std::string& directory,
                            const std::function<Status()>& try_open);

}  // namespace strata::embed
