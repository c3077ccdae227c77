#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/pacer.h"

namespace strata::bench {

// Watches one prefix several times, with previous values, and verifies that
// each watch gets exactly the acknowledged writes, in order. An event can
// arrive before its write's response, so both sides keep a count and a
// checksum, which are compared at the end. Bound to the pacer's sending thread.
class WatchAudit {
 public:
  struct Options {
    std::string prefix = {};
    size_t value_bytes = 0;  // of Content::kPod
    // Deletes come from leases, not from the load. Their previous values are
    // verified, but a missing or repeated one is not detected.
    bool keys_expire = false;
    int lag_series = 0;
  };

  explicit WatchAudit(Options options);

  // Opens one more watch, from `revision` on. The stamp of each value must be
  // the time at which its write was due; the lag counts from there.
  void Watch(Pacer* pacer, int64_t revision);
  // Call it before a delete is sent. Its lag counts from `due`.
  void Deleting(const std::string& key, Clock::time_point due);
  // `stamp` is 0 for a delete.
  void Acknowledged(std::string_view key, int64_t revision, uint64_t stamp);
  // Values that were replaced up to this revision may be gone.
  void Compacting(int64_t revision) { compacted_ = revision; }

  // Whether every watch has reached the last acknowledged write.
  bool CaughtUp() const;
  // DataLoss unless every watch got exactly the acknowledged writes.
  Status Verify() const;
  Clock::time_point last_event() const { return last_event_; }

 private:
  struct Tally {
    uint64_t count = 0;
    uint64_t checksum = 0;
    int64_t revision = 0;  // the highest

    void Add(std::string_view key, int64_t at, uint64_t stamp);
  };

  struct PendingDelete {
    Clock::time_point due = {};
    size_t watches = 0;  // that have not delivered it
  };

  struct VerifiedRow {
    int64_t revision = -1;
    uint32_t crc = 0;  // of the key and the value
  };

  Status TakeEvent(Pacer* pacer, std::string_view event, Tally* seen);
  void RecordDeleteLag(Pacer* pacer, std::string_view key);
  Status VerifyPrevious(const Row& row, std::string_view previous);
  Status VerifyValue(const Row& row);

  const Options options_;
  Tally acknowledged_;
  std::deque<Tally> watches_;
  std::map<std::string, PendingDelete, std::less<>> deletes_;
  std::vector<VerifiedRow> verified_;  // by revision, modulo its size
  int64_t compacted_ = 0;
  Clock::time_point last_event_;
};

}  // namespace strata::bench
