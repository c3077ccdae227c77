#include "cmd/utl/common/progress.h"

#include <algorithm>
#include <utility>

#include "base/format.h"
#include "base/text.h"

namespace strata::utl {
namespace {

// Short work shows nothing.
constexpr auto kFirst = std::chrono::milliseconds(500);
constexpr auto kStep = std::chrono::milliseconds(200);
constexpr auto kEstimateAfter = std::chrono::seconds(2);

}  // namespace

Progress::Progress(const Context& context, std::string what, std::string unit,
                   uint64_t total)
    : context_(context),
      what_(std::move(what)),
      unit_(std::move(unit)),
      total_(std::max<uint64_t>(total, 1)),
      next_(Clock::now() + kFirst) {}

Progress::~Progress() { Hide(); }

void Progress::Hide() {
  if (std::exchange(shown_, false)) *context_.err << "\r\x1b[K" << std::flush;
}

void Progress::Add(uint64_t count) {
  done_ += count;
  if (!context_.err_is_terminal || Clock::now() < next_) return;
  std::string left;
  if (done_ > 0 && done_ < total_) {
    const std::chrono::duration<double> took = Clock::now() - began_;
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(
        took * static_cast<double>(total_ - done_) /
        static_cast<double>(done_));
    if (took >= kEstimateAfter && seconds < std::chrono::hours(24 * 30))
      left = Format(", about {} left", DurationText(seconds));
  }
  Show(Format("{} of {} {}, {}%{}", done_, total_, unit_,
              std::min<uint64_t>(100, done_ * 100 / total_), left));
}

void Progress::Say(const std::string& text) {
  if (context_.err_is_terminal && Clock::now() >= next_) Show(text);
}

void Progress::Show(const std::string& text) {
  *context_.err << "\r\x1b[K" << what_ << ": " << text << std::flush;
  shown_ = true;
  next_ = Clock::now() + kStep;
}

}  // namespace strata::utl
