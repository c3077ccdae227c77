#include "cmd/common/archive_flags.h"

#include "cmd/daemon/flags/flag_groups.h"

namespace strata::daemon {

void AddArchiveFlags(ArchiveOptions* archive, line::Flags* flags) {
  flags->Group("Continuous backup (Strata only)");
  flags->Add("archive-url", &archive->url,
             "Archive every change to file:///directory or s3://bucket/prefix. "
             "Create the directory or bucket first. Once the member has "
             "reached it, it also starts on its data while the archive is "
             "away.");
  flags->Add("archive-interval", &archive->interval,
             "Interval between uploads of new changes, from 10ms to 1h.");
  flags->Add("archive-base-interval", &archive->base_interval,
             "Take a new base (a full snapshot) after this time if there are "
             "changes, or earlier if they reach 64 MiB and twice the size of "
             "the database.");
  flags->Add("archive-retention", &archive->retention,
             "Keep every point within this time restorable, and delete older "
             "bases with their changes (0: delete nothing).");
  flags->AddSize("archive-max-backlog-bytes", &archive->max_backlog_bytes,
                 "Memory for changes that are not yet archived. Beyond it the "
                 "archive has a gap until the next base. The default is at "
                 "most an eighth of the memory limit.");
  line::AddArchiveAccessFlags(archive, flags);
}

void AddStandbyFlags(server::StandbyOptions* standby, line::Flags* flags) {
  flags->Group("Standby (Strata only)");
  flags->Add("standby-of", &standby->url,
             "Follow the archive at this URL and serve it read-only, until "
             "`stratactl standby promote`. Uses --archive-key-file and "
             "--archive-s3-*.");
  flags->Add("standby-timeline", &standby->timeline,
             "Follow this timeline even if the archive has a newer one.");
  flags->Add("standby-max-lag", &standby->max_lag,
             "Fail /readyz while the standby is further behind the archive.");
  flags->Add("standby-max-poll-interval", &standby->max_poll_interval,
             "While nothing is archived, poll less and less often, down to "
             "this interval or half of --standby-max-lag.");
}

}  // namespace strata::daemon
