#include "cmd/ctl/undo/session.h"

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "cmd/ctl/live/interrupts.h"
#include "cmd/ctl/undo/cluster_job.h"
#include "cmd/ctl/undo/printer.h"
#include "cmd/history/show.h"
#include "cmd/utl/progress.h"

namespace strata::ctl::undo {
namespace {

class Session {
 public:
  Session(Context* context, const SessionOptions& options)
      : context_(*context),
        options_(options),
        path_(options.request.path),
        cluster_(context),
        printer_(options.json ? Printer::Json(context->out)
                              : Printer::Text(context->out, context->program,
                                              context->connection_arguments,
                                              options.dry_run)),
        terminal_{.err = context->err,
                  .err_is_terminal = context->err_is_terminal} {}

  line::Outcome Run() {
    RETURN_IF_ERROR(context_.channel().status());  // may ask for a password
    const Interrupts interrupts([this] { OnInterrupt(); });
    const Status opened = options_.resume ? OpenPlan() : NewPlan();
    stage_ = plan_ && plan_->started() ? Stage::kWriting : Stage::kShowing;
    if (interrupted_) OnInterrupt();
    RETURN_IF_ERROR(opened);
    line::Outcome outcome = ShowAndApply();
    const bool needed = plan_->started() ? !plan_->finished() : options_.resume;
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
    return "continue with: " + context_.program + " undo --resume " +
           ShellWord(path_) + context_.connection_arguments;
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
      return FailedPreconditionError(
          path_ + " is a plan for cluster " +
          HexId(plan_->header().cluster_id) + ", but this is cluster " +
          HexId(now.cluster_id()) + "; check --endpoints");
    }
    if (now.revision() < plan_->checkpoint().known_revision) {
      return FailedPreconditionError(
          "the cluster is at revision " + std::to_string(now.revision()) +
          ", but " + path_ + " has seen revision " +
          std::to_string(plan_->checkpoint().known_revision) +
          "; check --endpoints, or start a new undo if it was restored");
    }
    return CheckFingerprint();
  }

  Status CheckFingerprint() {
    const PlanHeader& header = plan_->header();
    const StatusOr<bool> same =
        MatchFingerprint(header.fingerprint, &cluster_, header.revision);
    if (same.status().code() == Code::kFailedPrecondition) {
      return FailedPreconditionError(
          path_ + " is a plan for another cluster with the same ID: " +
          same.status().message() +
          "; check --endpoints, or start a new undo if it was restored");
    }
    if (same.ok() && !*same) {
      *context_.err << "Warning: only the cluster ID shows that " << path_
                    << " is a plan for this cluster; check --endpoints\n";
    }
    return same.status();
  }

  // The plan lacks the values that it replaces. Once its revision is compacted,
  // the present ones stand in: any that differs is a conflict, and stays.
  StatusOr<std::optional<std::string>> ReplacedValue(const Change& change) {
    if (change.guard == 0) return std::optional<std::string>();
    auto read = cluster_.Get(change.key, plan_->header().revision);
    if (read.status().reason() == Reason::kCompacted)
      read = cluster_.Get(change.key, 0);
    RETURN_IF_ERROR(read.status());
    return *read ? std::optional((*read)->value()) : std::nullopt;
  }

  Patches MakePatches() {
    if (!options_.patch) return {};
    return {std::bind_front(&Session::ReplacedValue, this), options_.values,
            history::PaletteFor({.is_terminal = context_.out_is_terminal,
                                 .variables = &context_.variables},
                                "auto")};
  }

  line::Outcome ShowAndApply() {
    ASSIGN_OR_RETURN(const Counts counts, CountChanges(*plan_));
    RETURN_IF_ERROR(printer_->Show(*plan_, counts, MakePatches()));
    shown_ = true;
    for (const std::string& warning : plan_->header().warnings) {
      *context_.err << "Warning: " << warning << "\n";
    }
    if (options_.dry_run) return {};
    line::Outcome outcome;
    if (!options_.yes && counts.writes > 0)
      outcome = Confirm(context_, "Apply these changes?");
    if (outcome.exit_code() == 0 &&
        (counts.writes + counts.left_different > 0 || plan_->started())) {
      outcome = Apply(counts.writes);
    }
    if (outcome.exit_code() != 0 || !plan_->header().has_gap) {
      return outcome;
    }
    return {Status(Code::kAborted,
                   "the keys whose past is unknown were left as they are; all "
                   "others are restored"),
            kExitNotWritten};
  }

  line::Outcome Apply(uint64_t writes) {
    stage_ = Stage::kWriting;
    if (writes > 0) {
      *context_.err << "If this is interrupted, " << ResumeAdvice() << "\n";
    }
    utl::Progress progress(terminal_, "writing", writes == 1 ? "key" : "keys",
                           writes);
    Status status =
        ApplyPlan(&cluster_, plan_.get(), [&](const Change& change, Fate fate) {
          if (fate != Fate::kWritten) {
            if (context_.err_is_terminal) *context_.err << "\r\x1b[K";
            printer_->NotWritten(change, fate);
          }
          if (IsWrite(change.action)) progress.Add(1);
        });
    if (!status.ok()) {
      if (status.reason() == Reason::kNoSpace) {
        status = status.WithMessage(status.message() +
                                    "; deleted values still count, so raise "
                                    "the prefix's limit or the quota");
      }
      if (!plan_->started()) return status;
      return status.WithMessage(status.message() + "; " + ResumeAdvice());
    }
    const Checkpoint& done = plan_->checkpoint();
    if (done.conflicts + done.too_large + done.expired == 0) return {};
    return {
        Status(Code::kAborted,
               "some keys were not written (" + std::to_string(done.conflicts) +
                   " in conflict, " + std::to_string(done.too_large) +
                   " too large" +
                   (done.expired == 0 ? ""
                                      : ", " + std::to_string(done.expired) +
                                            " whose old version has expired "
                                            "and that you may want to delete") +
                   "); a new undo shows what still differs"),
        kExitNotWritten};
  }

  Context& context_;
  const SessionOptions& options_;
  const std::string path_;
  Cluster cluster_;
  const std::unique_ptr<Printer> printer_;
  const utl::Context terminal_;
  std::unique_ptr<Plan> plan_;
  bool shown_ = false;
  std::atomic<Stage> stage_ = Stage::kPlanning;
  std::atomic<bool> interrupted_ = false;
};

}  // namespace

line::Outcome RunSession(Context& context, const SessionOptions& options) {
  return Session(&context, options).Run();
}

}  // namespace strata::ctl::undo
