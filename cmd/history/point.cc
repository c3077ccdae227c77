#include "cmd/history/point.h"

#include <chrono>

#include "base/numbers.h"
#include "cmd/text/point_in_time.h"
#include "db/reads.h"
#include "db/timed_view.h"

namespace strata::history {
namespace {

StatusOr<Revision> NewestRevision(const Db& db, std::string_view key) {
  ASSIGN_OR_RETURN(const RangeResult now,
                   db.Range({.range = {.key = key}, .count_only = true}));
  return now.revision;
}

Status ExplainPoint(const Status& error, const Db& db, const Point& point,
                    std::string_view key) {
  const std::string subject =
      point.time ? "the state at " + text::LocalTimeText(*point.time)
                 : "revision " + std::to_string(point.revision.value());
  switch (error.reason()) {
    case Reason::kCompacted: {
      ASSIGN_OR_RETURN(const Revision newest, NewestRevision(db, key));
      ASSIGN_OR_RETURN(const Revision oldest,
                       api::FindOldestRevision(db, key, newest));
      return error.WithMessage(
          subject + " has been compacted: the history begins at revision " +
          std::to_string(oldest.value()));
    }
    case Reason::kFutureRevision: {
      ASSIGN_OR_RETURN(const Revision newest, NewestRevision(db, key));
      return error.WithMessage(subject +
                               " is in the future: the store is at revision " +
                               std::to_string(newest.value()));
    }
    case Reason::kAmbiguousTime:
    case Reason::kTimeNotRecorded:
    case Reason::kTimesUnsupported:
      return error.WithMessage(error.message() + " (" + point.flag +
                               " takes a revision too)");
    default:
      return error;
  }
}

Status ParsePoint(const std::string& word, Tense tense, Point* point) {
  *point = {.flag = point->flag};
  if (const auto number = ParseInteger<int64_t>(word)) {
    point->revision = Revision(*number);
    return *number > 0 ? Status::Ok()
                       : InvalidArgumentError("the first revision is 1");
  }
  ASSIGN_OR_RETURN(const PointInTime time, text::ParseTimeFlag(word, tense));
  point->time = Timestamp(Duration(time.nanos));
  point->text = word;
  return Status::Ok();
}

}  // namespace

Point EndOfSpan(const Point& begin, Point end) {
  const int64_t now = text::SystemNanos();
  const auto first = ParsePointInTime(begin.text, now, Tense::kPast);
  const auto last = ParsePointInTime(end.text, now, Tense::kPast);
  if (!first.ok() || !last.ok() || first->form != last->form) return end;
  if (last->form == PointInTime::Form::kDay && last->nanos == first->nanos) {
    end.time = Timestamp(Duration(last->day_end - 1));
  } else if (last->form == PointInTime::Form::kTimeOfDay &&
             last->nanos >= first->nanos) {
    end.time = Timestamp(Duration(last->nanos));
  }
  return end;
}

line::Flag* AddPointFlag(const std::string& name, Point* point,
                         const std::string& help, line::Flags* flags,
                         Tense tense) {
  point->flag = "--" + name;
  return flags->AddCustom(
      name, "", help,
      [point, tense](const std::string& word) {
        return ParsePoint(word, tense, point);
      },
      line::Kind::kText);
}

StatusOr<Revision> ResolvePoint(const Db& db, const Point& point,
                                std::string_view key) {
  if (!point.given()) return NewestRevision(db, key);
  StatusOr<Revision> revision =
      point.time ? db.RevisionAt(*point.time) : point.revision;
  const Status status = revision.ok() ? api::CheckReadable(db, key, *revision)
                                      : revision.status();
  if (status.ok()) return revision;
  return ExplainPoint(status, db, point, key);
}

StatusOr<ReadView> ViewAt(const Db& db, const Point& point,
                          std::string_view key) {
  ASSIGN_OR_RETURN(const Revision revision, ResolvePoint(db, point, key));
  ASSIGN_OR_RETURN(ReadView view, db.NewView(revision));
  return point.time ? api::WithoutExpiredKeys(view, *point.time) : view;
}

}  // namespace strata::history
