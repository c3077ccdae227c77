#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/result.h"
#include "strata/db.h"
#include "strata/storage_options.h"

namespace strata::bench {

// The public Db, without a quota or a limit on the size of a write.
StatusOr<std::unique_ptr<Db>> OpenTunedDb(BackendKind backend,
                                          const StoreOptions& options);
// The same as a Store.
StatusOr<std::unique_ptr<Store>> OpenStrataDb(BackendKind backend,
                                              const StoreOptions& options);

// Waits until the last Compact has freed its space.
Status AwaitCompaction(Db* db);

// The options that StoreOptions::tuning may set, such as "page-size".
std::vector<std::string> StrataOptionNames(BackendKind backend);
// Returns InvalidArgument for an unknown option or an invalid value.
Status CheckStrataOption(const Setting& option);

}  // namespace strata::bench
