// Db::Undo: plans on any Db, in memory, and writes the plan.
#include "strata/undo.h"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "base/format.h"
#include "base/shortage.h"
#include "library/db/undo/applier.h"
#include "library/db/undo/atomic_write.h"
#include "library/db/undo/driver.h"
#include "library/db/undo/key_planner.h"
#include "strata/db.h"

namespace strata {
namespace undo {
namespace {

// The most that one transaction of an undo writes, unless the undo is atomic.
// It is below a server's default limit.
constexpr size_t kLibraryTxnBytes = 1 << 20;

UndoOutcome OutcomeOf(Fate fate) {
  switch (fate) {
    case Fate::kPending:
      return UndoOutcome::kNone;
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

// An undo whose plan is in memory.
class DbJob final : public Job, public Steps {
 public:
  DbJob(Db* db, const UndoOptions& options) : db_(*db), options_(options) {}

  StatusOr<UndoResult> Run(Revision to, std::optional<Timestamp> time) {
    result_.to = to;
    time_ = time;
    RETURN_IF_ERROR(Plan());
    RETURN_IF_ERROR(
        Drive(&db_, this,
              {.dry_run = options_.dry_run,
               .asks = options_.confirm != nullptr,
               .tries_atomic = options_.atomic != false,
               .must_be_atomic = options_.atomic == true,
               .atomic_advice = ". Select fewer keys, raise that limit, or "
                                "leave out `atomic` (--atomic)",
               .past = to,
               .planned = result_.from}));
    return std::move(result_);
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

 private:
  // To save memory, the plan is stored only once, as UndoResult::changes. These
  // are the further fields of each change that its write needs; see Change.
  struct Details {
    int64_t lease;
    int64_t deadline;
    int64_t guard;
  };

  Status Plan() {
    result_ = {.to = result_.to};
    details_.clear();
    bytes_ = 0;
    // The past is opened first, so that the present cannot be older than it.
    // The views keep a compaction from discarding either revision.
    ASSIGN_OR_RETURN(const ReadView past, db_.NewPartialView(result_.to));
    ASSIGN_OR_RETURN(const ReadView present, db_.NewView());
    result_.from = present.revision();
    const KeyBounds keys = KeyBounds::Of(options_);
    const Duration past_time = time_.value_or(Timestamp()).time_since_epoch();
    auto ranges = PlanChanges({.past = {&db_, result_.to},
                               .present = {&db_, result_.from},
                               .keep_new = options_.keep_new,
                               .past_time = past_time.count()},
                              {&keys, 1}, std::bind_front(&DbJob::Add, this));
    if (ranges.ok()) return Prepare(*std::move(ranges));
    const Status& error = ranges.status();
    if (error.reason() != Reason::kCompacted) return error;
    // An embedded store and a server word this error differently. Repeat the
    // failure with a get to obtain this store's own message, and add the
    // planner's hint, which says what part of the history is unknown.
    const Status own = db_.Get(KeyAfter(keys.begin), result_.to).status();
    return own.reason() == Reason::kCompacted ? own.WithHint(error.hint())
                                              : error;
  }

  Status Prepare(std::vector<KeyBounds> ranges) {
    if (options_.atomic == false) return Status::Ok();
    WholePlan plan = {.from = result_.from,
                      .ranges = std::move(ranges),
                      .keep_new = options_.keep_new};
    plan.changes.reserve(details_.size());
    for (size_t i = 0; i < details_.size(); ++i) {
      const UndoChange& listed = result_.changes[i];
      plan.changes.push_back({listed.action, listed.key,
                              listed.after ? *listed.after : std::string_view(),
                              details_[i].lease, details_[i].deadline,
                              details_[i].guard});
    }
    RETURN_IF_ERROR(write_.Prepare(std::move(plan)));
    result_.atomic = obstacle().empty();
    return Status::Ok();
  }

  const std::string& obstacle() const override { return write_.obstacle(); }

  Status Ask(Question /*question*/) override {
    if (options_.confirm(result_)) return Status::Ok();
    return Status(Code::kCanceled,
                  "the undo was not confirmed; nothing was written");
  }

  Status ForEachPut(
      const std::function<Status(const std::string&)>& visit) override {
    for (const UndoChange& change : result_.changes) {
      if (IsPut(change.action)) RETURN_IF_ERROR(visit(change.key));
    }
    return Status::Ok();
  }

  Status EndForPurge(const std::string& key, const Status& /*error*/) override {
    for (UndoChange& change : result_.changes) {
      if (IsPut(change.action) && change.key == key)
        change.outcome = UndoOutcome::kConflict;
    }
    result_.conflicts = {key};
    result_.complete = false;
    return Status::Ok();
  }

  Status WriteWhole(const std::function<Status()>& replan) override {
    ASSIGN_OR_RETURN(whole_, write_.Commit(replan));
    result_.atomic = obstacle().empty();
    return Status::Ok();
  }

  Status Replan() override { return Plan(); }

  Status FinishWhole() override {
    for (size_t i = 0; i < whole_.fates.size(); ++i)
      result_.changes[i].outcome = OutcomeOf(whole_.fates[i]);
    result_.written = std::ranges::count(whole_.fates, Fate::kWritten);
    result_.complete = result_.complete && whole_.committed;
    result_.revision = whole_.revision;
    result_.conflicts = std::move(whole_.conflicts);
    return Status::Ok();
  }

  Status WriteByKey() override {
    Status applied = ApplyChanges(&db_, this,
                                  {.max_ops = SIZE_MAX,
                                   .max_bytes = kLibraryTxnBytes,
                                   .past = result_.to,
                                   .planned = result_.from});
    if (applied.ok() || result_.written == 0) return applied;
    std::string hint = applied.hint();
    hint += hint.empty() ? "" : "; ";
    return applied.WithHint(
        Format("{}the undo has restored {}{}; undo to revision {} to finish "
               "it, or to {} to reverse it",
               hint, result_.written, result_.written == 1 ? " key" : " keys",
               result_.to, result_.from));
  }

  Status CheckDelete() const {
    if (!time_ || result_.to > Revision(1) || options_.dry_run ||
        options_.confirm != nullptr)
      return Status::Ok();
    return EmptyPastError("undo to the revision 1");
  }

  Status Add(Change change) {
    if (change.action == Action::kDelete) RETURN_IF_ERROR(CheckDelete());
    bytes_ += sizeof(UndoChange) + sizeof(Details) + change.key.size() +
              change.value.size() +
              (change.current ? change.current->size() : 0);
    if (bytes_ > options_.max_bytes) {
      return ResourceExhaustedError(
          "the undo's plan exceeds `max_bytes` (--max-bytes), and nothing was "
          "written; select fewer keys, or raise that limit");
    }
    if (change.action == Action::kLock) {
      result_.locks.push_back(std::move(change.key));
      return Status::Ok();
    }
    if (change.action == Action::kUnknown || IsLeftDifferent(change))
      result_.complete = false;
    details_.push_back({change.lease, change.deadline, change.guard});
    result_.changes.push_back(Listed(std::move(change)));
    return Status::Ok();
  }

  Db& db_;
  const UndoOptions& options_;
  std::optional<Timestamp> time_;  // if that has selected the revision
  AtomicWrite write_{&db_};
  AtomicWrite::Outcome whole_;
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
      "create",  "change",  "delete", "keep",  "lease_gone",
      "expired", "unknown", "lock",   "leave", "controlled"};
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
  // In some calls the revision 0 means the present, and in others the empty
  // store. A wrong guess here would do nothing, or delete every selected key.
  if (to <= Revision()) {
    return InvalidArgumentError(
        "an undo needs a positive revision, or a time; to go back to before "
        "the store's first write, undo to revision 1");
  }
  return undo::DbJob(this, options).Run(to, std::nullopt);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

StatusOr<UndoResult> Db::Undo(Timestamp to, const UndoOptions& options) try {
  ASSIGN_OR_RETURN(const Revision revision, RevisionAt(to));
  return undo::DbJob(this, options).Run(revision, to);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

}  // namespace strata
