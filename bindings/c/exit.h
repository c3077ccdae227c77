#ifndef STRATA_BINDINGS_C_EXIT_H_
#define STRATA_BINDINGS_C_EXIT_H_

#include <functional>
#include <memory>

#include "bindings/c/store.h"
#include "strata/replication.h"

namespace strata::c {

// exit() frees OpenSSL's state, which would crash a thread of the PostgreSQL
// plug-in that is in libpq. This calls `open_store`, which opens a store on
// `log`, and makes exit() stop both before that, even if `open_store` has not
// returned. Fails once the program is exiting. Thread-safe.
StatusOr<StorePtr> OpenUntilExit(
    const std::shared_ptr<Replication>& log,
    const std::function<StatusOr<StorePtr>()>& open_store);

}  // namespace strata::c

#endif  // STRATA_BINDINGS_C_EXIT_H_
