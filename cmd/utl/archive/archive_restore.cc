#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/cli/point_in_time.h"
#include "base/env.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/posix/owner.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/utl/archive/archive_session.h"
#include "cmd/utl/archive/commands.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/snapshot/snapshot_restore.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/restore.h"
#include "node/directory/identity.h"

namespace strata::utl {
namespace {

struct ArchiveRestoreOptions {
  ArchiveOptions archive = {};
  node::RestoreOptions member = DefaultMember();
  // --to sets either to_revision or to_time.
  int64_t to_revision = 0;
  std::optional<std::string> to_time = std::nullopt;
  uint64_t to_index = 0;
  std::string timeline = {};
  std::string snapshot = {};
  int64_t new_revision = 0;
  bool keep_revision = false;
  bool keep_purged = false;
  bool disable_auth = false;
  bool dry_run = false;
};

// An empty or zero value, as from an unset variable, must not mean "latest".
Status CheckRestoreFlags(const line::Flags& flags,
                         const ArchiveRestoreOptions& options) {
  const auto given = [&flags](const std::vector<std::string>& names) {
    return std::ranges::count_if(
        names, [&flags](const auto& name) { return flags.Given(name); });
  };
  if (given({"to", "to-index"}) > 1) {
    return InvalidArgumentError(
        "pass only one point, with either --to or --to-index");
  }
  if (options.keep_revision && flags.Given("new-revision")) {
    return InvalidArgumentError(
        "pass only one of --keep-revision and --new-revision");
  }
  if (flags.Given("new-revision") && options.new_revision <= 0) {
    return InvalidArgumentError("a revision must be at least 1");
  }
  if (flags.Given("snapshot") &&
      (options.snapshot.empty() ||
       given({"data-dir", "wal-dir", "name", "initial-cluster",
              "initial-cluster-token", "initial-advertise-peer-urls",
              "compression"}) > 0)) {
    return InvalidArgumentError(
        "--snapshot needs a file name, and takes none of the flags for a data "
        "directory; pass those to `snapshot restore` later");
  }
  return Status::Ok();
}

std::string ClusterOfOne(const node::RestoreOptions& member) {
  std::vector<std::string> pairs = member.initial_advertise_peer_urls;
  for (std::string& url : pairs) url.insert(0, member.name + "=");
  return Join(pairs, ",");
}

// The arguments that restore exactly this state, whatever is archived later.
std::string ExactArguments(const archive::Origin& origin) {
  return Format("--timeline {} --to-index {}{}",
                archive::TimelineText(origin.timeline), origin.position.index,
                origin.new_revision == Revision()
                    ? " --keep-revision"
                    : Format(" --new-revision {}", origin.new_revision));
}

constexpr char kClusterOfOneNote[] =
    "note: this restore is a cluster of one member, because it was run "
    "without\n"
    "--initial-cluster. Passing that flag to stratad later adds no members. "
    "For\n"
    "several members, restore each with the same --initial-cluster, and its "
    "own\n"
    "--name and --initial-advertise-peer-urls.\n";

constexpr char kRehearsalNote[] =
    "note: if this is a rehearsal, start stratad without --archive-url. With\n"
    "this archive's URL it counts as having replaced the original cluster.\n";

// One run of the command.
class ArchiveRestore {
 public:
  ArchiveRestore(const Context* context, const line::Flags* flags,
                 const ArchiveRestoreOptions* options, ArchiveSession* session)
      : context_(*context),
        flags_(*flags),
        options_(*options),
        session_(*session),
        began_(session->WallNow()) {}

  Status Run() {
    RETURN_IF_ERROR(CheckDestination());
    ASSIGN_OR_RETURN(const archive::Target target, ParseTarget());
    ASSIGN_OR_RETURN(plan_, Plan(target));
    origin_ = {.timeline = plan_.timeline, .position = plan_.end};
    RETURN_IF_ERROR(ChooseRevision());
    if (has_peers_) RETURN_IF_ERROR(CheckSameOnAllMembers());
    for (const std::string& warning : plan_.warnings) session_.Warn(warning);
    if (!options_.dry_run) RETURN_IF_ERROR(Restore());
    session_.HideProgress();
    Print();
    if (!options_.snapshot.empty()) return Status::Ok();
    context_.out->flush();
    if (!flags_.Given("initial-cluster")) *context_.err << kClusterOfOneNote;
    if (!options_.dry_run && context_.format == OutputFormat::kSimple)
      *context_.err << kRehearsalNote;
    return Status::Ok();
  }

