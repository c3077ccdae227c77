#include "cmd/ctl/undo/session.h"

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/format.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/undo/atomic_job.h"
#include "cmd/ctl/undo/cluster_job.h"
#include "cmd/ctl/undo/fingerprint.h"
#include "cmd/ctl/undo/object_plan.h"
#include "cmd/ctl/undo/printer.h"
#include "cmd/history/show.h"
#include "cmd/history/undo_arguments.h"
#include "cmd/history/undo_printer.h"
#include "cmd/utl/common/progress.h"
#include "extras/kubernetes/manifest_printer.h"
#include "library/db/undo/driver.h"

namespace strata::ctl::undo {
namespace {

using history::kExitIncomplete;

// An undo whose plan is in a file.
class Session final : public strata::undo::Steps {
 public:
  Session(Context* context, Cluster cluster, const SessionOptions& options)
      : context_(*context),
        options_(options),
        path_(options.request.path),
        cluster_(cluster),
        printer_(options.json
                     ? Printer::Json(context->out)
                     : Printer::Text(options.request.for_kubectl ? context->err
                                                                 : context->out,
                                     context->program,
                                     context->connection_arguments,
                                     options.dry_run)),
        terminal_{.err = context->err,
                  .err_is_terminal = context->err_is_terminal} {}

  line::Outcome Run() {
    const Interrupts interrupts([this] { OnInterrupt(); });
    const Status opened = options_.resume ? OpenPlan() : NewPlan();
    stage_ = plan_ && plan_->started() ? Stage::kWriting : Stage::kShowing;
    if (interrupted_) OnInterrupt();
    RETURN_IF_ERROR(opened);
    line::Outcome outcome = ShowAndApply();
    const bool needed = plan_->started()
                            ? !plan_->finished()
                            : options_.resume || stage_ == Stage::kWriting;
    const bool kept = needed || !plan_->header().temporary;
    if (!kept) context_.env->Remove(path_).IgnoreError();
    if (shown_) printer_->Finish(*plan_, kept, outcome.status());
    return outcome;
  }

 private:
  enum class Stage { kPlanning, kShowing, kWriting };

  // Any thread. The plan is consistent at every instant, so the process can
  // just exit.
  void OnInterrupt() {
    interrupted_ = true;
    const Stage stage = stage_;
    // An archive's scratch store must be removed first.
    if (stage == Stage::kPlanning && !options_.request.archive.url.empty()) {
      return;
    }
    if (stage != Stage::kWriting && options_.request.temporary) {
      context_.env->Remove(path_).IgnoreError();
    }
    *context_.err << "\nError: interrupted; "
                  << (stage == Stage::kWriting ? ResumeAdvice()
                                               : "nothing was written")
                  << std::endl;
    std::_Exit(static_cast<int>(line::Exit::kInterrupted));
  }

  std::string ResumeAdvice() const {
    return Format("continue with: {} undo --resume {}{}", context_.program,
                  ShellWord(path_), context_.connection_arguments);
  }

  Status NewPlan() {
    utl::Progress progress(terminal_, "planning", "", 0);
    ASSIGN_OR_RETURN(plan_, MakePlan(context_, &cluster_, options_.request,
                                     [&](const std::string& text) {
                                       progress.Say(text);
                                       return interrupted_
                                                  ? Status(Code::kCanceled,
                                                           "interrupted")
                                                  : Status::Ok();
                                     }));
    // The open file suffices for a dry run, which a closed pipe may end.
    if (options_.dry_run && options_.request.temporary) {
      return context_.env->Remove(path_);
    }
    return Status::Ok();
  }

  // The plan's guards are revisions, which mean nothing in another history.
  Status OpenPlan() {
    ASSIGN_OR_RETURN(plan_, Plan::Open(context_.env, path_));
    ASSIGN_OR_RETURN(const auto now, cluster_.Header(plan_->header().any_key));
    if (now.cluster_id() != plan_->header().cluster_id) {
      return FailedPreconditionError(Format(
          "{} is a plan for cluster {}, but this is cluster {}; check "
          "--endpoints",
          path_, HexId(plan_->header().cluster_id), HexId(now.cluster_id())));
    }
    if (now.revision() < plan_->checkpoint().known_revision) {
      return FailedPreconditionError(
          Format("the cluster is at revision {}, but {} has seen revision {}; "
                 "check --endpoints, or start a new undo if it was restored",
                 now.revision(), path_, plan_->checkpoint().known_revision));
    }
    return CheckFingerprint();
  }

