#include "server/first_data.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/long_step.h"
#include "base/posix/environment.h"
#include "base/random.h"
#include "base/strings.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/restore/restore.h"
#include "node/cluster/rejoin/record.h"
#include "node/cluster/rejoin/recovery.h"
#include "server/own_archive.h"

namespace strata::server {
namespace {

using FoundingAction = node::rejoin::Founding::Action;
using node::StartPlan;

constexpr Duration kArchivePollPeriod = std::chrono::seconds(3);
constexpr Duration kFirstDataPoll = std::chrono::milliseconds(20);
// How long a start that restores nothing waits for a silent archive.
constexpr Duration kArchivePatience = std::chrono::seconds(5);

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
  return std::ranges::any_of(
      catalog.timelines, [&](const archive::TimelineInfo& timeline) {
        const archive::Origin& parent = timeline.record.parent;
        return parent.cluster != ClusterId() && !timeline.bases.empty() &&
               (source.time_is_relative ||  // it may have been any point
                parent.position.revision == plan->end.revision);
      });
}

void LogClearedAlarms(const std::vector<std::string>& alarms, Logger* logger) {
  if (alarms.empty()) return;
  logger->Warn(std::string(Trimmed(node::ClearedAlarmsNote(alarms))));
}

// This member as a cluster of one, which its listed peers may join.
StatusOr<node::RestoreOptions> SoleMember(Env* env,
                                          const node::NodeOptions& node) {
  node::rejoin::Orders orders;
  ASSIGN_OR_RETURN(orders.invited, node::rejoin::ListedPeers(node));
  std::vector<std::string> pairs = node.initial_advertise_peer_urls;
  for (std::string& url : pairs) url.insert(0, node.name + "=");
  return node::RestoreOptions{
      .name = node.name,
      .data_dir = node.data_dir,
      .wal_dir = node.wal_dir,
      .initial_cluster = Join(pairs, ","),
      .initial_cluster_token = node.initial_cluster_token,
      .initial_advertise_peer_urls = node.initial_advertise_peer_urls,
      // The terms begin again, which clients such as Patroni accept only from a
      // cluster with another ID.
      .cluster_salt = Random::SeedFromSystem() | 1,
      .in_place = true,
      .add_files =
          [env, orders](const std::string& data_dir) {
            return WriteOrders(env, data_dir, orders);
          },
      .compression = node.compression};
}

}  // namespace

StatusOr<node::StartFacts::Flags> FirstDataFlags(
    const ServerOptions& options, const node::NodeOptions& node) {
  const ArchiveBootstrap bootstrap = options.archive_bootstrap;
  node::StartFacts::Flags flags{
      .name = node.name,
      .recover_from = options.recover_from,
      .archive =
          bootstrap == ArchiveBootstrap::kIgnore ? "" : options.archive.url,
      .restore_archive = bootstrap == ArchiveBootstrap::kRestore,
      .restore_flags = options.restore.any(),
      .restorer = node.name};
  // Other members start on their data whatever the list says.
  if (!flags.restore_archive && !flags.restore_flags) return flags;
  ASSIGN_OR_RETURN(const auto peers, node::rejoin::ListedPeers(node));
  if (options.restore.to_time && options.restore.time_is_local &&
      std::ranges::any_of(
          peers, [&](const auto& peer) { return peer.name != node.name; })) {
    return InvalidArgumentError(
        "--restore-to-time has no time zone, and the members' zones may "
        "differ; append Z for UTC, or an offset such as +01:00");
  }
  for (const auto& peer : peers) {
    flags.restorer = std::min(flags.restorer, peer.name);
  }
  return flags;
}

FirstData::FirstData(ServerOptions options, Logger* logger)
    : options_(std::move(options)), logger_(logger) {}

StatusOr<std::unique_ptr<FirstData>> FirstData::New(
    ServerOptions options, const node::NodeOptions& node, Logger* logger) {
  options.node = node;
  ASSIGN_OR_RETURN(const auto flags, FirstDataFlags(options, node));
  const ArchiveOptions own = options.archive;
  options.archive.url = flags.archive;
  if (flags.archive.empty() && !flags.restore_flags &&
      flags.recover_from.empty()) {
    return std::unique_ptr<FirstData>();
  }
  std::unique_ptr<FirstData> first(new FirstData(options, logger));
  first->archive_ = own;
  first->facts_.flags = flags;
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
  loop_->Post([this, done = std::move(done)] { done(CheckNow()); });
}

StatusOr<FirstData::Founding> FirstData::CheckNow() {
  if (const auto cause = std::exchange(chosen_, std::nullopt)) {
    RETURN_IF_ERROR(Restore(*cause));
    return Founding{FoundingAction::kRestored};
  }
  facts_.flags.auto_rejoin = facts_.all_empty = true;
  ASSIGN_OR_RETURN(const StartPlan plan, Plan());
  if (plan.action == StartPlan::Action::kFound) return Founding();
  // The peers may have founded a cluster and archived it since the last poll,
  // so they are polled once more before a restore.
  if (plan.action == StartPlan::Action::kRestore) chosen_ = plan.cause;
  return Founding{FoundingAction::kWait, plan.status.message()};
}

Status FirstData::Prepare(const std::function<bool(Duration)>& pause,
                          std::function<bool()> peer_runs) {
  peer_runs_ = std::move(peer_runs);
  const auto promise = std::make_shared<std::promise<Status>>();
  std::future<Status> result = promise->get_future();
  loop_->Post([this, promise] { promise->set_value(PrepareNow()); });
  if (options_.restore.any() ||
      options_.archive_bootstrap == ArchiveBootstrap::kRestore) {
    while (result.wait_for(Duration::zero()) != std::future_status::ready) {
      if (pause(kFirstDataPoll))
        return Status(Code::kCanceled, "stopped during the restore");
    }
  } else if (result.wait_for(kArchivePatience) != std::future_status::ready) {
    Cancel();
  }
  return result.get();
}

