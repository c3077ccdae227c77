#include "tests/correctness/whole/run.h"

#include <unistd.h>

#include <array>
#include <chrono>
#include <iomanip>
#include <iostream>

#include "base/host/threads.h"

namespace strata::whole {

Run::Run(uint64_t seed, const Topics& possible, bool prints_trace)
    : seed_(seed),
      prints_trace_(prints_trace),
      random_(seed),
      settings_random_(~seed) {
  const uint64_t percent = random_.Between(30, 90);
  for (size_t topic = 0; topic < kTopics; ++topic) {
    drawn_[topic] = random_.Below(100) < percent && possible[topic];
  }
}

Duration Run::Between(Duration low, Duration high) {
  return low + Duration(random_.Below((high - low).count() + 1));
}

// The limits are spread over the sizes of the workload's values, which range
// from ten bytes to several kilobytes.
std::optional<uint16_t> Run::DrawIndexValueBytes() {
  constexpr std::array<uint16_t, 4> kLimits = {0, 40, 700, UINT16_MAX};
  if (settings_random_.OneIn(3)) return std::nullopt;
  return kLimits[settings_random_.Below(kLimits.size())];
}

Timestamp Run::Now() const {
  return std::chrono::system_clock::now() - clock_error_;
}

void Run::AddLine(const std::string& line) {
  constexpr size_t kLinesKept = 40;
  const std::chrono::duration<double> now = MonotonicNow();
  lines_.push_back(
      Text(std::fixed, std::setprecision(3), now.count(), "  ", line, "\n"));
  if (prints_trace_) std::cout << lines_.back() << std::flush;
  if (lines_.size() > kLinesKept) lines_.pop_front();
}

void Run::Exit(const std::string& violation) {
  if (!prints_trace_) {
    for (const std::string& line : lines_) std::cout << line;
  }
  std::cout << "Drawn:";
  for (size_t topic = 0; topic < kTopics; ++topic) {
    if (drawn_[topic]) std::cout << " [" << TopicName(Topic(topic)) << "]";
  }
  std::cout << "\nViolation with seed " << seed_ << ": " << violation
            << std::endl;
  _exit(1);
}

}  // namespace strata::whole
