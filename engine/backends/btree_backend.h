#pragma once

#include <memory>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "engine/backend.h"
#include "strata/storage_options.h"

namespace strata::engine {

// A copy-on-write B+tree in one memory-mapped file in bbolt's format (etcd's
// member/snap/db), readable and writable by etcd and bbolt. Format and commit
// order: engine/btree/format.md.
//
// Write() is one bbolt transaction: durable when it returns, so Sync() has
// nothing left to do. Opening takes the file's lock (Unavailable if another
// process holds it) and makes the file if it is missing, with all tables; an
// empty file is a damaged one. Damage is DataLoss with path and offset, and is
// left as it was. Opening checks the whole structure of a file that etcd wrote
// or that has at most 1 MiB. Any other file opens in less than a millisecond,
// and its damage is found on first access: by a read, a commit, the search for
// free pages or the scrub.
//
// Views and snapshots have plain rows, whether or not the file is compressed.
StatusOr<std::unique_ptr<Backend>> OpenBtreeBackend(
    Env* env, const std::string& path, const BtreeOptions& options,
    Logger* logger, Compression compression = Compression::kNone);

// Durably renames the database `from` over `to`. It first removes the copies of
// the old one's dictionaries, which would give wrong rows in a repair. The next
// open writes the new ones.
Status ReplaceBtreeFile(Env* env, const std::string& from,
                        const std::string& to);

}  // namespace strata::engine
