#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata {

// Notices a loop that has work but makes no progress, as when its thread waits
// for a disk that does not respond.
//
// Each call of Look posts an empty function to every loop. A loop makes
// progress if it runs that function, or if its thread uses any CPU time, so a
// long computation and a long series of slow reads are healthy. Time is
// measured by counting the calls of Look, so a pause of the whole process is
// not a stall either.
class StallWatch {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(500);

  // What a thread's stall means for the clients.
  enum class Harm {
    kNone,   // it is only logged
    kLater,  // requests will fail if it lasts
    kNow,    // requests cannot be served
  };

  struct Thread {
    std::string name = {};
    std::string job = {};  // for messages: "writes the write-ahead log"
    Loop* loop = nullptr;  // if null, this entry is ignored
    Duration patience = std::chrono::seconds(5);
    Harm harm = Harm::kNow;
  };

  // The loops and `logger` outlive this object.
  StallWatch(std::vector<Thread> threads, Logger* logger);

  // Calls Look every kInterval on the loop `timer`. That loop must run nothing
  // that can block, and must be destroyed before this object.
  void Start(Loop* timer);
  // Checks each loop once, and logs the threads that have stalled or resumed.
  // Only one thread at a time may call it.
  void Look();

  // Returns Unavailable while any thread is stalled whose Harm is not kNone.
  // The error has the names and jobs of those threads. Any thread may call it,
  // and it does not block.
  Status Check() const;
  // Whether a thread with Harm::kNow is stalled, so that requests cannot be
  // served. Any thread may call it, and it takes no lock.
  bool stuck() const { return stuck_.load(std::memory_order_relaxed); }

 private:
  struct Probe;
  struct Watched {
    Thread thread;
    std::shared_ptr<Probe> probe;
    // The following fields are what the last call of Look has found.
    bool responded = true;
    bool used_cpu = false;
    std::optional<Duration> cpu_time = {};  // empty: no thread runs the loop
    Duration idle = {};                     // since its last progress
  };

  static void Sample(Watched* watched);
  void Report(const Watched& watched, Duration idle_before) const;

  Logger* const logger_;
  std::vector<Watched> watched_;  // used by Look only

  std::atomic<bool> stuck_ = false;
  mutable Mutex mutex_;
  std::string stalled_ GUARDED_BY(mutex_);  // the text of Check's error
};

}  // namespace strata