  Status CheckFingerprint() {
    const PlanHeader& header = plan_->header();
    const StatusOr<bool> same =
        MatchFingerprint(header.fingerprint, *cluster_.db(), header.revision);
    if (same.status().code() == Code::kFailedPrecondition) {
      return FailedPreconditionError(
          Format("{} is a plan for another cluster with the same ID: {}; check "
                 "--endpoints, or start a new undo if it was restored",
                 path_, same.status().message()));
    }
    if (same.ok() && !*same && !plan_->finished()) {
      *context_.err << "Warning: only the cluster ID shows that " << path_
                    << " is a plan for this cluster; check --endpoints\n";
    }
    return same.status();
  }

  // The plan lacks the values that it replaces. Once its revision is compacted,
  // the present ones stand in: any that differs is a conflict, and stays.
  StatusOr<std::optional<std::string>> ReplacedValue(const Change& change) {
    if (change.guard == 0) return std::optional<std::string>();
    auto read =
        cluster_.db()->Get(change.key, Revision(plan_->header().revision));
    if (read.status().reason() == Reason::kCompacted)
      read = cluster_.db()->Get(change.key);
    RETURN_IF_ERROR(read.status());
    return *read ? std::optional(std::string((**read)->value)) : std::nullopt;
  }

  Patches MakePatches() {
    if (!options_.patch) return {};
    return {std::bind_front(&Session::ReplacedValue, this), options_.values,
            history::PaletteFor({.is_terminal = context_.out_is_terminal,
                                 .variables = &context_.variables},
                                "auto")};
  }

  const std::string& obstacle() const override { return atomic_->obstacle(); }
  bool is_atomic() const { return obstacle().empty(); }

  Status LoadPlan() {
    ASSIGN_OR_RETURN(counts_, CountChanges(*plan_));
    return atomic_->Load(*plan_);
  }

  // The new plan takes the old one's place only when it is complete.
  Status Replan() override {
    PlanRequest request = options_.request;
    request.path += ".new";
    if (std::exchange(request.before_deletion, false))
      request.to_revision = plan_->header().target;
    ASSIGN_OR_RETURN(auto plan, MakePlan(context_, &cluster_, request,
                                         [](auto&) { return Status::Ok(); }));
    RETURN_IF_ERROR(plan->MoveTo(context_.env, path_));
    plan_ = std::move(plan);
    return LoadPlan();
  }

  Status Show() {
    RETURN_IF_ERROR(printer_->Show(*plan_, counts_, MakePatches()));
    shown_ = true;
    if (!is_atomic() && !options_.request.for_kubectl &&
        (counts_.writes > 0 || plan_->started()))
      printer_->NotAtomic(atomic_->obstacle());
    if (options_.json)
      *context_.err << history::SignatureText(plan_->header().by);
    for (const std::string& warning : plan_->header().warnings) {
      *context_.err << "Warning: " << warning << "\n";
    }
    return Status::Ok();
  }

  Status PrintManifests() {
    const PlanRequest& request = options_.request;
    kubernetes::ManifestPrinter printer(request.selection.root, context_.out,
                                        context_.err);
    for (ChangeReader reader = plan_->Remaining(); !reader.done();) {
      ASSIGN_OR_RETURN(const Change change, reader.Next());
      printer.Add(change);
    }
    const std::string& archive = request.archive.url;
    printer.Finish(
        Format(
            "{} undo {} --to {}{}{}{}", context_.program,
            plan_->header().arguments, plan_->header().target,
            request.keep_new ? " --keep-new" : "",
            archive.empty() ? "" : Format(" --archive {}", ShellWord(archive)),
            context_.connection_arguments),
        /*is_undo=*/true);
    return Status::Ok();
  }