 private:
  Status CheckNewMember() {
    node::RestoreOptions member = options_.member;
    const std::string dir =
        member.data_dir.empty() ? member.name + ".etcd" : member.data_dir;
    Status unused = node::CheckRestoreOptions(context_.env, member).status();
    if (unused.reason() == Reason::kDirectoryNotEmpty) {
      const Status listed = context_.env->List(dir).status();
      unused = FailedPreconditionError(Format(
          "--data-dir {}{}", Quoted(dir),
          listed.ok() ? " is not empty; move it away, or choose another"
                      : Format(" cannot be read: {}", listed.message())));
    }
    if (!options_.dry_run) RETURN_IF_ERROR(unused);
    // The member's ids do not depend on its directories.
    member.data_dir = JoinPath(dir, "unused" + std::to_string(began_));
    member.wal_dir.clear();
    ASSIGN_OR_RETURN(member_, node::CheckRestoreOptions(context_.env, member));
    member_.data_dir = dir;
    if (!unused.ok()) session_.Warn(unused.message());
    return Status::Ok();
  }

  Status CheckDestination() {
    if (!options_.snapshot.empty()) {
      if (!context_.env->Exists(options_.snapshot)) return Status::Ok();
      return FailedPreconditionError(
          Format("--snapshot {} exists; choose another name",
                 Quoted(options_.snapshot)));
    }
    RETURN_IF_ERROR(CheckNewMember());
    ASSIGN_OR_RETURN(
        const auto members,
        node::ParseInitialCluster(options_.member.initial_cluster,
                                  options_.member.initial_cluster_token));
    has_peers_ = members.size() > 1;
    if (!has_peers_) return Status::Ok();
    reservation_.member = member_.member;
    ASSIGN_OR_RETURN(reservation_.cluster,
                     archive::RestoredClusterId(options_.member, {}));
    return Status::Ok();
  }

  StatusOr<archive::Target> ParseTarget() {
    archive::Target target{.timeline = Lower(options_.timeline)};
    if (options_.to_revision > 0) target.revision.emplace(options_.to_revision);
    if (flags_.Given("to-index")) target.index.emplace(options_.to_index);
    if (!options_.to_time) return target;
    const auto time = text::ParseRestoreTime(*options_.to_time, began_);
    RETURN_IF_ERROR(time.status().WithContext("--to"));
    if (has_peers_ && time->local) {
      return InvalidArgumentError(
          Format("--to {} has no time zone, and the members' zones may differ; "
                 "append Z for UTC, or an offset such as +01:00",
                 Quoted(*options_.to_time)));
    }
    RETURN_IF_ERROR(archive::CheckRestoreTime(session_.catalog(), time->nanos,
                                              began_, "--to",
                                              session_.replay_options()));
    target.time = time->nanos;
    is_relative_ = time->relative;
    return target;
  }

  // The old cluster may have archived after the first members were restored. A
  // late member then needs their arguments, not just a timeline.
  StatusOr<archive::RestorePlan> Plan(const archive::Target& target) const {
    const archive::Catalog& catalog = session_.catalog();
    auto plan = archive::PlanRestore(session_.archive(), catalog, target);
    if (plan.status().code() != Code::kFailedPrecondition ||
        catalog.timelines.empty() ||
        !IsOfThisCluster(catalog.timelines.back())) {
      return plan;
    }
    return FailedPreconditionError(
        Format("{}.\n"
               "A cluster with these members was restored before. To restore a "
               "member that has not yet started in it, use:\n  {}",
               plan.status().message(),
               ExactArguments(catalog.timelines.back().record.parent)));
  }

  // Whether a restore with the same cluster flags began `timeline`.
  bool IsOfThisCluster(const archive::TimelineInfo& timeline) const {
    const archive::Origin& parent = timeline.record.parent;
    const auto id = archive::RestoredClusterId(options_.member, parent);
    return has_peers_ && id.ok() && *id == parent.cluster;
  }

  // Whether a member with the same cluster flags was restored to `revision`,
  // and no timeline has reached it yet.
  bool IsReservedForCluster(Revision revision) const {
    const archive::Catalog& catalog = session_.catalog();
    const auto matches = [&](const archive::Reservation& each) {
      return each.revision == revision && each.cluster == reservation_.cluster;
    };
    return has_peers_ && revision > catalog.HighestArchivedRevision() &&
           std::ranges::any_of(catalog.reservations, matches);
  }

