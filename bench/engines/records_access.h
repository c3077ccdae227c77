#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/clock.h"
#include "bench/measure/monitor.h"
#include "bench/workloads/records.h"

// Loads and reads a user's records. A wrong result is DataLoss.
namespace strata::bench {

// The records of a store, numbered in key order. It borrows `records`.
class StoredRecords {
 public:
  // If they have less than `min_bytes`, they are repeated, and each key starts
  // with the number of its copy.
  explicit StoredRecords(const Records* records, uint64_t min_bytes = 0);

  uint64_t size() const { return size_; }
  // The mean size of a key and its value.
  uint64_t row_bytes() const { return row_bytes_; }
  std::string Key(uint64_t number) const;
  const std::string& Value(uint64_t number) const {
    return all_[number % all_.size()].value;
  }
  // Adds the values of up to `count` records to `digest`.
  void Digest(uint64_t first, uint64_t count, ValueDigest* digest) const;

 private:
  const std::span<const DataRecord> all_;
  const uint64_t row_bytes_;
  const uint64_t size_;
};

// Copies each value once, as its user would: otherwise a store that returns
// pointers into a mapped file is not charged for reading it.
class ValueSink {
 public:
  void Add(std::string_view value) {
    // To the middle of a page. Some CPUs copy many times more slowly if the
    // target's offset in its page is just above the source's, and all of LMDB's
    // large values have the same offset.
    const auto address = reinterpret_cast<uintptr_t>(buffer_.data());
    char* const to = &buffer_[(kPageBytes / 2 - address) % kPageBytes];
    digest_.Add({to, value.copy(to, kMaxRecordValueBytes)});
  }
  void AddCopy(std::string_view copy) { digest_.Add(copy); }
  Status AddRange(StoreReader* reader, std::string_view from, uint64_t rows);
  // Compares with the values added since the last call.
  Status Expect(const ValueDigest& written);

 private:
  static constexpr size_t kPageBytes = 4096;

  std::string buffer_ = std::string(kMaxRecordValueBytes + kPageBytes, '\0');
  ValueDigest digest_;
};

// Collects puts into writes of 50 records or 256 KiB. Used by one thread.
class BatchLoader {
 public:
  static constexpr size_t kMaxRecords = 50;

  BatchLoader(Store* store, const Monitor* monitor)
      : store_(store), monitor_(monitor) {}

  // Borrows `key` and `value` for up to kMaxRecords calls, this one included.
  Status Put(std::string_view key, std::string_view value, bool last);

 private:
  Store* const store_;
  const Monitor* const monitor_;
  std::vector<Change> batch_;
  uint64_t bytes_ = 0;
};

struct ReadCost {
  uint64_t calls = 0;
  uint64_t rows = 0;
  double seconds = 0;
};

// Reads whose keys are prepared in advance, so that they can directly follow an
// open. Used by one thread.
class PreparedReads {
 public:
  static constexpr uint64_t kGet = 0;
  static constexpr size_t kManyKeys = 100;

  // Call i reads `rows` records from number first(i) on, or is a get. With
  // `many`, kManyKeys gets at a time go to one StoreReader::GetMany.
  // REQUIRES: calls > 0
  PreparedReads(const StoredRecords* records, uint64_t calls, uint64_t rows,
                const std::function<uint64_t(uint64_t)>& first,
                bool many = false);

  // Leaves out the calls that remain after `limit`.
  StatusOr<ReadCost> Run(StoreReader* reader, Duration limit = Duration::max());

 private:
  const StoredRecords* const records_;
  const uint64_t rows_;
  const bool many_;
  std::vector<uint64_t> numbers_;
  // Contiguous, so that the clock does not count cache misses on the keys.
  std::string keys_;
  std::vector<uint16_t> key_sizes_;
  ValueSink sink_;
};

// Compares every byte of the store, which also fills the caches.
Status VerifyRecords(const Records& records, StoreReader* reader);

// Opens the store until an LSM tree has finished its compactions, and syncs it.
Status SettleStore(const std::string& engine, const StoreOptions& options,
                   const Monitor& monitor);

}  // namespace strata::bench