  // As Db::Undo does, for a plan that nobody sees before it is applied.
  Status CheckEmptyPast() const {
    const PlanHeader& header = plan_->header();
    if (!options_.yes || options_.dry_run || options_.resume ||
        header.time.empty() || header.target != 1 ||
        counts_.by_action[static_cast<size_t>(Action::kDelete)] == 0)
      return Status::Ok();
    return strata::undo::EmptyPastError("undo with --to 1");
  }

  line::Outcome ShowAndApply() {
    atomic_.emplace(&cluster_, plan_->header().by);
    RETURN_IF_ERROR(LoadPlan());
    const Status driven =
        strata::undo::Drive(cluster_.db(), this, HowToDrive());
    if (failure_) return *failure_;
    RETURN_IF_ERROR(driven);
    if (options_.request.for_kubectl) return PrintManifests();
    if (options_.dry_run) return {};
    if (plan_->header().leaves_objects)
      return {history::ObjectsLeftError(), kExitIncomplete};
    if (!plan_->header().has_gap) return {};
    return {Status(Code::kAborted,
                   "the keys whose past is unknown were left as they are; all "
                   "others are restored"),
            kExitIncomplete};
  }

  strata::undo::DriveOptions HowToDrive() const {
    const PlanHeader& header = plan_->header();
    const bool is_fresh = !options_.resume && header.origin.empty();
    return {.dry_run = options_.dry_run || options_.request.for_kubectl,
            .asks = !options_.yes && counts_.writes > 0,
            .can_replan = is_fresh,
            .tries_atomic = counts_.writes > 0,
            .must_be_atomic = header.must_be_atomic,
            .past = Revision(is_fresh ? header.target : 0),
            .planned = Revision(header.revision)};
  }

  // Stops the driver if `outcome` is a failure, and remembers its exit status.
  Status StopIfFailed(line::Outcome outcome) {
    if (outcome.exit_code() == 0) return Status::Ok();
    failure_ = std::move(outcome);
    return Status(Code::kCanceled, "the undo has stopped");
  }

  Status StopIfAborted(const Status& status) {
    if (status.code() != Code::kAborted) return status;
    return StopIfFailed({status, kExitIncomplete});
  }

  // A plan that may be replaced is shown after its write.
  Status Announce(bool may_change) override {
    RETURN_IF_ERROR(CheckEmptyPast());
    return may_change ? Status::Ok() : Show();
  }

  Status Ask(Question question) override {
    return StopIfFailed(Confirm(context_, question == Question::kApply
                                              ? "Apply these changes?"
                                              : "Apply them anyway?"));
  }

  Status ForEachPut(
      const std::function<Status(const std::string&)>& visit) override {
    for (ChangeReader reader = plan_->Remaining(); !reader.done();) {
      ASSIGN_OR_RETURN(const Change change, reader.Next());
      if (strata::undo::IsPut(change.action))
        RETURN_IF_ERROR(visit(change.key));
    }
    return Status::Ok();
  }

  Status EndForPurge(const std::string& /*key*/, const Status& error) override {
    return StopIfAborted(error);
  }

  StatusOr<bool> BeginWriting() override {
    if (counts_.writes > 0 && (!options_.yes || options_.resume))
      RETURN_IF_ERROR(StopIfAborted(RecheckObjects(&cluster_, *plan_)));
    if (counts_.writes + counts_.left_different == 0 && !plan_->started())
      return false;
    stage_ = Stage::kWriting;
    if (counts_.writes > 0)
      *context_.err << "If this is interrupted, " << ResumeAdvice() << "\n";
    return true;
  }

  Status WriteWhole(const std::function<Status()>& replan) override {
    const Status written = atomic_->Write(options_.resume, replan);
    if (!shown_) {
      const Status shown = Show();
      if (!shown.ok() && written.ok() && is_atomic())
        return shown.WithContext("the undo has ended, but cannot be shown");
      if (written.ok()) RETURN_IF_ERROR(shown);
    } else if (!is_atomic()) {
      printer_->NotAtomic(atomic_->obstacle());
    }
    if (!written.ok()) return StopIfFailed(Conclude(written));
    if (!is_atomic()) stage_ = Stage::kShowing;
    return Status::Ok();
  }

