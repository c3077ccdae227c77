#include "engine/read/time_search.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace strata::engine {
namespace {

// If the clock has stepped back, and has not returned to its former times after
// this long, its new times are taken to be the right ones.
constexpr int64_t kSettledMicros = int64_t{24} * 3600 * 1'000'000;

// Whether a run may really have been written between the times around it.
bool FitsBetween(const TimeSpan& run, int64_t before, int64_t after) {
  const int64_t hole = after - before;
  return hole >= -kDisorderMicros &&
         run.last_time - run.first_time <= hole + kDisorderMicros;
}

// Like FitsBetween, but it allows that the clock was corrected inexactly after
// `run`, a series of revisions that seem too old. Say the times are 9:00,
// 10:01, 9:02 to 9:03, and 10:01. If the last is a minute slow, the third run
// fits between its neighbors, and the second need not be the wrong one. If the
// clock is corrected in two jumps, say from 1970 to 9:02 and then to 10:01,
// `run` seems to last decades, and would fit nowhere. So a run also fits if the
// times before and after it are nearly equal.
bool NearlyFitsBetween(const TimeSpan& run, int64_t before, int64_t after) {
  constexpr int64_t kShareOfStep = 32;
  const int64_t slack = (before - run.highest_time) / kShareOfStep;
  return std::abs(after - before) <= slack ||
         FitsBetween(run, before, after + std::min(slack, INT64_MAX - after));
}

// Whether the clock came back after a series of revisions with outlying times.
// It did if the times before and after the series are closer to each other than
// to the series, which is `distance` away. Otherwise the outlying times are as
// likely to be the right ones.
bool CameBack(int64_t before, int64_t after, int64_t distance) {
  return distance > std::max(after - before, kDisorderMicros);
}

}  // namespace

// Several backward steps of the clock count as one if the clock does not
// recover between them. A machine that boots with 1970 twice, for example,
// steps back by decades and then by a minute. The second step must not hide the
// first.
void TimeSearch::Run::AddStep(const TimeSpan& next) {
  const Step step = {all.last, all.last_time, next.first, next.first_time};
  if (last_step && tail.highest_time < last_step->from - kDisorderMicros) {
    last_step->to_revision = step.to_revision;
    last_step->to = std::min(last_step->to, step.to);
  } else {
    last_step = step;
  }
  tail = next;
  if (!first_step) {
    first_step = step;
  } else if (all.lowest_time > step.to + kDisorderMicros) {
    first_step->from = std::max(first_step->from, step.from);
    first_step->to_revision = step.to_revision;
    first_step->to = step.to;
    head = all;
  }
}

void TimeSearch::Add(const TimeSpan& span) {
  steps_back_ = steps_back_ || (run_ && run_->all.StepsBackTo(span));
  if (!run_.has_value() || IsLate(run_->all) != IsLate(span)) {
    std::optional<int64_t> before;
    if (run_.has_value()) {
      // With set_sparse, the caller has left out revisions, and the clock did
      // not jump there. So it has passed through the wanted time between these
      // two runs.
      const bool passes = sparse_ && IsLate(span);
      EndRun(*run_, passes ? time_ : span.first_time);
      before = passes ? time_ : run_->all.last_time;
    }
    run_ = Run{.all = span, .before = before, .head = span, .tail = span};
    return;
  }
  Run& run = *run_;
  if (run.all.StepsBackTo(span)) {
    run.AddStep(span);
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

bool TimeSearch::StaysInFuture(const Run& run, int64_t next) const {
  // `since` estimates how long ago the run was written. The clock may have gone
  // from the future into the far past, so the later of the times before and
  // after the run is the better evidence.
  const int64_t since = now_ - std::max(run.before.value_or(next), next);
  return time_ <= now_ && since > kSettledMicros &&
         run.all.lowest_time - now_ > since;
}

void TimeSearch::EndLateRun(const Run& run, std::optional<int64_t> next) {
  late_fits_ = late_left_ = false;
  if (next.has_value()) {
    if (run.all.highest_time - *next <= kDisorderMicros) return;
    if (!run.before.has_value()) {
      leading_ = run.all;
      return;
    }
    late_fits_ = FitsBetween(run.all, *run.before, *next);
    late_left_ = StaysInFuture(run, *next) ||
                 (late_fits_ &&
                  CameBack(*run.before, *next, run.all.lowest_time - *next));
    if (late_left_) return Doubt();
    // The time before it is that of an excursion, so fitting there means
    // nothing.
    if (first_late_ ? last_early_ < first_late_ : doubts_) late_fits_ = false;
  }
  if (first_late_.has_value()) return;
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
  if (const auto leading = std::exchange(leading_, std::nullopt)) {
    // `leading` are the store's first revisions, whose times are after the
    // wanted one; the clock then stepped back to `run`. Their times are trusted
    // if the clock, or else the wanted time, has since come closer to them than
    // to `run`.
    const int64_t reached =
        std::max(std::min(next.value_or(now_), now_), time_);
    if (leading->lowest_time - reached <=
        std::max(reached - run.all.last_time, kDisorderMicros)) {
      first_late_ = leading->first;
    }
    Doubt();
  }
  // If either run could be the excursion, both count or neither does.
  if (run.before && next &&
      (late_fits_ ? late_left_ && NearlyFitsBetween(run.all, *run.before, *next)
                  : FitsBetween(run.all, *run.before, *next) &&
                        CameBack(*run.before, *next,
                                 *run.before - run.all.highest_time))) {
    return Doubt();
  }
  // The bounds are about to cross, and must keep what was in doubt before.
  if (last_early_ && last_early_ < first_late_) first_late_ = *last_early_ + 1;
  // Revisions that are behind by the size of the step may really be late.
  const std::optional<Step>& step = run.last_step;
  doubts_ = step && run.tail.highest_time < step->from - kDisorderMicros &&
            time_ < step->from + (step->from - step->to);
  last_early_ = doubts_ ? step->from_revision : run.all.last;
  // Sets outlived() if the clock was set back to this run, and has not
  // returned. A run that ended long before the wanted time does not qualify:
  // the clock may have jumped ahead after it, which makes it look older than it
  // is.
  const int64_t age = now_ - run.all.last_time;
  if (run.before && *run.before - now_ > age && age <= 2 * (now_ - time_))
    outlived_ = *last_early_;
}

TimeBounds TimeSearch::Finish(Revision after, Revision last) {
  // A last time in the future is a step back that no write has shown yet.
  if (run_.has_value() && run_->all.last_time - kDisorderMicros > now_ &&
      time_ - kDisorderMicros <= now_) {
    Add(TimeSpan::Of(last + 1, std::max(now_, time_) + 1));
  }
  // The clock may also have returned from a step back without a write. Say the
  // revisions have the times 1970, today and 1970, and the clock shows today
  // again. Unless the present is added as a fourth time, today's revisions
  // would be taken for the wrong ones, and all revisions would look old.
  if (run_.has_value() && late_left_ && !IsLate(run_->all) && now_ > time_ &&
      NearlyFitsBetween(run_->all, *run_->before, now_) &&
      CameBack(*run_->before, now_, *run_->before - run_->all.highest_time)) {
    Add(TimeSpan::Of(last + 1, now_));
  }
  if (run_.has_value()) EndRun(*run_, std::nullopt);
  const Revision early = last_early_.value_or(after);
  const Revision before_late = first_late_ ? *first_late_ - 1 : last;
  return {.earliest = std::min(early, before_late),
          .latest = std::max(early, before_late),
          .ambiguous = early > before_late || doubts_};
}

}  // namespace strata::engine
