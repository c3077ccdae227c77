#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "cmd/utl/archive/archive_session.h"
#include "cmd/utl/archive/commands.h"
#include "cmd/utl/common/output.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/verify.h"

namespace strata::utl {
namespace {

struct ArchiveVerifyOptions {
  ArchiveOptions archive = {};
  std::string timeline = {};
  std::string scratch_dir = {};
  bool read_only = false;
};

std::string ScratchParent(const Context& context,
                          const ArchiveVerifyOptions& options) {
  if (!options.scratch_dir.empty()) return options.scratch_dir;
  const auto found = context.variables.find("TMPDIR");
  const bool set = found != context.variables.end() && !found->second.empty();
  return set ? found->second : "/tmp";
}

StatusOr<std::vector<const archive::TimelineInfo*>> TimelinesToVerify(
    const ArchiveSession& session, const std::string& named) {
  std::vector<const archive::TimelineInfo*> timelines;
  for (const archive::TimelineInfo& timeline : session.catalog().timelines) {
    if (timeline.expired_before == archive::kWholeTimeline) continue;
    timelines.push_back(&timeline);
  }
  if (named.empty() && !timelines.empty()) return timelines;
  ASSIGN_OR_RETURN(const archive::TimelineInfo* const chosen,
                   archive::ChooseTimeline(session.archive(), session.catalog(),
                                           {.timeline = named}));
  return std::vector{chosen};
}

std::vector<Json> VerificationRow(const archive::Verification& result) {
  const bool ok = result.problems.empty();
  return {archive::TimelineText(result.timeline),
          result.bases,
          result.segments,
          result.entries,
          result.comparisons,
          result.restored ? Json(result.restored->revision.value()) : Json(),
          result.restored && ok ? Json(result.hash) : Json(),
          ok ? "ok" : "failed"};
}

// The record must not say that all is well while the newest changes cannot be
// restored.
Status CheckReachesEnd(const archive::Archive& archive,
                       const archive::TimelineInfo& newest,
                       const archive::Verification& result) {
  const std::string url = archive.UrlOf(archive::TimelineFolder(newest.id()));
  if (!result.restored) return NotFoundError(Format("{} has no base yet", url));
  const Status end =
      result.restored->index >= newest.End().index
          ? newest.CheckEnd(archive)
          : OutOfRangeError(
                Format("{} has a gap that no base has closed yet", url));
  return end.ok() ? end : archive::WithLastPoint(end, *result.restored);
}

// A bad record is reported once, as the new one replaces it.
Status RecordVerification(const ArchiveSession& session,
                          const archive::Verification& result) {
  const Status put =
      session.archive().PutVerified({.time = session.WallNow(),
                                     .timeline = result.timeline,
                                     .position = *result.restored,
                                     .hash = result.hash});
  return put.WithContext(
      "the archive is intact, but the verification cannot be recorded (pass "
      "--read-only to skip that)");
}

// A missing key is this command's problem, not the archive's.
void AddFailure(const archive::TimelineInfo& timeline,
                const archive::Verification& result,
                archive::VerifyFailure* failure) {
  if (result.problems.empty() || timeline.bases.empty()) return;
  const Status& problem = result.problems.front();
  if (problem.code() == Code::kFailedPrecondition) return;
  failure->problem = problem.message();
  failure->bases += timeline.bases.back().ToString() + "\n";
}

void RecordFailure(archive::VerifyFailure failure, ArchiveSession* session) {
  if (failure.bases.empty()) return;
  failure.time = session->WallNow();
  const Status put = session->archive().PutVerifyFailure(failure);
  if (put.ok()) return;
  session->Warn(
      Format("the server will not learn of this failure: {}; run `stratactl "
             "archive base`",
             put.message()));
}

// Intact timelines are not enough for an unattended restore.
void WarnIfAmbiguous(ArchiveSession* session) {
  const auto chosen =
      archive::ChooseTimeline(session->archive(), session->catalog(), {});
  if (chosen.status().reason() != Reason::kTimelineRequired) return;
  session->Warn(Format("a restore without --timeline would fail: {}",
                       chosen.status().message()));
}

line::Outcome VerifyArchive(const Context& context,
                            const ArchiveVerifyOptions& options,
                            ArchiveSession* session) {
  const archive::Archive& archive = session->archive();
  ASSIGN_OR_RETURN(const auto timelines,
                   TimelinesToVerify(*session, options.timeline));
  std::vector<Status> problems;
  std::vector<std::vector<Json>> rows;
  archive::Verification result;
  archive::VerifyFailure failure;
  const archive::TimelineInfo& newest = session->catalog().timelines.back();
  for (const archive::TimelineInfo* const timeline : timelines) {
    ASSIGN_OR_RETURN(result,
                     archive::VerifyTimeline(archive, *timeline,
                                             ScratchParent(context, options),
                                             session->replay_options()));
    if (timeline == &newest && result.problems.empty()) {
      const Status end = CheckReachesEnd(archive, newest, result);
      if (!end.ok()) result.problems.push_back(end);
    }
    problems.insert(problems.end(), result.problems.begin(),
                    result.problems.end());
    rows.push_back(VerificationRow(result));
    AddFailure(*timeline, result, &failure);
  }
  session->HideProgress();
  PrintList(context,
            {"timeline", "bases", "segments", "entries_replayed",
             "hashes_compared", "revision", "hash", "result"},
            std::move(rows));
  if (problems.empty() && options.timeline.empty()) WarnIfAmbiguous(session);
  if (!options.read_only) RecordFailure(failure, session);
  const Status old_record = archive.GetVerified().status();
  if (problems.empty() && !options.read_only && timelines.back() == &newest) {
    RETURN_IF_ERROR(RecordVerification(*session, result));
  }
  if (IsDamage(old_record)) problems.push_back(old_record);
  return session->ReportProblems(problems);
}

}  // namespace

void AddArchiveVerify(Command* archive) {
  auto options = std::make_shared<ArchiveVerifyOptions>();
  Command* command =
      archive->Add("verify", "Rehearse a restore, and check every object");
  command->flags.Add("timeline", &options->timeline,
                     "Verify only this timeline: its id, or the first digits");
  command->flags.Add("scratch-dir", &options->scratch_dir,
                     "Where to restore; it needs space for two databases "
                     "(default: $TMPDIR, or /tmp)");
  command->flags.Add("read-only", &options->read_only,
                     "Do not record the verification in the archive");
  ArchiveSession::AddFlags(&options->archive, command);
  command->notes =
      "Replays each timeline from its first base, and compares the result "
      "with\n"
      "each later base and with the hashes of the cluster's compactions. It\n"
      "records the result in the archive. stratad reports it, and takes a new\n"
      "base after a failure. Example:\n\n"
      "  stratautl archive verify s3://backups/prod --archive-key-file key";
  command->run = [options](const Context& context) {
    return ArchiveSession::Run(
        context, options->archive, [&](ArchiveSession* session) {
          return VerifyArchive(context, *options, session);
        });
  };
}

}  // namespace strata::utl
