#include "cmd/history/point.h"

#include <chrono>

#include "base/numbers.h"
#include "cmd/text/point_in_time.h"
#include "db/reads.h"

namespace strata::history {
namespace {

Status ParsePoint(const std::string& word, Point* point) {
  if (const auto number = ParseInteger<int64_t>(word)) {
    point->revision = Revision(*number);
    point->time.reset();
    return *number > 0 ? Status::Ok()
                       : InvalidArgumentError("the first revision is 1");
  }
  const Duration now = std::chrono::system_clock::now().time_since_epoch();
  ASSIGN_OR_RETURN(const text::PointInTime time,
                   text::ParseLocalPointInTime(word, now.count()));
  point->time = Timestamp(Duration(time.nanos));
  return Status::Ok();
}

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

}  // namespace

line::Flag* AddPointFlag(const std::string& name, Point* point,
                         const std::string& help, line::Flags* flags) {
  point->flag = "--" + name;
  return flags->AddCustom(
      name, "", help,
      [point](const std::string& word) { return ParsePoint(word, point); },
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

}  // namespace strata::history
