#ifndef STRATA_DB_EMBED_READ_ONLY_DB_H_
#define STRATA_DB_EMBED_READ_ONLY_DB_H_

#include <memory>
#include <string>

#include "base/status.h"
#include "db/embed/read_only_watch.h"
#include "strata/db.h"

namespace strata::embed {

class ViewPins;  // db/embed/views.h

// Db::Open with DbOptions::read_only.
StatusOr<std::unique_ptr<Db>> OpenReadOnly(const std::string& directory,
                                           const DbOptions& options);

// The reads of such a Db, on a store that `current` keeps up to date. Refresh,
// Watch, Snapshot and the calls about leases must not be called. `*pins` lives
// as long as the result.
std::unique_ptr<Db> NewReadOnlyDb(server::ReadOnlyOptions options,
                                  uint64_t max_txn_ops,
                                  std::shared_ptr<CurrentStore> current,
                                  ViewPins** pins = nullptr);

}  // namespace strata::embed

#endif  // STRATA_DB_EMBED_READ_ONLY_DB_H_
