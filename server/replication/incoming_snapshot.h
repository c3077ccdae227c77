#ifndef STRATA_SERVER_REPLICATION_INCOMING_SNAPSHOT_H_
#define STRATA_SERVER_REPLICATION_INCOMING_SNAPSHOT_H_

#include <functional>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "server/replication/transport.h"
#include "server/stats/node_stats.h"
#include "strata/storage_options.h"

namespace strata::server {

// Where etcd keeps the database that came with a snapshot until the `.snap`
// file of the same index exists too: member/snap/%016x.snap.db.
std::string IncomingDatabasePath(const std::string& snap_directory,
                                 LogIndex index);

// Receives the database of the snapshot at `index` into `snap_directory`.
// `finished` is called by Finish() once the file has its name, durably. An
// unfinished file has a temporary name, and is removed. The current and the
// previous leader may both be sending, so `number` must be unique per call.
// Finish() records the time taken, measured by `clock`. `disk_full`, which may
// be null, is called if the database does not fit. With `compression`, the
// database is compressed as it arrives (engine::btree::ImageWriter).
StatusOr<std::unique_ptr<IncomingSnapshot>> ReceiveDatabase(
    Env* env, const Loop* clock, NodeCounters* counters,
    const std::string& snap_directory, LogIndex index, uint64_t number,
    std::function<void()> finished, std::function<void()> disk_full = nullptr,
    Compression compression = Compression::kNone);

// Removes unfinished files, and all received databases except the one at index
// `keep`.
Status RemoveIncoming(Env* env, const std::string& snap_directory,
                      LogIndex keep);

// Removes received databases up to index `applied`, which will never be
// installed. Files still being received stay.
Status RemoveStaleSnapshots(Env* env, const std::string& snap_directory,
                            LogIndex applied);

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_INCOMING_SNAPSHOT_H_
