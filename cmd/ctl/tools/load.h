#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/loop.h"
#include "rpc/channel/channel.h"

namespace strata::ctl {

// The workload of `check`: puts of random keys.
struct Load {
  std::string prefix = {};
  size_t key_bytes = 0;
  size_t value_bytes = 0;
  uint64_t per_second = 0;  // 0: unlimited
  uint64_t clients = 0;     // puts in flight
  uint64_t total = 0;       // stops after this many, if not 0,
  Duration duration{};      // or after this
  Duration timeout{};       // of one put
};

struct LoadResult {
  uint64_t answered = 0;
  std::map<std::string, uint64_t> errors = {};  // the count of each
  double seconds = 0;                           // the total duration
  double slowest_s = 0;
  double deviation_s = 0;

  double per_second() const {
    return seconds > 0 ? static_cast<double>(answered) / seconds : 0;
  }
};

// Runs the load, and blocks until the last response. `on_progress` is called
// about every second with the number of responses. Ends early when `stop` is
// set.
LoadResult MakeLoad(client::Channel* channel, const Load& load,
                    const std::atomic<bool>& stop,
                    const std::function<void(uint64_t answered)>& on_progress);

}  // namespace strata::ctl
