#pragma once

#include <cstdint>
#include <functional>

#include "plugins/postgres/session.h"
#include "strata/replication.h"
#include "strata/status.h"

// The snapshot methods of strata::Replication. A snapshot is written, and read,
// in one transaction that holds no lock which another instance needs. After an
// error that transaction is still open, so the caller must close the session.
namespace strata::postgres {

using SnapshotWriter = std::function<Status(const Replication::Sink&)>;

// REQUIRES: entry `index` is committed
Status UploadSnapshot(const Statements& sql, Session* session, uint64_t index,
                      const SnapshotWriter& write);
// Leaves those that are being read.
Status DropReplacedSnapshots(const Statements& sql, Session* session);
StatusOr<uint64_t> DownloadSnapshot(const Statements& sql, Session* session,
                                    const Replication::Sink& sink);
// Never deletes an entry that the newest snapshot does not cover.
Status TrimLog(const Statements& sql, Session* session, uint64_t index);

}  // namespace strata::postgres
