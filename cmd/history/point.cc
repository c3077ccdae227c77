#include "cmd/history/point.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/cli/point_in_time.h"
#include "base/format.h"
#include "base/numbers.h"
#include "cmd/history/coverage.h"
#include "engine/errors.h"
#include "engine/stamp.h"
#include "library/db/key_intervals.h"
#include "library/db/timed_view.h"

namespace strata::history {
namespace {

StatusOr<Revision> NewestRevision(const Db& db, std::string_view key) {
  ASSIGN_OR_RETURN(const RangeResult now,
                   db.Range({.range = {.key = key}, .count_only = true}));
  return now.revision;
}

// Names the keys whose history reaches furthest. REQUIRES: there is a gap
std::string WhereHistoryBegins(const Db& db,
                               const std::vector<HistoryGap>& gaps) {
  const HistoryGap& gap =
      *std::ranges::min_element(gaps, {}, &HistoryGap::oldest_revision);
  if (!IsAvoidable(gap)) return gap.ToString();
  return Format("{}; {}",
                IsPlainCompaction(gap)
                    ? Format("the history begins at {}", OldestPointText(gap))
                    : gap.ToString(),
                HowToKeepMore(db));
}

Status CheckAnyKnown(const Db& db, const KeyBounds& keys, Revision revision) {
  ASSIGN_OR_RETURN(const auto gaps, GapsAt(db, revision)(keys));
  if (gaps.empty() || gaps.back().end != keys.end) return Status::Ok();
  std::string_view next = keys.begin;
  for (const HistoryGap& gap : gaps) {
    if (gap.begin != next) return Status::Ok();
    next = gap.end;
  }
  // A single key may still have versions in a gap.
  if (api::IsOneKey(keys)) {
    ASSIGN_OR_RETURN(const ReadView view, db.NewPartialView(revision));
    return view.Get(keys.begin).status();
  }
  return errors::Compacted();
}

// The version with which a key's history begins is known for all of its life,
// although the times of the revisions in between are gone. Returns its revision
// if it had been written by `time`, and otherwise 0.
Revision OldestVersionAt(const Db& db, const KeyBounds& key, Timestamp time) {
  const auto gaps = GapsAt(db, Revision(1), Revision(INT64_MAX))(key);
  if (!gaps.ok() || gaps->empty()) return {};
  // History only reads, but a released signature cannot become const.
  const auto oldest = const_cast<Db&>(db).History(
      key.begin, {1, gaps->front().oldest_revision});
  if (!oldest.ok() || oldest->empty()) return {};
  const WatchedChange& put = oldest->front();
  return !put.is_delete && put.time && *put.time <= time ? put.kv->mod_revision
                                                         : Revision();
}

Status ExplainPoint(const Status& error, const Db& db, const Point& point,
                    const KeyBounds& keys) {
  const std::string subject =
      point.time ? Format("the state at {}", text::LocalTimeText(*point.time))
                 : Format("revision {}", point.revision);
  switch (error.reason()) {
    case Reason::kCompacted: {
      ASSIGN_OR_RETURN(const auto gaps,
                       GapsAt(db, Revision(1), Revision(INT64_MAX))(keys));
      if (gaps.empty()) return error;
      return errors::Compacted().WithMessage(Format(
          "{} has been compacted: {}", subject, WhereHistoryBegins(db, gaps)));
    }
    case Reason::kFutureRevision: {
      ASSIGN_OR_RETURN(const Revision newest, NewestRevision(db, keys.begin));
      return error.WithMessage(Format(
          "{} is in the future: the store is at revision {}", subject, newest));
    }
    case Reason::kAmbiguousTime:
    case Reason::kTimeNotRecorded:
    case Reason::kTimesUnsupported:
      return error.WithMessage(
          Format("{} ({} takes a revision too)", error.message(), point.flag));
    default:
      return error;
  }
}

Status ParsePoint(const std::string& word, Tense tense, bool bounds_span,
                  Point* point) {
  *point = {.flag = point->flag};
  if (const auto number = ParseInteger<int64_t>(word)) {
    point->revision = Revision(*number);
    return *number > 0 ? Status::Ok()
                       : InvalidArgumentError("the first revision is 1");
  }
  ASSIGN_OR_RETURN(const PointInTime time, text::ParseTimeFlag(word, tense));
  const bool before = bounds_span && time.form == PointInTime::Form::kDay;
  point->time = engine::TimestampOf(time.nanos - (before ? 1 : 0));
  point->text = word;
  return Status::Ok();
}

line::Flag* AddFlagOfPoint(const std::string& name, Point* point,
                           const std::string& help, line::Flags* flags,
                           Tense tense, bool bounds_span) {
  point->flag = "--" + name;
  return flags->AddCustom(
      name, "", help,
      [point, tense, bounds_span](const std::string& word) {
        return ParsePoint(word, tense, bounds_span, point);
      },
      line::Kind::kText);
}

}  // namespace

Point EndOfSpan(const Point& begin, Point end) {
  const int64_t now = text::SystemNanos();
  const auto first = ParsePointInTime(begin.text, now, Tense::kPast);
  const auto last = ParsePointInTime(end.text, now, Tense::kPast);
  if (!first.ok() || !last.ok() || first->form != last->form) return end;
  if (last->form == PointInTime::Form::kDay && last->nanos == first->nanos) {
    end.time = engine::TimestampOf(last->day_end - 1);
  } else if (last->form == PointInTime::Form::kTimeOfDay &&
             last->nanos >= first->nanos) {
    end.time = engine::TimestampOf(last->nanos);
  }
  return end;
}

line::Flag* AddPointFlag(const std::string& name, Point* point,
                         const std::string& help, line::Flags* flags,
                         Tense tense) {
  return AddFlagOfPoint(name, point, help, flags, tense, /*bounds_span=*/false);
}

line::Flag* AddSpanFlag(const std::string& name, Point* point,
                        const std::string& help, line::Flags* flags,
                        Tense tense) {
  return AddFlagOfPoint(name, point, help, flags, tense, /*bounds_span=*/true);
}

StatusOr<Revision> ResolvePoint(const Db& db, const Point& point,
                                const KeyBounds& keys) {
  if (!point.given()) return NewestRevision(db, keys.begin);
  StatusOr<Revision> revision =
      point.time ? db.RevisionAt(*point.time) : point.revision;
  const Status status =
      revision.ok() ? CheckAnyKnown(db, keys, *revision) : revision.status();
  if (status.ok()) return revision;
  if (status.reason() == Reason::kCompacted && point.time &&
      api::IsOneKey(keys)) {
    const Revision oldest = OldestVersionAt(db, keys, *point.time);
    if (oldest > Revision()) return oldest;
  }
  return ExplainPoint(status, db, point, keys);
}

StatusOr<ReadView> ViewAt(const Db& db, const Point& point,
                          const KeyRange& range) {
  ASSIGN_OR_RETURN(const Revision revision,
                   ResolvePoint(db, point, KeyBounds::Of(range)));
  ASSIGN_OR_RETURN(ReadView view, db.NewPartialView(revision));
  return point.time ? api::WithoutExpiredKeys(view, *point.time) : view;
}

}  // namespace strata::history
