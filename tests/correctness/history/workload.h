#pragma once

#include <atomic>
#include <cstdint>
#include <fstream>
#include <functional>
#include <mutex>
#include <string>

#include "strata/db.h"

// Random calls, watches and lease renewals on any Db, recorded in the format of
// history.h. Each function is the body of a thread.
namespace strata::testing {

// Thread-safe. A line that has been written survives kill -9.
class HistoryFile {
 public:
  explicit HistoryFile(const std::string& path) : out_(path, std::ios::app) {}
  void Write(const std::string& line) {
    const std::lock_guard lock(mutex_);
    out_ << line << std::endl;
  }
  // REQUIRES: no concurrent Write.
  bool ok() const { return out_.good(); }

 private:
  std::mutex mutex_;
  std::ofstream out_;  // guarded by mutex_
};

struct ActorOptions {
  std::string name = {};  // unique in the history
  uint64_t seed = 0;
  uint64_t pause_ms_max = 10;  // between two calls
  bool only_reads = false;
  Db* db = nullptr;
  // A read that may be stale.
  std::function<StatusOr<RangeResult>(const RangeRequest&)> local_range = {};
};

// Makes one call after another, on the keys k0 to k19.
void RunActor(const ActorOptions& options, HistoryFile* file,
              const std::atomic<bool>& stopping);

// Records all changes of `range` from the first revision on, with one watch.
// `seen` is the last revision that it has recorded.
Status RunWatcher(const std::string& name, KeyRange range, Db* db,
                  HistoryFile* file, const std::atomic<bool>& stopping,
                  std::atomic<int64_t>* seen);

// Keeps a lease alive, and replaces it if it expires during an outage. Returns
// an error if it expires less than its TTL after a successful renewal.
Status KeepLease(Db* db, int64_t ttl_seconds,
                 const std::atomic<bool>& stopping);

}  // namespace strata::testing