  // Each member gets a reserved revision only once. So a second restore of the
  // cluster cannot have a majority at the revision of the first.
  Revision DefaultRevision() const {
    const Revision highest = session_.catalog().HighestRevision();
    archive::Reservation own = reservation_;
    own.revision = highest;
    const bool joins =
        IsReservedForCluster(highest) &&
        std::ranges::count(session_.catalog().reservations, own) == 0;
    return joins ? highest : node::RevisionBeyond(highest);
  }

  Status ChooseRevision() {
    if (options_.keep_revision) return Status::Ok();
    const Revision highest = session_.catalog().HighestRevision();
    origin_.new_revision = options_.new_revision > 0
                               ? Revision(options_.new_revision)
                               : DefaultRevision();
    const auto joins = [this](const archive::TimelineInfo& timeline) {
      return IsOfThisCluster(timeline) &&
             ExactArguments(timeline.record.parent) == ExactArguments(origin_);
    };
    if (origin_.new_revision > highest ||
        IsReservedForCluster(origin_.new_revision) ||
        std::ranges::any_of(session_.catalog().timelines, joins)) {
      return Status::Ok();
    }
    return InvalidArgumentError(Format(
        "--new-revision must be above {}, the highest revision in the archive",
        highest));
  }

  // Refuses arguments that could mean another state on another member.
  Status CheckSameOnAllMembers() const {
    if (!options_.timeline.empty() && flags_.Given("to-index") &&
        (options_.keep_revision || options_.new_revision > 0)) {
      return Status::Ok();
    }
    const archive::TimelineInfo& newest = session_.catalog().timelines.back();
    if (IsOfThisCluster(newest)) {
      return FailedPreconditionError(Format(
          "a cluster with these members was restored before, and has archived "
          "timeline {} since {}.\n"
          "To restore a member that has not yet started in it, use:\n  {}\n"
          "To replace that cluster, use on every member:\n  {}",
          archive::TimelineText(newest.id()),
          archive::TimeText(newest.record.created),
          ExactArguments(newest.record.parent), ExactArguments(origin_)));
    }
    if (!is_relative_) return Status::Ok();
    return InvalidArgumentError(
        Format("--to {} would be another point on each member. It is now {}; "
               "use on every member:\n  {}",
               Quoted(*options_.to_time), archive::PositionText(plan_.end),
               ExactArguments(origin_)));
  }

  Status Restore() {
    const archive::Archive& archive = session_.archive();
    archive::ReplayOptions replay = session_.replay_options();
    replay.keep_purged = options_.keep_purged;
    replay.disable_auth = options_.disable_auth;
    ASSIGN_OR_RETURN(
        const archive::Restored restored,
        options_.snapshot.empty()
            ? RestoreDataDir(archive, plan_, origin_.new_revision,
                             options_.member, replay)
            : RestoreSnapshotFile(archive, plan_, origin_.new_revision,
                                  options_.snapshot, replay));
    origin_.position = restored.position;
    member_ = restored.member;
    revision_ = restored.revision;
    session_.HideProgress();
    *context_.err << node::ClearedAlarmsNote(restored.cleared_alarms)
                  << RootOwnerNote(context_.env,
                                   options_.snapshot.empty()
                                       ? member_.data_dir
                                       : options_.snapshot,
                                   options_.member.wal_dir);
    return Status::Ok();
  }

  void Print() const {
    const archive::Position& end = origin_.position;
    const archive::Position& base = plan_.bases.front().position;
    Json fields = {
        {"timeline", archive::TimelineText(plan_.timeline)},
        {"revision", end.revision.value()},
        {"time", archive::TimeText(end.time)},
        {"index", end.index.value()},
        {"base_revision", base.revision.value()},
        {"segments", plan_.segments},
        {"entries_replayed", end.index - std::min(base.index, end.index)},
        {"new_revision",
         std::max({origin_.new_revision, end.revision, revision_}).value()}};
    if (plan_.target.time) {
      fields["to_time"] = archive::TimeText(*plan_.target.time);
    }
    if (options_.snapshot.empty()) {
      const auto cluster = archive::RestoredClusterId(options_.member, origin_);
      fields["data_dir"] = member_.data_dir;
      fields["name"] = options_.member.name;
      fields["member_id"] = HexId(member_.member.value());
      fields["cluster_id"] = HexId(cluster->value());
    } else {
      fields["snapshot"] = options_.snapshot;
    }
    if (has_peers_) {
      fields["other_members"] =
          ExactArguments(origin_) +
          (options_.keep_purged ? " --keep-purged" : "") +
          (options_.disable_auth ? " --disable-auth" : "");
    }
    if (options_.dry_run) {
      fields["dry_run"] = true;
    } else {
      const int64_t millis = (session_.WallNow() - began_) / 1'000'000;
      fields["seconds"] = static_cast<double>(millis) / 1000;
    }
    PrintFields(context_, fields);
  }

