#pragma once

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "engine/history/time_bounds.h"
#include "engine/index/time_block.h"

namespace strata::engine {

// Finds the revision at a time from the times of all revisions, in one pass and
// in constant memory. Used by one thread.
//
// Times are what the clocks said, so they need not rise. A revision is early if
// its time is not after the wanted one, and otherwise late. With good clocks
// one run of early revisions is followed by one of late ones. Otherwise there
// are more runs, and each is judged by the times before and after it:
//
//   disorder   a late run that is followed by a step back of at most a second
//              counts as early
//   excursion  the clock left and came back: 10:00, next year, 10:01. Such a
//              run counts as having no times, so it spoils only the interval in
//              which it was really written. The first run is one if the clock
//              has not come close to its times since. So is any other run that
//              is still far in the future a day after the clock has left it
//   step       any other step back. Nothing shows which side is right, so both
//              count, and the interval that the clock showed twice is ambiguous
//
// The bounds are the last early revision that counts, and the one before the
// first late revision that counts. The answer is exact only if they are equal.
// A clock that only jumps forward cannot be told from an idle store.
class TimeSearch {
 public:
  // `now_micros` is what a clock says now, if there is one.
  TimeSearch(int64_t micros, std::optional<int64_t> now_micros)
      : time_(micros), now_(now_micros.value_or(INT64_MAX)) {}

  // Whether Add may be given `span`, instead of each of its revisions.
  bool TakesWhole(const TimeSpan& span) const {
    return !span.steps_back &&
           (span.highest_time <= time_ || span.lowest_time > time_);
  }
  // In revision order, leaving out the revisions without a time.
  // REQUIRES: TakesWhole(span)
  void Add(const TimeSpan& span);

  // Adds single revisions. It joins those that Add can take as one span, and
  // adds the last when it is destroyed.
  class Feeder {
   public:
    explicit Feeder(TimeSearch* search) : search_(*search) {}
    ~Feeder() { Flush(); }
    Feeder(const Feeder&) = delete;
    Feeder& operator=(const Feeder&) = delete;

    void Add(Revision revision, int64_t micros) {
      if (!Stamp{.micros = micros}.known()) return;
      if (span_.first == Revision() || micros < span_.last_time ||
          (micros > search_.time_) != search_.IsLate(span_)) {
        Flush();
        span_ = TimeSpan::Of(revision, micros);
      }
      span_.last = revision;
      span_.last_time = span_.highest_time = micros;
    }

   private:
    void Flush() {
      if (span_.first != Revision()) search_.Add(span_);
    }

    TimeSearch& search_;
    TimeSpan span_;
  };
  // Set this while the caller leaves out revisions, and knows that the clock
  // did not jump between those that it adds. Otherwise the missing times would
  // look like a jump of the clock, and correct times could be ignored as wrong
  // ones.
  void set_sparse(bool sparse) { sparse_ = sparse; }
  // Whether the added times step back anywhere.
  bool steps_back() const { return steps_back_; }

  // The search has covered the revisions in (after, last]. Call it once.
  TimeBounds Finish(Revision after, Revision last);

  // Call this after Finish. Returns a revision that is certainly as old as the
  // wanted time, although that time may be ambiguous, or else 0. Say a clock
  // was set back from 18:00 to 9:00, and now shows 11:00. It has shown 10:00
  // twice, but both were at least an hour ago. If the clock has returned to
  // about 18:00 instead, the writes at the second 10:00 may be seconds old, and
  // this returns 0.
  Revision outlived() const { return outlived_; }

 private:
  // A step back, between two revisions with times.
  struct Step {
    Revision from_revision = {};
    int64_t from = 0;
    Revision to_revision = {};
    int64_t to = 0;
  };
  struct Run {
    // Records that the clock stepped back from the end of this run to `next`,
    // which is not yet part of `all`.
    void AddStep(const TimeSpan& next);

    TimeSpan all = {};
    std::optional<int64_t> before = {};  // the previous run's last time
    // Up to its first step, and from its last one.
    TimeSpan head = {};
    TimeSpan tail = {};
    std::optional<Step> first_step = {};
    std::optional<Step> last_step = {};
  };

  bool IsLate(const TimeSpan& span) const { return span.first_time > time_; }
  // `next` is the first time of the next run.
  void EndRun(const Run& run, std::optional<int64_t> next);
  void EndLateRun(const Run& run, std::optional<int64_t> next);
  void EndEarlyRun(const Run& run, std::optional<int64_t> next);
  // Whether the times of `run` are still far in the future, more than a day
  // after the clock stepped back from them to `next`. Those times then count as
  // wrong.
  bool StaysInFuture(const Run& run, int64_t next) const;
  void Doubt() { doubts_ = doubts_ || !first_late_.has_value(); }

  const int64_t time_;
  const int64_t now_;
  std::optional<Run> run_;
  // The first run, if it is late, until the next run has ended.
  std::optional<TimeSpan> leading_;
  // Whether the last late run could be an excursion, and was taken for one.
  bool late_fits_ = false;
  bool late_left_ = false;
  std::optional<Revision> last_early_;
  std::optional<Revision> first_late_;
  bool doubts_ = false;  // a time between those two does not count
  bool sparse_ = false;
  bool steps_back_ = false;
  Revision outlived_;
};

}  // namespace strata::engine
