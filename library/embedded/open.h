#pragma once

#include <functional>
#include <memory>
#include <string>

#include "library/db/guard/guard.h"
#include "strata/db.h"

namespace strata::embed {

using MakeDb = std::function<StatusOr<std::unique_ptr<Db>>(
    const std::string& directory, const DbOptions& options)>;

// Db::Open, with the Db that `make` returns behind an api::Guard. `make` is
// called again after a shortage, and must own what it uses.
StatusOr<std::unique_ptr<Db>> OpenGuarded(std::string directory,
                                          DbOptions options, MakeDb make);

// A MakeDb for DbOptions::read_only, given a member's --wal-dir; empty if it
// has none.
StatusOr<std::unique_ptr<Db>> OpenReadOnlyWithLog(const std::string& directory,
                                                  const std::string& wal_dir,
                                                  const DbOptions& options);

// The options of the Db that an api::Guard is opening. With them, a shortage is
// a reason to reopen the store, and not a fatal error.
DbOptions GuardedOptions(DbOptions options, const api::Guard::Opening& opening);

}  // namespace strata::embed
