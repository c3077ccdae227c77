#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/shell/counters.h"
#include "raft/shell/transport.h"

namespace strata::raft {

// Where etcd keeps the database that came with a snapshot until the `.snap`
// file of the same index exists too: member/snap/%016x.snap.db.
std::string IncomingDatabasePath(const std::string& snap_directory,
                                 LogIndex index);

// How the shell's user wants received databases stored.
struct IncomingOptions {
  // The file that a database is written to.
  struct Target {
    std::function<Status(uint64_t offset, std::string_view bytes)> write;
    std::string path;          // its final name
    std::string scratch_path;  // for a temporary file
  };

  // Creates a filter that checks or converts one incoming database, and writes
  // the result to the Target. The filter's Finish need not sync. If this is
  // null, the bytes are stored unchanged. Any thread.
  std::function<std::unique_ptr<IncomingSnapshot>(Target)> filter = nullptr;
  // Called if a database does not fit on the disk; may be null. Any thread.
  std::function<void()> disk_full = nullptr;
  // See Receiver::CompressedFormat.
  uint32_t compressed_format = 0;
};

// Receives the database of the snapshot at `index` into `snap_directory`.
// `finished` is called by Finish() once the file has its name, durably. An
// unfinished file has a temporary name, and is removed. The current and the
// previous leader may both be sending, so `number` must be unique per call.
// Finish() records the time taken, measured by `clock`.
StatusOr<std::unique_ptr<IncomingSnapshot>> ReceiveDatabase(
    Env* env, const Loop* clock, ShellCounters* counters,
    const std::string& snap_directory, LogIndex index, uint64_t number,
    std::function<void()> finished, const IncomingOptions& options = {});

// Removes unfinished files, and all received databases except the one at index
// `keep`.
Status RemoveIncoming(Env* env, const std::string& snap_directory,
                      LogIndex keep);

// Removes only the unfinished files.
Status RemoveUnfinished(Env* env, const std::string& snap_directory);

// Removes received databases up to index `applied`, which will never be
// installed. Files still being received stay.
Status RemoveStaleSnapshots(Env* env, const std::string& snap_directory,
                            LogIndex applied);

}  // namespace strata::raft
