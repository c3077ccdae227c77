#include "engine/keyspace/time_search.h"

#include <algorithm>

namespace strata::engine {
namespace {

// Whether a run, which is `distance` away from the times `before` and `after`
// it, belongs between them: it fits there, and they are closer to each other
// than to it.
bool IsExcursion(const TimeSpan& run, int64_t before, int64_t after,
                 int64_t distance) {
  const int64_t hole = after - before;
  return distance > std::max(hole, kDisorderMicros) &&
         hole >= -kDisorderMicros &&
         run.last_time - run.first_time <= hole + kDisorderMicros;
}

}  // namespace

void TimeSearch::Add(const TimeSpan& span) {
  if (!run_.has_value() || IsLate(run_->all) != IsLate(span)) {
    std::optional<int64_t> before;
    if (run_.has_value()) {
      EndRun(*run_, span.first_time);
      before = run_->all.last_time;
    }
    run_ = Run{.all = span, .before = before, .head = span, .tail = span};
    return;
  }
  Run& run = *run_;
  if (run.all.StepsBackTo(span)) {
    run.last_step =
        Step{run.all.last, run.all.last_time, span.first, span.first_time};
    if (!run.first_step.has_value()) run.first_step = run.last_step;
    run.tail = span;
  } else {
    if (!run.first_step.has_value()) run.head.Extend(span);
    run.tail.Extend(span);
  }
  run.all.Extend(span);
}

void TimeSearch::EndRun(const Run& run, std::optional<int64_t> next) {
  if (IsLate(run.all)) return EndLateRun(run, next);
  EndEarlyRun(run, next);
}

void TimeSearch::EndLateRun(const Run& run, std::optional<int64_t> next) {
  if (first_late_.has_value()) return;
  if (next.has_value()) {
    if (run.all.highest_time - *next <= kDisorderMicros) return;
    // A clock may have been ahead from the start of the records.
    const int64_t distance = run.all.lowest_time - *next;
    if (run.before ? IsExcursion(run.all, *run.before, *next, distance)
                   : distance > kDisorderMicros) {
      return Doubt();
    }
  }
  // Revisions that were ahead by the size of the step may really be early.
  const std::optional<Step>& step = run.first_step;
  if (step && run.head.lowest_time > step->to + kDisorderMicros &&
      time_ > step->to - (step->from - step->to)) {
    Doubt();
    first_late_ = step->to_revision;
  } else {
    first_late_ = run.all.first;
  }
}

void TimeSearch::EndEarlyRun(const Run& run, std::optional<int64_t> next) {
  if (run.before && next &&
      IsExcursion(run.all, *run.before, *next,
                  *run.before - run.all.highest_time)) {
    return Doubt();
  }
  // Revisions that are behind by the size of the step may really be late.
  const std::optional<Step>& step = run.last_step;
  doubts_ = step && run.tail.highest_time < step->from - kDisorderMicros &&
            time_ < step->from + (step->from - step->to);
  last_early_ = doubts_ ? step->from_revision : run.all.last;
}

TimeBounds TimeSearch::Finish(Revision after, Revision last) {
  if (run_.has_value()) EndRun(*run_, std::nullopt);
  const Revision early = last_early_.value_or(after);
  const Revision before_late = first_late_ ? *first_late_ - 1 : last;
  return {.earliest = std::min(early, before_late),
          .latest = std::max(early, before_late),
          .ambiguous = early > before_late || doubts_};
}

}  // namespace strata::engine
