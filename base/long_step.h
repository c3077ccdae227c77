#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"

namespace strata {

class StepBoard;

// Work that may take minutes, such as a transfer or a compaction. While the
// object exists, it is listed by the StepBoard that is its logger, and logs its
// progress every few seconds in which it is updated, with the fields "done" and
// "total". Short work leaves no trace. Updated by one thread at a time.
class LongStep {
 public:
  using Clock = std::function<Time()>;
  enum class Unit { kBytes, kRevisions, kItems };

  struct Report {
    std::string name = {};
    Unit unit = Unit::kBytes;
    uint64_t done = 0;
    uint64_t total = 0;  // 0: unknown
    Duration elapsed = {};
    // At the recent rate. Unknown without a total, or without recent progress.
    std::optional<Duration> left = std::nullopt;

    // "sending a backup: 1.5 GiB of 6.0 GiB (25%), about 1m30s left"
    std::string Text() const;
  };

  // `logger` outlives the step. If it is no StepBoard, the step needs `clock`
  // to log, and otherwise does nothing. `name` is shown without a login, so it
  // contains no key or path. `total` may be an estimate, or 0.
  LongStep(Logger* logger, std::string name, Unit unit, uint64_t total,
           Clock clock = nullptr);
  ~LongStep();
  LongStep(const LongStep&) = delete;
  LongStep& operator=(const LongStep&) = delete;

  // These read the clock, so call them for a batch, not for each row.
  void Add(uint64_t count) { Update(count, /*relative=*/true); }
  void Set(uint64_t done) { Update(done, /*relative=*/false); }
  // Like Set, but what an earlier attempt has done says nothing of the rate.
  void Resume(uint64_t done);

  uint64_t total() const { return total_; }

 private:
  friend class StepBoard;
  struct Sample {
    Time at = {};
    uint64_t done = 0;
  };

  void Update(uint64_t count, bool relative);
  Report ReportAt(Time now) const REQUIRES(mutex_);

  Logger* const logger_;
  StepBoard* const board_;  // may be null
  const Clock clock_;       // may be null
  const std::string name_;
  const Unit unit_;
  const uint64_t total_;
  const Time began_;

  mutable Mutex mutex_;
  uint64_t done_ GUARDED_BY(mutex_) = 0;
  // At the last few log lines, the oldest first. Never empty.
  std::vector<Sample> samples_ GUARDED_BY(mutex_);
};

// A logger that passes all lines on, and knows the steps that use it. All parts
// of a member have its logger, so they need nothing else to show their
// progress. Thread-safe.
class StepBoard final : public Logger {
 public:
  // `next` outlives the board, and the board its steps.
  StepBoard(Logger* next, LongStep::Clock clock)
      : next_(next), clock_(std::move(clock)) {}

  // Null if `logger` is of another class.
  static StepBoard* Of(Logger* logger);

  // The steps that have run for two seconds or more, the oldest first.
  std::vector<LongStep::Report> Running() const;

  bool Enabled(LogLevel level) const override;
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override;

 private:
  friend class LongStep;

  Logger* const next_;
  const LongStep::Clock clock_;
  mutable Mutex mutex_;  // taken before a step's
  std::vector<const LongStep*> steps_ GUARDED_BY(mutex_);
};

}  // namespace strata
