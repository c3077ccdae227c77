#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "library/embedded/read_only_watch.h"
#include "strata/db.h"

namespace etcdserverpb {
class TxnRequest;
}

namespace strata::embed {

// Db::Open with DbOptions::read_only.
StatusOr<std::unique_ptr<Db>> OpenReadOnly(const std::string& directory,
                                           const DbOptions& options);

// Returns a read-only Db on the store that `current` already has open. Refresh,
// Watch, Snapshot and the calls about leases must not be called on that Db.
std::unique_ptr<Db> NewReadOnlyDb(node::ReadOnlyOptions options,
                                  uint64_t max_txn_ops,
                                  std::shared_ptr<CurrentStore> current);

// Runs a transaction that has passed CheckTxn, and has no write in either
// branch. The result owns its bytes. `hide_until` is as in node::TxnReads.
StatusOr<TxnResult> ReadTxn(const engine::Store& store,
                            const etcdserverpb::TxnRequest& request,
                            std::optional<Timestamp> hide_until = std::nullopt);

}  // namespace strata::embed
