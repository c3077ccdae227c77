// Db::Undo: the planner and the applier on any Db, with the plan in memory.
#include "strata/undo.h"

#include <array>
#include <new>
#include <utility>

#include "base/loop/lazy_loop.h"
#include "base/shortage.h"
#include "db/session_lease.h"
#include "db/undo/applier.h"
#include "db/undo/planner.h"
#include "strata/db.h"

namespace strata {
namespace undo {
namespace {

// Within a server's default limit, and enough to make most undos atomic.
constexpr size_t kLibraryTxnBytes = 1 << 20;

UndoOutcome OutcomeOf(Fate fate) {
  switch (fate) {
    case Fate::kWritten:
      return UndoOutcome::kWritten;
    case Fate::kTooLarge:
      return UndoOutcome::kTooLarge;
    case Fate::kLeaseGone:
      return UndoOutcome::kLeaseGone;
    case Fate::kExpired:
      return UndoOutcome::kExpired;
    default:
      return UndoOutcome::kConflict;
  }
}

StatusOr<Deadlines> DeadlinesIn(const StatusOr<ReadView>& view,
                                const std::vector<std::string>& keys) {
  RETURN_IF_ERROR(view.status());
  const std::vector<std::string_view> names(keys.begin(), keys.end());
  ASSIGN_OR_RETURN(const auto found, view->GetDeadlines(names));
  Deadlines deadlines;
  for (size_t i = 0; i < found.size(); ++i) {
    if (found[i])
      deadlines[keys[i]] = Duration(found[i]->time_since_epoch()).count();
  }
  return deadlines;
}

// A deleted lock would get a second holder, and a restored one has none.
Status VisitUnlessLock(const KeyDiff& key, const VisitKey& visit) {
  if (api::IsLock(key.after ? **key.after : **key.before)) return Status::Ok();
  return visit(key.before ? &**key.before : nullptr,
               key.after ? &**key.after : nullptr);
}

Status VisitOneKey(const ReadView& past, const ReadView& present,
                   const std::string& name, const VisitKey& visit) {
  KeyDiff key;
  ASSIGN_OR_RETURN(key.before, past.Get(name));
  ASSIGN_OR_RETURN(key.after, present.Get(name));
  return key.before || key.after ? VisitUnlessLock(key, visit) : Status::Ok();
}

class DbJob final : public Job {
 public:
  DbJob(Db* db, const UndoOptions& options) : db_(*db), options_(options) {}

  StatusOr<UndoResult> Run(Revision to, Duration past_time) {
    result_.to = to;
    RETURN_IF_ERROR(Plan(past_time));
    if (options_.dry_run) return std::move(result_);
    if (options_.confirm != nullptr && !options_.confirm(result_)) {
      return Status(Code::kCanceled,
                    "the undo was not confirmed; nothing was written");
    }
    Status applied = ApplyChanges(this, {.clock = clock_.get(),
                                         .max_ops = SIZE_MAX,
                                         .max_bytes = kLibraryTxnBytes});
    if (applied.ok()) return std::move(result_);
    if (result_.written == 0) return applied;
    std::string hint = applied.hint();
    hint += hint.empty() ? "" : "; ";
    return applied.WithHint(
        hint + "the undo has restored " + std::to_string(result_.written) +
        " keys; undo to revision " + std::to_string(to.value()) +
        " to finish it, or to " + std::to_string(result_.from.value()) +
        " to reverse it");
  }

  StatusOr<std::optional<Change>> Next() override {
    if (next_ == details_.size()) return std::optional<Change>();
    const UndoChange& listed = result_.changes[next_];
    const Details& details = details_[next_++];
    return std::optional(Change{.action = listed.action,
                                .key = listed.key,
                                .value = listed.after.value_or(""),
                                .lease = details.lease,
                                .deadline = details.deadline,
                                .guard = details.guard});
  }
  uint64_t position() const override { return next_; }
  void Report(const Change& change, Fate fate) override {
    while (result_.changes[reported_].key != change.key) ++reported_;
    result_.changes[reported_].outcome = OutcomeOf(fate);
  }
  Status Save(const Checkpoint& done) override {
    result_.written = done.written;
    if (done.conflicts + done.too_large + done.expired > 0)
      result_.complete = false;
    return Status::Ok();
  }

  StatusOr<TxnResult> Txn(const TxnRequest& request) override {
    return db_.Txn(request);
  }
  StatusOr<std::optional<Record>> Get(const std::string& key) override {
    return db_.Get(key);
  }
  StatusOr<bool> HasDeadline(const std::string& key) override {
    ASSIGN_OR_RETURN(const Deadlines found, DeadlinesIn(db_.NewView(), {key}));
    return !found.empty();
  }
  StatusOr<bool> HasLease(int64_t id) override {
    const Status found = db_.GetLease(LeaseId(id)).status();
    if (found.code() == Code::kNotFound) return false;
    // The lease may also have keys that this user cannot read.
    if (found.code() != Code::kPermissionDenied) RETURN_IF_ERROR(found);
    return true;
  }

