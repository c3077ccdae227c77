#include "base/long_step.h"

#include <algorithm>
#include <chrono>
#include <cstring>

#include "base/format.h"
#include "base/text.h"

namespace strata {
namespace {

constexpr Duration kStepShownAfter = std::chrono::seconds(2);
constexpr Duration kStepLogInterval = std::chrono::seconds(5);
// So an estimate follows the rate of the last half minute.
constexpr size_t kStepSamples = 6;
constexpr double kLongestEstimateSeconds = 30 * 24 * 3600;

std::string AmountText(uint64_t amount, LongStep::Unit unit) {
  if (unit != LongStep::Unit::kBytes) return std::to_string(amount);
  const bool large = amount >= uint64_t{1} << 30;
  const uint64_t tenths = (amount >> (large ? 20 : 10)) * 10 / 1024;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) +
         (large ? " GiB" : " MiB");
}

}  // namespace

std::string LongStep::Report::Text() const {
  std::string text = Format("{}: {}", name, AmountText(done, unit));
  // A total that has been exceeded was a wrong estimate.
  const bool has_total = total != 0 && done <= total;
  if (has_total) text += Format(" of {}", AmountText(total, unit));
  if (unit == Unit::kRevisions) text += " revisions";
  if (has_total) {
    const double part = static_cast<double>(done) / static_cast<double>(total);
    text += Format(" ({}%)", static_cast<int>(100 * part));
  }
  if (left) return Format("{}, about {} left", text, DurationText(*left));
  return Format(
      "{} after {}", text,
      DurationText(std::chrono::floor<std::chrono::seconds>(elapsed)));
}

LongStep::LongStep(Logger* logger, std::string name, Unit unit, uint64_t total,
                   Clock clock)
    : logger_(logger),
      board_(StepBoard::Of(logger)),
      clock_(board_ != nullptr ? Clock(board_->clock_) : std::move(clock)),
      name_(std::move(name)),
      unit_(unit),
      total_(total),
      began_(clock_ != nullptr ? clock_() : Time()),
      samples_(1, Sample{.at = began_}) {
  if (board_ == nullptr) return;
  const MutexLock lock(&board_->mutex_);
  board_->steps_.push_back(this);
}

LongStep::~LongStep() {
  if (board_ == nullptr) return;
  const MutexLock lock(&board_->mutex_);
  std::erase(board_->steps_, this);
}

void LongStep::Resume(uint64_t done) {
  if (clock_ == nullptr) return;
  const MutexLock lock(&mutex_);
  done_ = done;
  samples_.assign(1, {clock_(), done});
}

void LongStep::Update(uint64_t count, bool relative) {
  if (clock_ == nullptr) return;
  const Time now = clock_();
  Report report;
  {
    const MutexLock lock(&mutex_);
    done_ = relative ? done_ + count : count;
    if (now - samples_.back().at < kStepLogInterval) return;
    report = ReportAt(now);
    if (samples_.size() == kStepSamples) samples_.erase(samples_.begin());
    samples_.push_back({now, done_});
  }
  logger_->Info(report.Text(),
                {{"done", report.done}, {"total", report.total}});
}

LongStep::Report LongStep::ReportAt(Time now) const {
  Report report{.name = name_,
                .unit = unit_,
                .done = done_,
                .total = total_,
                .elapsed = now - began_};
  const Sample& since = samples_.front();
  if (done_ >= total_ || done_ <= since.done) return report;
  const std::chrono::duration<double> took = now - since.at;
  const auto left = took * static_cast<double>(total_ - done_) /
                    static_cast<double>(done_ - since.done);
  if (left.count() <= kLongestEstimateSeconds)
    report.left = std::chrono::ceil<std::chrono::seconds>(left);
  return report;
}

// Logger is public, and dynamic_cast would crash on a subclass that was
// compiled with -fno-rtti. See PosixDescriptor.
StepBoard* StepBoard::Of(Logger* logger) {
  const StepBoard model(nullptr, nullptr);
  const void* const given = logger;
  const void* const known = static_cast<const Logger*>(&model);
  if (logger == nullptr || std::memcmp(given, known, sizeof(void*)) != 0)
    return nullptr;
  return static_cast<StepBoard*>(logger);
}

std::vector<LongStep::Report> StepBoard::Running() const {
  std::vector<LongStep::Report> reports;
  const MutexLock lock(&mutex_);
  for (const LongStep* const step : steps_) {
    const MutexLock step_lock(&step->mutex_);
    const Time now = clock_();
    if (now - step->began_ >= kStepShownAfter)
      reports.push_back(step->ReportAt(now));
  }
  return reports;
}

bool StepBoard::Enabled(LogLevel level) const { return next_->Enabled(level); }

void StepBoard::Log(LogLevel level, std::string_view message,
                    std::initializer_list<LogField> fields) {
  next_->Log(level, message, fields);
}

}  // namespace strata
