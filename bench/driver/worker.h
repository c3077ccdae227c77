#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "bench/driver/ledger.h"
#include "bench/driver/target.h"
#include "bench/measure/clock.h"
#include "bench/measure/recorder.h"
#include "bench/workloads/dataset.h"
#include "bench/workloads/distributions.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// The state that the workers of one phase share. A phase is the load, the run
// or the final check.
struct Phase {
  // Constant while workers run.
  const Dataset* dataset = nullptr;
  Ledger* ledger = nullptr;
  uint64_t seed = 0;
  Clock::time_point start = {};
  Clock::time_point measure_from = {};
  Clock::time_point end = {};  // no operation is due from then on
  // At a fixed rate, overdue operations are still sent until this time.
  Clock::time_point give_up = {};

  std::atomic<bool> stop = false;
  std::atomic<uint64_t> started = 0;   // operations; if their number is limited
  std::atomic<uint64_t> position = 0;  // in an ordered distribution
  std::atomic<uint64_t> inserts_started = 0;
  std::atomic<uint64_t> inserts_done = 0;
};

// The measurements of one or more workers. A value type.
struct Tally {
  std::array<Recorder, kOperationNames.size()> by_operation = {};
  Recorder service;   // at a fixed rate: from the actual start of each call
  uint64_t keys = 0;  // read or written
  Clock::time_point last_completion = {};
  // These two include the warm-up.
  uint64_t operations = 0;
  uint64_t put_bytes = 0;

  void Merge(const Tally& other);
  Recorder All() const;
};

// Keeps a number of operations in flight on one session. Used by one thread,
// except for completed().
class Worker {
 public:
  struct Options {
    uint64_t index = 0;  // unique in the phase
    uint64_t depth = 1;  // operations in flight
    // The schedule of all `workers` together, which they take in turns.
    uint64_t rate = 0;
    uint64_t workers = 1;
  };

  // Both pointers must outlive the worker.
  Worker(const WorkloadSpec* spec, const Options& options, Phase* phase);
  ~Worker();

  // Returns when the phase is over and no call is in flight. An error stops the
  // whole phase.
  Status Run(TargetSession* session);

  uint64_t completed() const { return completed_; }
  const Tally& tally() const { return tally_; }

 private:
  class Slot;

  Clock::time_point NextDue(Clock::time_point now) const;
  bool TimeIsUp(Clock::time_point now, Clock::time_point due) const;
  // Returns false if no operation is left.
  bool Prepare(Slot* slot);
  bool PrepareWrite(Slot* slot);
  Operation ChooseOperation();
  uint64_t TakePositions(uint64_t count);
  uint32_t ChooseKey(uint64_t position);
  void Complete(Slot* slot, const Status& status);
  void Fail(const Status& status);

  const WorkloadSpec& spec_;
  const Options options_;
  Phase* const phase_;
  Random random_;
  KeyChooser chooser_;
  LengthChooser scan_lengths_;
  std::vector<std::unique_ptr<Slot>> slots_;
  std::vector<Slot*> idle_;
  std::vector<Slot*> modifying_;   // their read is done, their write is not
  std::vector<uint32_t> numbers_;  // of the write that is being prepared
  uint64_t sent_ = 0;
  std::atomic<uint64_t> completed_ = 0;
  Tally tally_;
  Status status_;
};

}  // namespace strata::bench