Status FirstData::PrepareNow() {
  ASSIGN_OR_RETURN(const StartPlan plan, Plan());
  if (plan.action == StartPlan::Action::kRestore) return Restore(plan.cause);
  return plan.status;
}

StatusOr<StartPlan> FirstData::Plan() {
  if (loop_->Now() >= inspect_at_) facts_.archive.reset();
  StartPlan plan = node::DecideStart(facts_);
  if (plan.cause != StartPlan::Cause::kNeedsArchive) return plan;
  ASSIGN_OR_RETURN(facts_.archive, InspectArchive());
  inspect_at_ = loop_->Now() + kArchivePollPeriod;
  return node::DecideStart(facts_);
}

StatusOr<node::StartFacts::Archive> FirstData::InspectArchive() const {
  using Found = node::StartFacts::Archive;
  const StatusOr<bool> has_data = own_->archive.HasData();
  if (has_data.status().code() == Code::kCanceled) {
    return Found{.error = UnavailableError(
                     Format("{} does not respond", options_.archive.url))};
  }
  if (!has_data.ok() || !*has_data) return Found{.error = has_data.status()};
  Found found{.has_data = true};
  if (given_ && given_->archive.UrlOf("") == own_->archive.UrlOf("")) {
    const StatusOr<bool> outdated =
        WasRestoredBefore(own_->archive, options_.restore, loop_->WallNow());
    if (outdated.status().code() == Code::kUnavailable) {
      return Found{.error = outdated.status()};
    }
    RETURN_IF_ERROR(outdated.status());
    found.is_named = !*outdated;
  }
  // After the archive: a peer that has written it was running before.
  found.peer_runs = peer_runs_ != nullptr && peer_runs_();
  return found;
}

Status FirstData::Restore(StartPlan::Cause cause) const {
  const RestoreSource source =
      cause == StartPlan::Cause::kOwnArchive
          ? RestoreSource{.archive = options_.archive.url,
                          .new_revision = options_.restore.new_revision,
                          .keep_revision = options_.restore.keep_revision}
          : options_.restore;
  const std::string from = source.snapshot + source.archive;
  logger_->Info("the cluster has no data; restoring", {{"from", from}});
  ASSIGN_OR_RETURN(const node::RestoreOptions member,
                   SoleMember(options_.env, options_.node));
  const Status restored = source.archive.empty()
                              ? RestoreSnapshot(member)
                              : RestoreArchive(source, member);
  if (restored.ok()) return Status::Ok();
  // DataLoss would suggest that this member's directory is damaged.
  return FailedPreconditionError(
      Format("cannot restore {}: {}{}", from, restored.message(),
             restored.reason() == Reason::kTimelineRequired
                 ? Format(". For stratad, that is --restore-archive={} "
                          "--restore-timeline=ID",
                          from)
                 : ""));
}

Status FirstData::RestoreSnapshot(node::RestoreOptions member) const {
  const RestoreSource& source = options_.restore;
  member.snapshot = source.snapshot;
  member.skip_hash_check = source.skip_hash_check;
  member.new_revision = Revision(source.new_revision.value_or(0));
  member.keep_revision = source.keep_revision;
  const OwnArchive own(archive_, options_.env, logger_);
  RETURN_IF_ERROR(own.PrepareRestore(&member, [this](const auto& /*progress*/) {
    return canceled_ ? Status(Code::kCanceled, "stopped") : Status::Ok();
  }));
  ASSIGN_OR_RETURN(const node::RestoredMember made,
                   node::RestoreSnapshot(options_.env, member, logger_));
  LogClearedAlarms(made.cleared_alarms, logger_);
  logger_->Info("restored the snapshot", {{"revision", made.revision.value()}});
  return Status::Ok();
}

Status FirstData::RestoreArchive(const RestoreSource& source,
                                 const node::RestoreOptions& member) const {
  const archive::Archive& from =
      (source.archive == options_.archive.url ? own_ : given_)->archive;
  const int64_t now = loop_->WallNow();
  archive::RestoreRequest request{.target = TargetOf(source, now),
                                  .time_option = "--restore-to-time",
                                  .now = now,
                                  .member = member};
  if (request.target.time) {
    logger_->Info("restoring the state at a time",
                  {{"to-time", archive::TimeText(*request.target.time)}});
  }
  if (source.new_revision) request.new_revision.emplace(*source.new_revision);
  if (source.keep_revision) request.new_revision.emplace();
  std::optional<LongStep> step;
  std::string phase;
  const archive::ReplayOptions replay{
      .env = options_.env,
      .progress =
          [&](const archive::Progress& progress) {
            if (!progress.phase.empty() && progress.phase != phase) {
              phase = progress.phase;
              step.emplace(logger_, Format("restoring the archive, {}", phase),
                           LongStep::Unit::kItems, progress.total);
            }
            if (step && !progress.phase.empty()) step->Set(progress.done);
            return canceled_ ? Status(Code::kCanceled, "stopped")
                             : Status::Ok();
          },
      .warn =
          [this](const Status& status) { logger_->Warn(status.message()); }};
  ASSIGN_OR_RETURN(const archive::Restored restored,
                   archive::RestoreArchive(from, request, replay));
  LogClearedAlarms(restored.cleared_alarms, logger_);
  logger_->Info("restored the archive",
                {{"timeline", archive::TimelineText(restored.timeline)},
                 {"point", archive::PositionText(restored.position)},
                 {"revision", restored.revision.value()}});
  return Status::Ok();
}

}  // namespace strata::server
