#include "cmd/utl/archive/archive_session.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/random.h"
#include "cmd/common/archive_flags.h"
#include "cmd/ctl/live/interrupts.h"

namespace strata::utl {

ArchiveSession::ArchiveSession(const Context& context)
    : context_(context), clock_(NewThreadedLoop("clock")) {}

void ArchiveSession::AddFlags(ArchiveOptions* options, Command* command) {
  command->positionals
      .Add("URL", &options->url, "file:///directory or s3://bucket/prefix")
      ->required = true;
  command->flags.Group("Access to the archive");
  line::AddArchiveAccessFlags(options, &command->flags);
}

line::Outcome ArchiveSession::Run(const Context& context,
                                  const ArchiveOptions& options,
                                  const Work& work) {
  ArchiveSession session(context);
  ASSIGN_OR_RETURN(
      archive::OpenedArchive opened,
      archive::OpenArchive(options, {.env = context.env,
                                     .clock = session.clock_.get(),
                                     .random_seed = Random::SeedFromSystem(),
                                     .variables = context.variables}));
  session.opened_.emplace(std::move(opened));
  const ctl::Interrupts interrupts([&session] {
    session.interrupted_ = true;
    session.opened_->store->Cancel();
  });
  line::Outcome outcome = [&]() -> line::Outcome {
    ASSIGN_OR_RETURN(session.catalog_, archive::ReadCatalog(session.archive()));
    return work(&session);
  }();
  if (!session.interrupted_ || outcome.status().ok()) return outcome;
  return {Status(Code::kCanceled, "interrupted; no files are left behind"),
          line::Exit::kInterrupted};
}

archive::ReplayOptions ArchiveSession::replay_options() {
  return {.env = context_.env,
          .progress = std::bind_front(&ArchiveSession::ShowProgress, this),
          .warn = [this](const Status& status) { Warn(status.message()); }};
}

Status ArchiveSession::ShowProgress(const archive::Progress& progress) {
  if (interrupted_) return Status(Code::kCanceled, "interrupted");
  if (!context_.err_is_terminal || progress.phase.empty()) return Status::Ok();
  if (!bar_) bar_.emplace(context_, "archive", "", 0);
  constexpr size_t kWidth = 30;
  const double fraction = std::min(
      1.0, static_cast<double>(progress.done) /
               static_cast<double>(std::max<uint64_t>(progress.total, 1)));
  std::string bar(static_cast<size_t>(fraction * kWidth), '#');
  bar.resize(kWidth, '.');
  bar_->Say(Format("[{}] {}% {}", bar, static_cast<int>(fraction * 100),
                   progress.phase));
  return Status::Ok();
}

void ArchiveSession::Warn(const std::string& warning) {
  HideProgress();
  *context_.err << "warning: " << warning << std::endl;
}

Status ArchiveSession::ReportProblems(const std::vector<Status>& problems) {
  HideProgress();
  if (problems.empty()) return Status::Ok();
  context_.out->flush();
  // A missing key is reported with the first object that needs it.
  std::set<std::string> causes;
  size_t count = 0;
  for (const Status& problem : problems) {
    const std::string& text = problem.message();
    if (problem.code() == Code::kFailedPrecondition &&
        !causes.insert(text.substr(text.find(" is ") + 1)).second) {
      continue;
    }
    *context_.err << "problem: " << text << "\n";
    ++count;
  }
  std::string summary = Format("{} has {}{}", archive().UrlOf(""), count,
                               count == 1 ? " problem" : " problems");
  return std::ranges::all_of(problems, archive::IsLockedObject)
             ? FailedPreconditionError(std::move(summary))
             : DataLossError(std::move(summary));
}

}  // namespace strata::utl
