#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "base/status.h"
#include "bench/engines/records_access.h"
#include "bench/engines/records_round.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {

struct ReadPass;

// Measures rows of reads on the loaded store, and records them in the runner.
// Only child processes open the store. Where a method serves several kinds of
// read, the row's name begins with the kind: "get", "get-many", "seek",
// "range" or "scan".
// REQUIRES: this process has no other thread
class RecordsReads {
 public:
  RecordsReads(const RecordsRound& round, RowRunner* runner)
      : round_(round), records_(round.records), runner_(runner) {}

  // Verifies the store, which fills its caches and the page cache, and runs
  // `work`. Only `work` may call Repeated and Memory.
  Status WithWarmReader(const std::function<Status()>& work);
  Status Repeated(const std::string& row);
  Status Memory(const std::string& row);

  // The first reads after Open. These also record "ROW-bytes". ReadOnly and
  // Shared record nothing for an engine that lacks the mode.
  Status First(const std::string& row);
  Status ReadOnly(const std::string& row);
  Status Shared(const std::string& row);
  Status FromDisk(const std::string& row);

  Status Reopen(const std::string& row);
  Status OpenFromDisk(const std::string& row);
  // Gets after the open store's files were evicted from memory, as happens when
  // another program needs that memory.
  Status Evicted(const std::string& row);

 private:
  bool HasModes() const;
  Status InChild(const std::string& state, const std::function<Status()>& work);
  ReadPass PassOf(const std::string& row, uint64_t seeks) const;
  StatusOr<ReadCost> OpenAndRead(const StoreOptions& options,
                                 PreparedReads* reads, Duration limit) const;
  Status AfterOpen(const std::string& row, const ReadPass& pass,
                   const StoreOptions& options);
  Status FirstWith(const std::string& row, const StoreOptions& options);

  const RecordsRound& round_;
  const StoredRecords records_;
  RowRunner* const runner_;
  // Set in the child process of WithWarmReader.
  StoreReader* warm_reader_ = nullptr;
  double bytes_before_open_ = 0;
};

// Returns the seconds of a repeated get through `reader`.
StatusOr<double> TimeRepeatedGets(const RecordsRound& round,
                                  StoreReader* reader);

}  // namespace strata::bench
