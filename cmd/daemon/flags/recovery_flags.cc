#include <cstdint>
#include <optional>
#include <string>
#include <system_error>

#include "base/cli/point_in_time.h"
#include "base/numbers.h"
#include "base/strings.h"
#include "cmd/daemon/flags/flag_groups.h"

namespace strata::daemon {
namespace {

using OptionalNumber = std::optional<int64_t>;

StatusOr<server::ArchiveBootstrap> ParseArchiveBootstrap(
    const std::string& value) {
  const std::string word = Lower(value);
  if (word.empty() || word == "refuse")
    return server::ArchiveBootstrap::kRefuse;
  if (word == "restore") return server::ArchiveBootstrap::kRestore;
  if (word == "ignore") return server::ArchiveBootstrap::kIgnore;
  return InvalidArgumentError("expected refuse, restore or ignore");
}

// 0, as from a failed script, must not mean "the latest".
StatusOr<OptionalNumber> ParseRestorePoint(const std::string& word) {
  if (word.empty()) return OptionalNumber();
  const int64_t number = ParseInteger<int64_t>(word).value_or(0);
  if (number > 0) return OptionalNumber(number);
  return InvalidArgumentError("expected a number of at least 1");
}

Status SetRestoreTime(const std::string& word, server::RestoreSource* source) {
  source->to_time.reset();
  if (word.empty()) return Status::Ok();
  const int64_t now = text::SystemNanos();
  ASSIGN_OR_RETURN(const PointInTime time, text::ParseRestoreTime(word, now));
  if (time.nanos <= 0)
    return InvalidArgumentError("expected a time after 1970");
  source->to_time =
      time.nanos - (time.form == PointInTime::Form::kAge ? now : 0);
  source->time_is_relative = time.relative;
  source->time_is_local = time.local;
  return Status::Ok();
}

}  // namespace

void AddRecoveryFlags(server::ServerOptions* options, line::Flags* flags) {
  flags->Group("Recovery (Strata only)");
  flags->Add(
      "recover-from", &options->recover_from,
      "After a permanent loss of quorum, or on copied volumes: the member with "
      "this name becomes a cluster of one, and the others rejoin it. Give it "
      "to all members, with --auto-rejoin and --recovery-id.");
  flags->Add("recovery-id", &options->recovery_id,
             "A new word for each recovery, such as the date. --recover-from "
             "acts once for each.");
  flags->Add("recovery-discard-later-commits",
             &options->recovery_discard_later_commits,
             "Recover even if another member has later writes than the one in "
             "--recover-from, and lose them. Without it, that member waits.");
  flags->AddCustom(
      "archive-bootstrap", "refuse",
      "What a new cluster does if --archive-url already has data: refuse to "
      "start, restore its latest state, or ignore it. With ignore, a member "
      "also starts if the archive cannot be read, or ends its backup if "
      "--archive-url is not set.",
      line::Store(&options->archive_bootstrap, ParseArchiveBootstrap));
  server::RestoreSource* const source = &options->restore;
  flags->Add("restore-snapshot", &source->snapshot,
             "Start a new cluster from this snapshot file instead of empty. "
             "Only the member whose name sorts first reads it. Several members "
             "need --auto-rejoin.");
  flags->Add("restore-skip-hash-check", &source->skip_hash_check,
             "Accept a --restore-snapshot that is a copy of a db file.");
  flags->Add("restore-archive", &source->archive,
             "Like --restore-snapshot, but from the archive at this URL. Uses "
             "--archive-key-file and the S3 flags.");
  flags->Add("restore-timeline", &source->timeline,
             "Restore this timeline of --restore-archive.");
  flags->AddCustom("restore-to-revision", "",
                   "Restore this revision instead of the latest.",
                   line::Store(&source->to_revision, ParseRestorePoint));
  flags->AddCustom(
      "restore-to-time", "",
      "Restore the state at this time: RFC 3339, or \"10 minutes ago\".",
      [source](const std::string& word) {
        return SetRestoreTime(word, source);
      });
  flags->AddCustom("restore-to-index", "",
                   "Restore the state after this log entry.",
                   line::Store(&source->to_index, ParseRestorePoint));
  flags->AddCustom(
      "new-revision", "",
      "Continue a restore at this revision, instead of a billion beyond the "
      "backup's.",
      line::Store(&source->new_revision, ParseRestorePoint));
  flags->Add("keep-revision", &source->keep_revision,
             "Do not move the revision ahead in a restore, in a recovery or "
             "with --force-new-cluster; only safe if no client has seen a "
             "later one.");
}

}  // namespace strata::daemon
