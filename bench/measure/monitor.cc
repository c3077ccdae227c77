#include "bench/measure/monitor.h"

#include <utility>

namespace strata::bench {

Status Monitor::CheckInterrupt() const {
  if (interrupted_ == nullptr || !*interrupted_) return Status::Ok();
  return {Code::kCanceled, "interrupted"};
}

void Monitor::SetHeading(std::string heading) {
  heading_ = std::move(heading);
  shown_ = {};
}

void Monitor::Show(const std::string& state) {
  if (terminal_ == nullptr) return;
  const Clock::time_point now = Clock::now();
  const std::string activity = state.substr(0, state.find(','));
  if (activity == activity_ && now - shown_ < std::chrono::milliseconds(90)) {
    return;
  }
  activity_ = activity;
  shown_ = now;
  // Line wrapping is off while it is written, so a long line stays one line.
  *terminal_ << "\r\x1b[K\x1b[?7l" + heading_ + (heading_.empty() ? "" : ": ") +
                    state + "\x1b[?7h"
             << std::flush;
}

void Monitor::Clear() {
  if (terminal_ != nullptr) *terminal_ << "\r\x1b[K" << std::flush;
}

}  // namespace strata::bench
