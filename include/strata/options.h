#ifndef STRATA_INCLUDE_STRATA_OPTIONS_H_
#define STRATA_INCLUDE_STRATA_OPTIONS_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "strata/env.h"
#include "strata/level.h"
#include "strata/logger.h"
#include "strata/status.h"
#include "strata/storage_options.h"
#include "strata/types.h"

namespace strata {

struct DbOptions {
  // For the member this directory becomes when it is served; a directory that
  // is there keeps what it has.
  std::string name = "default";
  std::string initial_advertise_peer_url = "http://localhost:2380";
  std::string advertise_client_url = "http://localhost:2379";

  // Unset: the level of the directory, and 3.5 for a new one.
  std::optional<Level> level = std::nullopt;
  // What keeps the tables: btree is etcd's file; leveldb is for Strata alone.
  // A directory keeps its kind: ConvertBackend()
  // (engine/backends/backend_dir.h) changes it. Only the options of the chosen
  // one matter.
  BackendKind backend = BackendKind::kBtree;
  BtreeOptions btree = {};
  LeveldbOptions leveldb = {};
  // The file's checksums are checked in the background, at this pace.
  ScrubOptions scrub = {.bytes_per_second = kScrubBytesPerSecond};
  // Changes are written to the backend, in the background, after either.
  Duration batch_interval = std::chrono::milliseconds(100);
  uint64_t batch_changes = 10000;
  // Writes block while this many bytes are not yet flushed to the backend
  // (backpressure). Must be positive.
  uint64_t max_tail_bytes = 256 << 20;
  ShrinkOptions shrink = {};
  // What a change has survived when it returns: a power loss (kEachWrite), one
  // but for the last so many milliseconds (kInterval), or only the end of the
  // process (kNone). server/durability.h has the promises.
  Durability durability = {};

  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
  // Called once if the disk fails in a way that leaves unknown what is durable:
  // every later change gets the same error. Null: the process is aborted.
  // It may run on any thread, and must not destroy the Db.
  std::function<void(const Status&)> on_fatal = nullptr;

  // A write that would take the live data past this is refused with
  // ResourceExhausted. Writes work again once enough data is deleted and
  // compacted. 0: 2 GiB, as etcd's; negative: no limit.
  int64_t quota_bytes = 0;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_OPTIONS_H_
