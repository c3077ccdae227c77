#include "member/first_data.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "archive/restore/restore.h"
#include "base/posix/environment.h"
#include "base/random.h"
#include "base/strings.h"
#include "member/staged_restore.h"
#include "server/rejoin/recovery.h"

namespace strata::member {
namespace {

using FoundingAction = server::rejoin::Founding::Action;

constexpr Duration kArchivePollPeriod = std::chrono::seconds(3);
constexpr Duration kFirstDataPoll = std::chrono::milliseconds(20);
// How long an archive may delay a start that does not depend on it.
constexpr Duration kArchivePatience = std::chrono::seconds(5);
constexpr uint64_t kSnapshotRevisionBump = 1'000'000'000;

// Reads only names, so it needs no key.
StatusOr<bool> HasData(const archive::Archive& archive) {
  ASSIGN_OR_RETURN(const auto timelines, archive.ListTimelines());
  for (const archive::TimelineId id : timelines) {
    ASSIGN_OR_RETURN(const auto bases, archive.ListBases(id));
    if (!bases.empty()) return true;
    ASSIGN_OR_RETURN(const auto segment, archive.LastSegment(id));
    if (segment.has_value()) return true;
  }
  return false;
}

archive::Target TargetOf(const RestoreSource& source, int64_t now) {
  archive::Target target{.time = source.to_time,
                         .timeline = Lower(source.timeline)};
  if (target.time && *target.time <= 0) *target.time += now;
  if (source.to_revision) target.revision.emplace(*source.to_revision);
  if (source.to_index)
    target.index.emplace(static_cast<uint64_t>(*source.to_index));
  return target;
}

// Whether a cluster has already continued from the point that `source` names.
// The flags are then probably left over, and would discard its writes.
StatusOr<bool> WasRestoredBefore(const archive::Archive& archive,
                                 const RestoreSource& source, int64_t now) {
  if (!source.has_point()) return false;
  ASSIGN_OR_RETURN(const archive::Catalog catalog,
                   archive::ReadCatalog(archive));
  const auto plan =
      archive::PlanRestore(archive, catalog, TargetOf(source, now));
  RETURN_IF_ERROR(plan.status().WithContext("--restore-archive"));
  const bool relative = source.to_time.value_or(1) <= 0;  // may be any point
  return std::ranges::any_of(
      catalog.timelines, [&](const archive::TimelineInfo& timeline) {
        const archive::Origin& parent = timeline.record.parent;
        return parent.cluster != ClusterId() && !timeline.bases.empty() &&
               (relative || parent.position.revision == plan->end.revision);
      });
}

void LogClearedAlarms(const std::vector<std::string>& alarms, Logger* logger) {
  if (alarms.empty()) return;
  logger->Warn(std::string(Trimmed(server::ClearedAlarmsNote(alarms))));
}

Status ArchiveHasDataError(const std::string& url) {
  return Status(
      Code::kAlreadyExists,
      "refusing to found an empty cluster: the archive " + url +
          " has data. To restore it, set --archive-bootstrap=restore (in a "
          "program: restore_from_archive), or stop the members, empty their "
          "directories and run `stratautl archive restore " +
          url +
          "` (docs/operate.md#recovery). To start without that data, use "
          "another archive, or set --archive-bootstrap=ignore "
          "(ignore_archived_data)");
}

Status SourceMayBeOutdatedError(const std::string& url) {
  return Status(Code::kAlreadyExists,
                "the --restore-* flags may be outdated: the archive " + url +
                    " may have later data. To restore its latest state, "
                    "replace them with --archive-bootstrap=restore. To restore "
                    "what they name, set --archive-bootstrap=ignore");
}

}  // namespace

FirstData::FirstData(ServerOptions options, Logger* logger)
    : options_(std::move(options)), logger_(logger) {}

StatusOr<std::unique_ptr<FirstData>> FirstData::New(
    ServerOptions options, const server::NodeOptions& node, Logger* logger) {
  options.node = node;
  if (options.archive_bootstrap == ArchiveBootstrap::kIgnore)
    options.archive.url.clear();
  if (options.archive.url.empty() && !options.restore.any() &&
      options.recover_from.empty()) {
    return std::unique_ptr<FirstData>();
  }
  std::unique_ptr<FirstData> first(new FirstData(options, logger));
  for (const auto& [url, opened] :
       {std::pair(options.archive.url, &first->own_),
        std::pair(options.restore.archive, &first->given_)}) {
    if (url.empty()) continue;
    ArchiveOptions access = options.archive;
    access.url = url;
    ASSIGN_OR_RETURN(archive::OpenedArchive made,
                     archive::OpenArchive(
                         access, {.env = options.env,
                                  .clock = first->loop_.get(),
                                  .logger = logger,
                                  .random_seed = Random::SeedFromSystem(),
                                  .variables = EnvironmentVariables("AWS_")}));
    opened->emplace(std::move(made));
  }
  return first;
}

FirstData::~FirstData() {
  Cancel();
  // The work in progress reads the loop's clock, so it has to end first.
  const auto idle = std::make_shared<std::promise<void>>();
  const std::future<void> ended = idle->get_future();
  loop_->Post([idle] { idle->set_value(); });
  ended.wait();
  own_.reset();
  given_.reset();
}

void FirstData::Cancel() {
  canceled_ = true;
  if (own_) own_->store->Cancel();
  if (given_) given_->store->Cancel();
}

void FirstData::Check(std::function<void(StatusOr<Founding>)> done) {
  loop_->Post([this, done = std::move(done)] {
    StatusOr<Founding> founding = Decide();
    const Code code = founding.status().code();
    if (code == Code::kAlreadyExists || code == Code::kUnavailable) {
      return done(Founding{FoundingAction::kWait, founding.status().message()});
    }
    done(std::move(founding));
  });
}

Status FirstData::Prepare(const std::function<bool(Duration)>& pause) {
  const auto promise = std::make_shared<std::promise<Status>>();
  std::future<Status> result = promise->get_future();
  loop_->Post([this, promise] {
    const Status decided = Decide().status();
    promise->set_value(chosen_ ? Decide().status() : decided);
  });
  if (options_.restore.any() ||
      options_.archive_bootstrap == ArchiveBootstrap::kRestore) {
    while (result.wait_for(Duration::zero()) != std::future_status::ready) {
      if (pause(kFirstDataPoll))
        return Status(Code::kCanceled, "stopped during the restore");
    }
    return result.get();
  }
  if (result.wait_for(kArchivePatience) != std::future_status::ready) Cancel();
  Status status = result.get();
  if (status.code() != Code::kUnavailable) return status;
  logger_->Warn(
      "starting empty, although the archive cannot be read and may have data",
      {{"url", options_.archive.url}});
  return Status::Ok();
}

StatusOr<FirstData::Founding> FirstData::Decide() {
  if (std::exchange(chosen_, false)) {
    const RestoreSource& source = *source_;
    const std::string from = source.snapshot + source.archive;
    logger_->Info("the cluster has no data; restoring", {{"from", from}});
    const Status restored = RestoreInPlace(
        options_.env, options_.node, [&](const server::RestoreOptions& member) {
          return source.archive.empty() ? RestoreSnapshot(member)
                                        : RestoreArchive(source, member);
        });
    if (restored.ok()) return Founding{FoundingAction::kRestored};
    // DataLoss would suggest that this member's directory is damaged.
    return FailedPreconditionError("cannot restore " + from + ": " +
                                   restored.message());
  }
  if (loop_->Now() >= choose_at_) {
    source_ = ChooseSource();
    choose_at_ = loop_->Now() + kArchivePollPeriod;
  }
  RETURN_IF_ERROR(source_.status());
  if (!source_->any()) {
    if (options_.recover_from.empty()) return Founding();
    return UnavailableError(
        "--recover-from is set, but all members are empty; give " +
        options_.recover_from +
        " its data, or remove the flag to found an empty cluster");
  }
  ASSIGN_OR_RETURN(const auto peers,
                   server::rejoin::ListedPeers(options_.node));
  std::string first = options_.node.name;
  for (const auto& peer : peers) first = std::min(first, peer.name);
  if (first != options_.node.name) {
    return UnavailableError("member " + first +
                            " has yet to restore the cluster; see its log");
  }
  // The peers may have founded a cluster and archived it since the last poll.
  chosen_ = true;
  return Founding{FoundingAction::kWait};
}

StatusOr<RestoreSource> FirstData::ChooseSource() {
  if (!own_) return options_.restore;
  const StatusOr<bool> has_data = HasData(own_->archive);
  if (!has_data.ok()) {
    return UnavailableError(
        "cannot tell whether the archive has data to restore: " +
        has_data.status().message() +
        "; make it readable, or set --archive-bootstrap=ignore");
  }
  if (!*has_data) return options_.restore;
  if (given_ && given_->archive.UrlOf("") == own_->archive.UrlOf("")) {
    ASSIGN_OR_RETURN(
        const bool outdated,
        WasRestoredBefore(own_->archive, options_.restore, loop_->WallNow()));
    if (!outdated) return options_.restore;
  }
  if (options_.restore.any()) {
    return SourceMayBeOutdatedError(options_.archive.url);
  }
  if (options_.archive_bootstrap != ArchiveBootstrap::kRestore) {
    return ArchiveHasDataError(options_.archive.url);
  }
  return RestoreSource{.archive = options_.archive.url};
}

Status FirstData::RestoreSnapshot(server::RestoreOptions member) const {
  const RestoreSource& source = options_.restore;
  member.snapshot = source.snapshot;
  member.skip_hash_check = source.skip_hash_check;
  if (source.new_revision) {
    member.new_revision = Revision(*source.new_revision);
  } else if (!source.keep_revision) {
    member.bump_revision = kSnapshotRevisionBump;
    member.mark_compacted = true;
  }
  ASSIGN_OR_RETURN(const server::RestoredMember made,
                   server::RestoreSnapshot(options_.env, member, logger_));
  LogClearedAlarms(made.cleared_alarms, logger_);
  logger_->Info("restored the snapshot", {{"revision", made.revision.value()}});
  return Status::Ok();
}

Status FirstData::RestoreArchive(const RestoreSource& source,
                                 const server::RestoreOptions& member) const {
  if (source.to_time.value_or(0) > loop_->WallNow()) {
    return InvalidArgumentError(
        "--restore-to-time is in the future; check the time zone");
  }
  const archive::Archive& from =
      (source.archive == options_.archive.url ? own_ : given_)->archive;
  ASSIGN_OR_RETURN(const archive::Catalog catalog, archive::ReadCatalog(from));
  ASSIGN_OR_RETURN(
      const archive::RestorePlan plan,
      archive::PlanRestore(from, catalog, TargetOf(source, loop_->WallNow())));
  for (const std::string& warning : plan.warnings) logger_->Warn(warning);
  const Revision highest = catalog.HighestRevision();
  Revision revision = source.new_revision ? Revision(*source.new_revision)
                                          : archive::RevisionBeyond(highest);
  if (revision <= highest) {
    return InvalidArgumentError("--restore-new-revision must be above " +
                                std::to_string(highest.value()));
  }
  if (source.keep_revision) revision = Revision();
  const archive::ReplayOptions replay{
      .env = options_.env,
      .progress =
          [this](const archive::Progress&) {
            return canceled_ ? Status(Code::kCanceled, "stopped")
                             : Status::Ok();
          },
      .warn =
          [this](const Status& status) { logger_->Warn(status.message()); }};
  ASSIGN_OR_RETURN(
      const archive::Restored restored,
      archive::RestoreDataDir(from, plan, revision, member, replay));
  LogClearedAlarms(restored.cleared_alarms, logger_);
  logger_->Info("restored the archive",
                {{"timeline", archive::TimelineText(plan.timeline)},
                 {"point", archive::PositionText(restored.position)},
                 {"revision", restored.revision.value()}});
  if (source.keep_revision) return Status::Ok();
  // Read access must be enough for a restore.
  if (const Status put = from.PutReservation({.revision = revision});
      !put.ok()) {
    logger_->Warn(
        "cannot record the new revision in the archive; give a later restore "
        "from it a higher one",
        {{"error", put}});
  }
  return Status::Ok();
}

}  // namespace strata::member
