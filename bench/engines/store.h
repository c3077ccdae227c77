#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "bench/driver/target.h"
#include "bench/measure/result.h"

namespace strata::bench {

inline constexpr uint64_t kTunedCacheBytes = uint64_t{2} << 30;

struct StoreOptions {
  std::string directory = {};  // it exists; empty, or the store's own
  // If true, a write is on the disk when it returns. Otherwise it is in the
  // page cache.
  bool sync = false;
  // OpenStore applies those that are among the engine's OptionNames().
  std::vector<Setting> tuning = {};
  // Tunes each peer as its documentation advises, with a cache of this size,
  // unless `tuning` says otherwise.
  std::optional<uint64_t> tuned_cache_bytes = {};
  // The size of a key and its value, by which a tuned SQLite chooses its table.
  uint64_t row_bytes = 0;
  // Strata compresses values.
  bool zstd = false;
  // Strata lets other processes open the store too, as SQLite and LMDB do.
  bool shared = false;
  // Strata opens an existing store only for reading.
  bool read_only = false;
  // Tuned peers avoid read-ahead.
  bool exceeds_memory = false;
  // For a target: the directory has a data set, and Close leaves it.
  bool loaded = false;
  bool keep = false;
};

// A summary of values that costs about a nanosecond for each. Their order does
// not matter.
struct ValueDigest {
  uint64_t bytes = 0;
  uint64_t last_bytes = 0;  // the sum of each value's last byte

  void Add(std::string_view value) {
    bytes += value.size();
    if (!value.empty()) last_bytes += static_cast<uint8_t>(value.back());
  }
};

// Used by one thread. It must be destroyed before its store.
class StoreReader {
 public:
  using Visit =
      std::function<void(std::string_view key, std::string_view value)>;

  virtual ~StoreReader() = default;

  // Returns nullopt for a missing key. The value is valid until the next call.
  virtual StatusOr<std::optional<std::string_view>> Get(
      std::string_view key) = 0;
  // Visits those of the keys that exist, in any order, through the store's
  // quickest way to read them all. By default that is one Get after another.
  virtual Status GetMany(std::span<const std::string_view> keys,
                         const Visit& visit);
  // Whether Get returns the reader's own copy, and not the store's memory.
  virtual bool GetCopies() const { return false; }
  // Visits up to `limit` keys from `from` on, in ascending order, or with
  // `reverse` in descending order. REQUIRES: `from` is not empty if `reverse`
  virtual Status Scan(std::string_view from, bool reverse, uint64_t limit,
                      const Visit& visit) = 0;
  // Like Scan, but without the cost of a call for each key.
  virtual Status Digest(std::string_view from, bool reverse, uint64_t limit,
                        ValueDigest* digest) = 0;
};

// Implements both scans with Reader::Walk, which is Scan for any callable.
template <typename Reader>
class WalkingReader : public StoreReader {
 public:
  Status Scan(std::string_view from, bool reverse, uint64_t limit,
              const Visit& visit) final {
    return static_cast<Reader*>(this)->Walk(from, reverse, limit, visit);
  }
  Status Digest(std::string_view from, bool reverse, uint64_t limit,
                ValueDigest* digest) final {
    return static_cast<Reader*>(this)->Walk(
        from, reverse, limit,
        [digest](std::string_view, std::string_view value) {
          digest->Add(value);
        });
  }
};

// An amount to add to the decimal number that a key has.
struct Addend {
  std::string_view key;
  int64_t amount = 0;
};

// Returns the put at a position in key order. Its key is valid until the next
// call, and its value until the load ends.
using SortedPuts = std::function<Change(uint64_t position)>;

// An embedded key-value store, used through its public API. Thread-safe. The
// destructor closes it.
class Store {
 public:
  virtual ~Store() = default;

  // One atomic write.
  virtual Status Write(std::span<const Change> changes) = 0;
  // Fills the empty store in its fastest way; by default with large batches.
  virtual Status LoadSorted(uint64_t count, const SortedPuts& put_at);
  // One transaction that reads and writes each key. REQUIRES: the keys exist
  virtual Status Add(std::span<const Addend> /*addends*/) {
    return UnimplementedError("the store has no transactions");
  }
  // Each of its reads sees the latest write.
  virtual StatusOr<std::unique_ptr<StoreReader>> NewReader() = 0;

  // The defaults of these two are for a store that keeps no history.

  // Its reads name the revision that is current now. Null without history.
  virtual std::unique_ptr<StoreReader> NewHistoryReader() { return nullptr; }
  // Compacts to the current revision; with `wait`, until the space is free.
  virtual Status DiscardHistory(bool /*wait*/) { return Status::Ok(); }
};

// Each creates the store if it is missing.
StatusOr<std::unique_ptr<Store>> OpenLevelDb(const StoreOptions& options);
StatusOr<std::unique_ptr<Store>> OpenRocksDb(const StoreOptions& options);
StatusOr<std::unique_ptr<Store>> OpenRocksDbWithHistory(
    const StoreOptions& options);
StatusOr<std::unique_ptr<Store>> OpenLmdb(const StoreOptions& options);
StatusOr<std::unique_ptr<Store>> OpenSqlite(const StoreOptions& options);

// The library's version and its options: "LMDB 0.9.24, MDB_NOSYNC".
std::string DescribeLevelDb(const StoreOptions& options);
std::string DescribeRocksDb(const StoreOptions& options);
std::string DescribeLmdb(const StoreOptions& options);
std::string DescribeSqlite(const StoreOptions& options);

}  // namespace strata::bench
