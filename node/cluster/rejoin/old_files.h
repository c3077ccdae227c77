#pragma once

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "node/common/options.h"
#include "node/directory/start_plan.h"

// The files that a member had before it rejoined. They move to
// DATA_DIR/member/set-aside/N, and a separate log to WAL_DIR.set-aside/N/wal,
// so no rename leaves its file system or moves the data directory itself.
namespace strata::node::rejoin {

inline constexpr uint64_t kMaxSetsAside = 2;

// Fails if a directory cannot be read, or if the log seems to be missing only
// because --wal-dir is wrong. `last_wal_dir` is empty if it is not known.
StatusOr<Contents> Inspect(Env* env, const NodeOptions& options,
                           const std::string& last_wal_dir);

// The number for the next set; at least 1.
StatusOr<uint64_t> NextSet(Env* env, const NodeOptions& options);
std::string SetPath(const NodeOptions& options, uint64_t set);

// Durably moves the log, the database and the index into `set`, and deletes all
// but the newest kMaxSetsAside sets. After a crash, call it again.
Status SetAside(Env* env, const NodeOptions& options, uint64_t set);

}  // namespace strata::node::rejoin
