#include "node/stats/slow_log.h"

#include <chrono>
#include <cstdio>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/text.h"

namespace strata::node {
namespace {

constexpr int kLinesPerSecond = 10;

}  // namespace

bool SlowLog::Take(uint64_t* left_out) {
  const MutexLock lock(&mutex_);
  const Time now = clock_->Now();
  if (now - second_ >= std::chrono::seconds(1)) {
    second_ = now;
    said_ = 0;
  }
  if (said_ >= kLinesPerSecond) {
    ++left_out_;
    return false;
  }
  ++said_;
  *left_out = std::exchange(left_out_, 0);
  return true;
}

void SlowLog::ApplyTook(Duration took, std::string_view prefix,
                        const Status& status,
                        const std::function<std::string()>& describe) {
  slow_applies_.fetch_add(1, std::memory_order_relaxed);
  uint64_t left_out = 0;
  if (!logger_->Enabled(LogLevel::kWarn) || !Take(&left_out)) return;
  logger_->Warn("apply request took too long",
                {{"took", DurationText(took)},
                 {"expected-duration", DurationText(expected_)},
                 {"prefix", prefix},
                 {"request", describe()},
                 {"error", status.ok() ? "" : status.message()},
                 {"lines-left-out", left_out}});
}

void SlowLog::RequestTook(Duration took, const std::vector<Step>& steps,
                          const std::function<std::string()>& describe) {
  uint64_t left_out = 0;
  if (!logger_->Enabled(LogLevel::kInfo) || !Take(&left_out)) return;
  std::string text;
  for (const Step& step : steps) {
    text += Format("{}{} {}", text.empty() ? "" : "; ", step.name,
                   DurationText(step.took));
  }
  logger_->Info("slow request", {{"duration", DurationText(took)},
                                 {"request", describe()},
                                 {"steps", text},
                                 {"lines-left-out", left_out}});
}

void SlowLog::CallTook(Duration took, std::string_view method,
                       uint64_t request_bytes, uint64_t response_bytes,
                       const Status& status, std::string_view caller) {
  uint64_t left_out = 0;
  const LogLevel level = leader_changed_.load() >= Now() - took
                             ? LogLevel::kInfo
                             : LogLevel::kWarn;
  if (!logger_->Enabled(level) || !Take(&left_out)) return;
  logger_->Log(level, "request stats",
               {{"time spent", DurationText(took)},
                {"caller", Printable(caller, 256)},
                {"response type", method},
                {"request size", request_bytes},
                {"response size", response_bytes},
                {"error", status.ok() ? "" : status.message()},
                {"lines-left-out", left_out}});
}

void SlowLog::CallerWaited(Duration took, std::string_view call,
                           std::string_view caller) {
  uint64_t left_out = 0;
  if (!logger_->Enabled(LogLevel::kInfo) || !Take(&left_out)) return;
  logger_->Info("caller of a slow write", {{"duration", DurationText(took)},
                                           {"call", call},
                                           {"caller", Printable(caller, 256)},
                                           {"lines-left-out", left_out}});
}

}  // namespace strata::node