  const Context& context_;
  const line::Flags& flags_;
  const ArchiveRestoreOptions& options_;
  ArchiveSession& session_;
  const int64_t began_;
  node::RestoredMember member_;
  Revision revision_;  // of the result; 0 in a dry run
  bool has_peers_ = false;
  bool is_relative_ = false;
  archive::RestorePlan plan_;
  archive::Origin origin_;
  archive::Reservation reservation_;
};

constexpr char kArchiveRestoreNotes[] =
    "Restores keys, history, leases and users; by default the latest. The\n"
    "revision moves a billion beyond any in the archive, so that watchers and\n"
    "caches resynchronize. The result appears whole or not at all. Example:\n\n"
    "  stratautl archive restore s3://backups/prod --data-dir new.etcd \\\n"
    "    --to \"10 minutes ago\"\n\n"
    "Without --initial-cluster, the result is a cluster of one member. For\n"
    "several, stop the old ones and restore each with that flag and its\n"
    "own --name. The first prints the arguments that give the others exactly\n"
    "the same state. Members with different states refuse each other.\n\n"
    "The new revision is recorded in the archive. Two restores give out the\n"
    "same revisions only if they run concurrently, if the first could not\n"
    "write that record (it warns), with --keep-revision, or if --new-revision\n"
    "is repeated or too close to an earlier one.";

void AddArchiveRestoreFlags(ArchiveRestoreOptions* options,
                            line::Flags* flags) {
  const auto set_point = [options](const std::string& word) {
    const std::optional<int64_t> revision = ParseInteger<int64_t>(word);
    options->to_revision = revision.value_or(0);
    options->to_time = revision ? std::nullopt : std::optional(word);
    return revision.value_or(1) > 0
               ? Status::Ok()
               : InvalidArgumentError("a revision must be at least 1");
  };
  flags->AddCustom(
      "to", "",
      "Restore this revision, even if it was compacted later, or "
      "the state at this time: 10m, \"yesterday 9:30\" or RFC 3339",
      set_point, line::Kind::kText);
  flags->Add("to-index", &options->to_index,
             "Restore the state after this log entry");
  flags->Add("timeline", &options->timeline,
             "Its id, or the first digits; needed if several lineages fit");
  flags->Add("dry-run", &options->dry_run,
             "Show what would be restored, and write nothing");
  flags->Add("keep-revision", &options->keep_revision,
             "Do not move the revision ahead; only safe if no client has seen "
             "a later one");
  flags->Add("new-revision", &options->new_revision,
             "The revision to move to (default: at least a billion above any "
             "in the archive)");
  flags->Add("keep-purged", &options->keep_purged,
             "Bring back what was purged after the restored point");
  flags->Add("disable-auth", &options->disable_auth,
             "Accept a point from before authentication was turned on");
  flags->Add("snapshot", &options->snapshot,
             "Write this snapshot file, which etcd restores too, instead of a "
             "data directory");
  flags->Group("The new member");
  AddNewMemberFlags(&options->member, flags);
  flags->Find("initial-cluster")->shown_default = "only this member";
}

}  // namespace

void AddArchiveRestore(Command* archive) {
  auto options = std::make_shared<ArchiveRestoreOptions>();
  Command* command = archive->Add(
      "restore", "Restore a revision or time to a new data directory");
  AddArchiveRestoreFlags(options.get(), &command->flags);
  ArchiveSession::AddFlags(&options->archive, command);
  command->notes = kArchiveRestoreNotes;
  command->run = [options, command](const Context& context) -> line::Outcome {
    RETURN_IF_ERROR(CheckRestoreFlags(command->flags, *options));
    node::RestoreOptions& member = options->member;
    if (!command->flags.Given("initial-cluster")) {
      member.initial_cluster = ClusterOfOne(member);
    }
    return ArchiveSession::Run(
        context, options->archive, [&](ArchiveSession* session) {
          return ArchiveRestore(&context, &command->flags, options.get(),
                                session)
              .Run();
        });
  };
}

}  // namespace strata::utl
