#include "engine/background/scrub.h"

#include <algorithm>
#include <chrono>
#include <string>

namespace strata::engine {
namespace {

constexpr uint64_t kStepsPerSecond = 10;
constexpr uint64_t kStepBytesMax = 1 << 20;
// A file may be damaged all over.
constexpr uint64_t kFaultsLogged = 100;

uint64_t StepBytes(const ScrubOptions& options) {
  return std::clamp<uint64_t>(options.bytes_per_second / kStepsPerSecond, 1,
                              kStepBytesMax);
}

}  // namespace

void Scrub::Start() {
  if (options_.bytes_per_second == 0) return;
  worker_->Post(this, &Scrub::Step, TimeFor(StepBytes(options_)));
}

void Scrub::Step() {
  const auto report = [this](const std::string& fault) REQUIRES(kWork) {
    faults_.fetch_add(1, std::memory_order_relaxed);
    if (pass_faults_++ >= kFaultsLogged) return;
    logger_->Error("the backend is damaged", {{"fault", fault}});
    if (on_damage_ != nullptr) on_damage_(DataLossError(fault));
  };
  const auto progress = backend_->ScrubStep(StepBytes(options_), report);
  if (!progress.ok()) {
    logger_->Warn("cannot scrub the backend", {{"error", progress.status()}});
    worker_->Post(this, &Scrub::Step, options_.pause);
    return;
  }
  bytes_.fetch_add(progress->checked_bytes, std::memory_order_relaxed);
  if (!progress->finished) {
    worker_->Post(this, &Scrub::Step, TimeFor(progress->checked_bytes));
    return;
  }
  passes_.fetch_add(1, std::memory_order_relaxed);
  logger_->Debug("scrubbed the backend", {{"faults", pass_faults_}});
  pass_faults_ = 0;
  worker_->Post(this, &Scrub::Step, options_.pause);
}

Duration Scrub::TimeFor(uint64_t bytes) const {
  const double seconds = static_cast<double>(bytes) /
                         static_cast<double>(options_.bytes_per_second);
  return std::chrono::duration_cast<Duration>(
      std::chrono::duration<double>(seconds));
}

ScrubStats Scrub::stats() const {
  return {.passes = passes_.load(std::memory_order_relaxed),
          .bytes = bytes_.load(std::memory_order_relaxed),
          .faults = faults_.load(std::memory_order_relaxed)};
}

}  // namespace strata::engine
