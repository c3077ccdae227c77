#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"

namespace strata::bench {

// The options of LevelDB, RocksDB, LMDB and SQLite; each reads its own. A size
// or count of 0 is the library's default.
struct PeerOptions {
  // Close also finishes the writes: RocksDB flushes, and SQLite syncs.
  bool tuned = false;
  uint64_t cache_bytes = 0;
  // LevelDB and RocksDB.
  std::string compression = "snappy";
  uint64_t bloom_bits = 0;
  uint64_t write_buffer_bytes = 0;
  uint64_t block_bytes = 0;
  uint64_t file_bytes = 0;
  // RocksDB.
  std::string compaction = "level";
  uint64_t background_jobs = 0;
  // LMDB.
  bool write_map = false;
  bool read_ahead = true;
  // SQLite.
  uint64_t mmap_bytes = 0;
  uint64_t page_bytes = 0;
  uint64_t checkpoint_bytes = 0;
  std::string without_rowid = "never";  // or "small", or "always"
};

// REQUIRES, for these: `engine` is "leveldb", "rocksdb", "lmdb" or "sqlite"

// Its own options, such as "lmdb.write-map", and those that it shares.
std::vector<std::string> PeerOptionNames(const std::string& engine);
// Returns InvalidArgument for an invalid value. Ignores other engines' options.
Status CheckPeerOption(const std::string& engine, const Setting& option);
// Its tuning, with those of options.tuning that it has.
// REQUIRES: they passed CheckPeerOption
PeerOptions PeerOptionsOf(const std::string& engine,
                          const StoreOptions& options);

// For the end of an engine's description.
std::string DescribeAssertions(bool enabled);
// The same for the loaded shared library whose name starts with `library`. It
// has assertions if its file contains `evidence`.
std::string DescribeAssertions(const std::string& library,
                               const std::string& evidence);

}  // namespace strata::bench