 private:
  // What a Change has, and an UndoChange lacks.
  struct Details {
    int64_t lease;
    int64_t deadline;
    int64_t guard;
  };

  // The views hold both revisions against a compaction.
  Status Plan(Duration past_time) {
    ASSIGN_OR_RETURN(const ReadView past, db_.NewPartialView(result_.to));
    ASSIGN_OR_RETURN(const ReadView present, db_.NewView());
    result_.from = present.revision();
    const api::KeyBounds keys = api::KeyBounds::Of(options_);
    if (keys.empty()) return Status::Ok();
    Status planned = PlanChanges(
        {.gaps = api::GapsAt(db_, result_.to),
         .changes = api::ChangesBetween(&db_, result_.to, result_.from),
         .visit = std::bind_front(&DbJob::VisitWritten, this),
         .visit_one = std::bind_front(VisitOneKey, past, present),
         .past_deadlines = std::bind_front(DeadlinesIn, past),
         .present_deadlines = std::bind_front(DeadlinesIn, present),
         .has_lease = std::bind_front(&DbJob::HasLease, this),
         .keep_new = options_.keep_new,
         .wall_time = clock_->WallNow(),
         .past_time = past_time.count()},
        {&keys, 1}, std::bind_front(&DbJob::Add, this));
    if (planned.reason() != Reason::kCompacted) return planned;
    // The store's own error knows whether it is an embedded one.
    const Status own = db_.Get(api::KeyAfter(keys.begin), result_.to).status();
    return own.reason() == Reason::kCompacted ? own.WithHint(planned.hint())
                                              : planned;
  }

  Status VisitWritten(const api::KeyBounds& keys, const VisitKey& visit) {
    DiffIterator diff = db_.Diff({.begin = keys.begin,
                                  .end = keys.end,
                                  .from = result_.to,
                                  .to = result_.from,
                                  .rewritten = true});
    for (const KeyDiff& key : diff)
      RETURN_IF_ERROR(VisitUnlessLock(key, visit));
    return diff.status();
  }

  Status Add(Change change) {
    bytes_ += sizeof(UndoChange) + sizeof(Details) + change.key.size() +
              change.value.size() +
              (change.current ? change.current->size() : 0);
    if (bytes_ > options_.max_bytes) {
      return ResourceExhaustedError(
          "the undo's plan exceeds max_bytes, and nothing was written; select "
          "fewer keys, or raise that limit");
    }
    if (change.action == Action::kUnknown || IsLeftDifferent(change))
      result_.complete = false;
    details_.push_back({change.lease, change.deadline, change.guard});
    UndoChange& listed = result_.changes.emplace_back();
    listed.action = change.action;
    listed.key = std::move(change.key);
    listed.before = std::move(change.current);
    if (change.action == Action::kUnknown) {
      listed.gap = std::move(change.value);
    } else if (IsPut(change.action)) {
      listed.after = std::move(change.value);
    }
    return Status::Ok();
  }

  Db& db_;
  const UndoOptions& options_;
  const std::unique_ptr<Loop> clock_ = NewLazyLoop("strata-clock");
  UndoResult result_;
  std::vector<Details> details_;  // one for each of result_.changes
  uint64_t bytes_ = 0;
  size_t next_ = 0;
  size_t reported_ = 0;
};

}  // namespace
}  // namespace undo

const char* UndoActionName(UndoAction action) {
  constexpr std::array<const char*, undo::kActions> kNames = {
      "create", "change", "delete", "keep", "lease_gone", "expired", "unknown"};
  const auto index = static_cast<size_t>(action);
  return index < kNames.size() ? kNames[index] : "";
}

const char* UndoOutcomeName(UndoOutcome outcome) {
  constexpr std::array kNames = {"",          "written",    "conflict",
                                 "too_large", "lease_gone", "expired"};
  const auto index = static_cast<size_t>(outcome);
  return index < kNames.size() ? kNames[index] : "";
}

StatusOr<UndoResult> Db::Undo(Revision to, const UndoOptions& options) try {
  // Elsewhere 0 is the present or the empty store, and neither is a safe guess.
  if (to <= Revision()) {
    return InvalidArgumentError("an undo needs a positive revision, or a time");
  }
  return undo::DbJob(this, options).Run(to, Duration::zero());
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

StatusOr<UndoResult> Db::Undo(Timestamp to, const UndoOptions& options) try {
  ASSIGN_OR_RETURN(const Revision revision, RevisionAt(to));
  return undo::DbJob(this, options).Run(revision, to.time_since_epoch());
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

}  // namespace strata