  Status FinishWhole() override {
    const Status finished =
        atomic_->Finish(plan_.get(), std::bind_front(&Session::Report, this));
    if (finished.code() == Code::kAborted) return StopIfAborted(finished);
    return StopIfFailed(Conclude(finished));
  }

  Status WriteByKey() override {
    stage_ = Stage::kWriting;
    return StopIfFailed(ApplyByKey());
  }

  line::Outcome ApplyByKey() {
    // An earlier process may have sent it as one transaction.
    if (options_.resume && !plan_->started() &&
        !plan_->header().ranges.empty()) {
      Checkpoint in_doubt = plan_->checkpoint();
      in_doubt.undo_revision = in_doubt.known_revision;
      RETURN_IF_ERROR(plan_->Save(in_doubt));
    }
    SurvivalCheck survivors(plan_->header().intent_root);
    if (!plan_->finished()) RETURN_IF_ERROR(survivors.AddEarlier(*plan_));
    line::Outcome outcome = Conclude(ApplyWithProgress(&survivors));
    if (!plan_->finished()) return outcome;
    const auto deleted = survivors.FindDeleted(cluster_.db());
    RETURN_IF_ERROR(deleted.status().WithContext(
        "the undo is written, but its result cannot be checked"));
    for (const std::string& key : *deleted)
      printer_->NotWritten({.key = key}, Fate::kWritten);
    if (deleted->empty() || outcome.exit_code() != 0) return outcome;
    return {Status(Code::kAborted,
                   "some objects were deleted again; stop what deletes them, "
                   "restart kube-controller-manager, and repeat the undo"),
            kExitIncomplete};
  }

  Status ApplyWithProgress(SurvivalCheck* survivors) {
    uint64_t keys = 0;
    for (const Action action :
         {Action::kCreate, Action::kChange, Action::kDelete})
      keys += counts_.by_action[static_cast<size_t>(action)];
    utl::Progress progress(terminal_, "writing", keys == 1 ? "key" : "keys",
                           keys);
    return ApplyPlan(&cluster_, plan_.get(),
                     [&](const Change& change, Fate fate) {
                       Report(change, fate);
                       if (fate == Fate::kWritten) survivors->Add(change);
                       if (IsWrite(change.action) && !IsSecondWrite(change))
                         progress.Add(1);
                     });
  }

  void Report(const Change& change, Fate fate) {
    if (fate == Fate::kWritten) return;
    if (context_.err_is_terminal) *context_.err << "\r\x1b[K";
    printer_->NotWritten(change, fate);
  }

  line::Outcome Conclude(Status status) const {
    if (status.reason() == Reason::kNoSpace) {
      status =
          status.WithMessage(Format("{}; deleted values still count, so raise "
                                    "the prefix's limit or the quota",
                                    status.message()));
    }
    if (!status.ok())
      return status.WithMessage(
          Format("{}; {}", status.message(), ResumeAdvice()));
    const Checkpoint& done = plan_->checkpoint();
    if (done.conflicts + done.too_large + done.expired == 0) return {};
    return {Status(Code::kAborted,
                   Format("some keys were not written ({} in conflict, {} too "
                          "large{}); a new undo shows what still differs",
                          done.conflicts, done.too_large,
                          done.expired == 0
                              ? ""
                              : Format(", {} whose old version has expired and "
                                       "that you may want to delete",
                                       done.expired))),
            kExitIncomplete};
  }

  Context& context_;
  const SessionOptions& options_;
  const std::string path_;
  Cluster cluster_;
  const std::unique_ptr<Printer> printer_;
  const utl::Context terminal_;
  std::unique_ptr<Plan> plan_;
  Counts counts_;
  std::optional<AtomicJob> atomic_;
  std::optional<line::Outcome> failure_;  // of the step that stopped the driver
  bool shown_ = false;
  std::atomic<Stage> stage_ = Stage::kPlanning;
  std::atomic<bool> interrupted_ = false;
};

}  // namespace

line::Outcome RunSession(Context& context, const SessionOptions& options) {
  // Before interrupts are caught, because it may ask for a password.
  ASSIGN_OR_RETURN(const Cluster cluster, Cluster::Connect(&context));
  return Session(&context, cluster, options).Run();
}

}  // namespace strata::ctl::undo
