#include "server/server.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/env.h"
#include "base/long_step.h"
#include "base/loop/run_and_wait.h"
#include "base/loop/stall_watch.h"
#include "base/posix/cpu_quota.h"
#include "base/random.h"
#include "base/strings.h"
#include "extras/archive/format/records.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/writer/service.h"
#include "extras/console/recorder.h"
#include "extras/console/report_routes.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"
#include "node/directory/log_summary.h"
#include "node/directory/restore.h"
#include "node/directory/staging.h"
#include "node/directory/start_plan.h"
#include "rpc/callers/audit_log.h"
#include "rpc/members/rejoin_routes.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/net/tls.h"
#include "rpc/services.h"
#include "server/client_ports.h"
#include "server/first_data.h"
#include "server/log_opener.h"
#include "server/lost_quorum.h"
#include "server/orders.h"
#include "server/own_archive.h"
#include "server/peer_port.h"
#include "server/peer_releases.h"
#include "server/readiness.h"
#include "server/rejoin.h"
#include "server/rejoin_driver.h"
#include "server/sole_founder.h"
#include "server/start_checks.h"

namespace strata::server {
namespace {

// Calls that have not ended this long after Stop are cut off.
constexpr Duration kGrace = std::chrono::seconds(10);
// Service::Drain takes longer than this only if the archive's disk hangs.
constexpr Duration kArchiveDrainTime = std::chrono::seconds(11);
// A stop waits this long for watchers to take their progress notifications.
constexpr Duration kLastProgressTime = std::chrono::seconds(1);
// A thread that syncs large files counts as stalled only after this long,
// because such a sync is slow on a healthy disk too. Writes continue while the
// database is stalled, until the memtable is full.
constexpr Duration kLongPatience = std::chrono::seconds(20);
// In election timeouts: an ordinary start finds its leader sooner.
constexpr int kMoveWarningTimeouts = 4;

// Runs before the data directory is opened, so a bad TLS file changes nothing.
StatusOr<std::unique_ptr<rpc::TlsContext>> OpenClientTls(
    const ServerOptions& options, int64_t wall_now, Logger* logger) {
  return OpenTls(options.client_tls, options.tls, AllClientUrls(options),
                 node::layout::FixturesOf(options.node.data_dir, "client"),
                 Env::Posix(), wall_now, logger);
}

StatusOr<std::unique_ptr<archive::Service>> NewArchiveService(
    const ServerOptions& options, const node::NodeOptions& node,
    Logger* logger) {
  ArchiveOptions archive = options.archive;
  archive.s3.driver = GetS3Driver();
  return archive::Service::New(archive, node, options.env, logger);
}

// A promotion and a member that replaces itself must not fail for their backup.
bool NeedsWorkingArchive(const ServerOptions& options,
                         const node::NodeOptions& node) {
  return options.archive_bootstrap != ArchiveBootstrap::kIgnore &&
         options.standby.url.empty() && !(node.auto_rejoin && node.join);
}

// Implements --bootstrap-defrag-threshold-megabytes, in the background.
void ShrinkAtStart(const ServerOptions& options, node::Node* node,
                   Logger* logger) {
  const engine::BackendSizes sizes = node->store()->Sizes();
  const uint64_t least = options.defrag_at_start_megabytes << 20;
  if (least == 0) return;
  const bool skip = sizes.file_bytes < sizes.in_use_bytes + least;
  logger->Info(skip ? "Skipping defragmentation" : "defragmenting",
               {{"current-db-size-bytes", sizes.file_bytes},
                {"current-db-size-in-use-bytes", sizes.in_use_bytes}});
  if (skip) return;
  const auto watch = [node](const ShrinkProgress& step) {
    if (step.blocker) node->ReportBlockedShrink();
    return true;
  };
  node->store()->Shrink(watch, [logger](const auto& progress) {
    if (progress.ok()) return;
    logger->Warn("failed to defragment", {{"error", progress.status()}});
  });
}

// Only without a leader, because the flag may be outdated in a healthy cluster.
void WarnIfMoved(const node::NodeOptions& options, const node::Node& node,
                 Logger* logger) {
  if (node.replication().leader != MemberId()) return;
  const snapshot::Membership membership = node.membership();
  const auto self = membership.members.find(node.member_id());
  if (self == membership.members.end() ||
      node::rejoin::ShareUrl(self->second.peer_urls,
                             options.initial_advertise_peer_urls)) {
    return;
  }
  logger->Warn(
      "this member has no leader, and its peer URL differs from the member "
      "list, which the others dial. If only this member has moved, run "
      "`stratactl member update`. If most have, start all with --recover-from "
      "and --recovery-id; `stratactl cluster recover --dry-run` shows which "
      "one to name",
      {{"peer-urls", Join(options.initial_advertise_peer_urls, ",")},
       {"in-member-list", Join(self->second.peer_urls, ",")}});
}

// A member that is about to found or join a cluster has no log entry, and
// ignores --force-new-cluster.
bool SkipsRevisions(const ServerOptions& options,
                    const node::NodeOptions& node) {
  if (!node.force_new_cluster || options.restore.keep_revision) return false;
  const auto log = node::ReadLogSummary(options.env, node::DataPaths(node).wal);
  return node.recovering || (log.ok() && log->last.index != LogIndex());
}

// Forces the new cluster with a node that serves nobody, because the revision
// can move only after the whole log is applied. Takes the forcing out of
// `node`.
Status ForceAndSkipRevisions(const ArchiveOptions& archive,
                             node::NodeOptions* node, node::NodeDeps world) {
  world.after_flush = nullptr;
  world.random_seed = Random::SeedFromSystem();
  ASSIGN_OR_RETURN(auto forced, node::Node::Open(*node, world));
  const snapshot::Membership membership = forced->membership();
  const Revision last = forced->store()->revision();
  RETURN_IF_ERROR(forced->Stop());
  forced.reset();
  node->force_new_cluster = node->recovering = false;
  const Revision used =
      OwnArchive(archive, world.env, world.logger).HighestRevision();
  // A member that has never had a peer has every write, unless it is a copy.
  if (membership.removed.empty() && used <= last) return Status::Ok();
  const Revision next = node::RevisionBeyond(std::max(last, used));
  world.background = nullptr;
  RETURN_IF_ERROR(node::SkipRevisions(*node, world, membership, next));
  world.logger->Info(
      "moved the revision ahead, because writes may have been lost",
      {{"last-revision", last.value()}, {"revision", next.value()}});
  return Status::Ok();
}

std::unique_ptr<Loop> NewCompactor(BackendKind backend) {
  return backend == BackendKind::kLevelDb ? NewThreadedLoop("compactor")
                                          : nullptr;
}

// Password hashing is slow by design, so it may use every idle core.
std::vector<std::unique_ptr<Loop>> AddLoginThreads(node::NodeDeps* world) {
  std::vector<std::unique_ptr<Loop>> threads(
      static_cast<size_t>(UsableCores()));
  for (std::unique_ptr<Loop>& thread : threads) {
    thread = NewThreadedLoop("login", ThreadPriority::kLow);
    world->logins.push_back(thread.get());
  }
  return threads;
}

// Long reads get half of the cores that the process may use, so that they
// cannot exhaust its CPU quota. `loops` has one worker already.
std::vector<std::unique_ptr<Loop>> AddWorkerThreads(rpc::ServiceLoops* loops) {
  std::vector<std::unique_ptr<Loop>> threads;
  for (int more = UsableCores() / 2 - 1; more > 0; --more) {
    threads.push_back(NewThreadedLoop("worker", ThreadPriority::kLow));
    loops->more_workers.push_back(threads.back().get());
  }
  return threads;
}

class RunningServer final : public Server {
 public:
  // `link` is null without a peer port.
  RunningServer(ServerOptions options, ServerHooks hooks, RejoinLink* link)
      : options_(std::move(options)), hooks_(std::move(hooks)), link_(link) {
    hooks_.logger = logger_;
  }
  ~RunningServer() override { Stop().IgnoreError(); }

  Status Open();
  Status Stop() override;

 private:
  StatusOr<node::NodeOptions> Prepare(rpc::Listeners* listeners);
  Status PrepareWithoutRejoin(node::NodeOptions* node);
  Status PreparePeers(node::NodeOptions* node, rpc::Listeners* listeners);
  Status OpenDirectory(node::NodeOptions node, rpc::Listeners* listeners);
  void StartRecorder();
  void WatchThreads();
  Status ServePeers();
  Status ServeClients(rpc::Listeners listeners);
  std::function<node::ArchiveStats()> ArchiveStats() const;  // null: none
  QuorumDeps Quorum() const;
  void ReportReady() const;
  void StopClients();
  void DrainArchive();

  const ServerOptions options_;
  ServerHooks hooks_;
  RejoinLink* const link_;
  StepBoard steps_{hooks_.logger, [this] { return loop_.Now(); }};
  Logger* const logger_ = &steps_;
  Logger* const archive_logger_ =
      hooks_.archive_logger != nullptr ? hooks_.archive_logger : logger_;

  // In the order of their creation; each may use those before it.
  CombiningLoop loop_{"node"};
  CombiningLoop watch_feeder_{"watch-feeder"};
  std::unique_ptr<rpc::TlsContext> tls_;
  std::unique_ptr<rpc::AuditLog> audit_;  // null: none
  std::optional<RejoinDriver> rejoin_;
  std::optional<LogOpener> log_opener_;
  std::unique_ptr<PeerPort> peers_;  // null: single-node
  std::unique_ptr<Loop> flusher_;
  std::unique_ptr<Loop> background_;
  // Long reads and hashes delay neither each other nor short calls.
  std::unique_ptr<Loop> worker_;
  std::unique_ptr<Loop> hasher_;
  std::unique_ptr<Loop> compactor_;
  std::vector<std::unique_ptr<Loop>> logins_;
  std::unique_ptr<archive::Service> archive_;  // null: no --archive-url
  std::unique_ptr<node::Node> node_;           // null: not open, or stopped
  std::unique_ptr<Loop> copier_;
  std::unique_ptr<Loop> claims_;
  std::optional<StallWatch> stalls_;
  std::unique_ptr<Loop> watchdog_;
  std::optional<console::Recorder> recorder_;
  std::vector<std::unique_ptr<Loop>> more_workers_;
  std::optional<rpc::Services> services_;
  std::optional<rpc::CertificateMonitor> certificates_;
  std::unique_ptr<ClientPorts> ports_;
  std::optional<Readiness> readiness_;
  bool announced_ = false;  // on_open has been called
};

Status RunningServer::Open() {
  RETURN_IF_ERROR(CheckArchive(options_, logger_));
  // Bind the ports first, so that a failure here leaves nothing behind.
  ASSIGN_OR_RETURN(rpc::Listeners listeners,
                   ClientPorts::Listen(options_, logger_));
  if (options_.serve_peers) RETURN_IF_ERROR(PeerPort::CheckFree(options_));
  ASSIGN_OR_RETURN(tls_, OpenClientTls(options_, loop_.WallNow(), logger_));
  if (!options_.audit.path.empty()) {
    ASSIGN_OR_RETURN(audit_,
                     rpc::AuditLog::Open(options_.audit, Env::Posix(),
                                         NewThreadedLoop("audit"), logger_));
  }
  ASSIGN_OR_RETURN(const node::NodeOptions node, Prepare(&listeners));
  ASSIGN_OR_RETURN(archive_,
                   NewArchiveService(options_, node, archive_logger_));
  if (archive_ != nullptr && NeedsWorkingArchive(options_, node)) {
    RETURN_IF_ERROR(archive_->CheckDestination());
  }
  if (peers_ != nullptr) {
    RETURN_IF_ERROR(ListenForOldPeers(options_, node, peers_.get()));
  }
  RETURN_IF_ERROR(OpenDirectory(node, &listeners));
  // On a full disk, the next start needs the flag again.
  NoteArchiveGivenUp(options_).IgnoreError();
  RETURN_IF_ERROR(NoteOrders(options_, node));
  if (hooks_.on_open != nullptr) {
    announced_ = true;
    RETURN_IF_ERROR(hooks_.on_open(
        {.node = node_.get(),
         .loop = &loop_,
         .flusher = flusher_.get(),
         .watch_feeder = &watch_feeder_,
         .transport = peers_ == nullptr ? nullptr : peers_->transport(),
         .archive = archive_.get()}));
  }
  ShrinkAtStart(options_, node_.get(), logger_);
  copier_ = NewThreadedLoop("copier", ThreadPriority::kLow);
  claims_ = NewThreadedLoop("claims");
  WatchThreads();
  StartRecorder();
  RETURN_IF_ERROR(ServePeers());
  RETURN_IF_ERROR(ServeClients(std::move(listeners)));
  readiness_.emplace(node_.get(), options_.node.advertise_client_urls,
                     claims_.get(), [this] { ReportReady(); });
  if (audit_ != nullptr && hooks_.on_audit_log != nullptr) {
    hooks_.on_audit_log([log = audit_.get()] { log->ReopenSoon(); });
  }
  return Status::Ok();
}

// Returns the options with which the directory may be opened.
StatusOr<node::NodeOptions> RunningServer::Prepare(rpc::Listeners* listeners) {
  node::NodeOptions node = options_.node;
  RETURN_IF_ERROR(
      node::FinishInstall(options_.env, node.data_dir, node.wal_dir));
  // Again, because the directory may have just received a restore.
  RETURN_IF_ERROR(CheckDirectoryFits(options_));
  ASSIGN_OR_RETURN(const NewOrders orders, FindNewOrders(options_, logger_));
  node.force_new_cluster = orders.force;
  if (options_.serve_peers) {
    if (orders.recover) {
      link_->start.recover_from = options_.recover_from;
      link_->start.recovery_id = options_.recovery_id;
      link_->start.discard_later_commits =
          options_.recovery_discard_later_commits;
    }
    RETURN_IF_ERROR(PreparePeers(&node, listeners));
  }
  if (!rejoin_) RETURN_IF_ERROR(PrepareWithoutRejoin(&node));
  return node;
}

Status RunningServer::PrepareWithoutRejoin(node::NodeOptions* node) {
  using Action = node::StartPlan::Action;
  node::StartFacts facts;
  ASSIGN_OR_RETURN(facts.flags, FirstDataFlags(options_, *node));
  facts.flags.join_existing = node->join.has_value();
  facts.flags.has_source =
      !options_.standby.url.empty() || options_.replication != nullptr;
  facts.flags.force = node->force_new_cluster;
  const node::DataPaths paths(*node);
  if (Wal::Exists(options_.env, paths.wal)) {
    facts.disk.contents = node::Contents::kLog;
  } else if (options_.env->Exists(paths.database)) {
    facts.disk.contents = node::Contents::kRemains;
  }
  const node::StartPlan plan = node::DecideStart(facts);
  node->force_new_cluster = plan.action == Action::kForce;
  if (plan.action == Action::kRefuse) return plan.status;
  if (plan.action != Action::kWait && plan.action != Action::kRestore) {
    if (!plan.status.ok()) logger_->Warn(plan.status.message());
    return Status::Ok();
  }
  // It has to read an archive or a snapshot first.
  ASSIGN_OR_RETURN(const auto first, FirstData::New(options_, *node, logger_));
  Status status = first->Prepare(hooks_.pause, [this, node] {
    return peers_ != nullptr && peers_->ListedPeerRuns(*node);
  });
  if (status.code() != Code::kAlreadyExists) return status;
  return FailedPreconditionError(status.message());
}

QuorumDeps RunningServer::Quorum() const {
  QuorumDeps deps = {.options = &options_,
                     .node = node_.get(),
                     .transport = peers_->transport(),
                     .logger = logger_,
                     .restart = link_->restart,
                     .peers = [this] { return peers_->Stats(); }};
  if (archive_ != nullptr) {
    deps.archived = [this] { return archive_->NewestRevision(); };
  }
  return deps;
}

Status RunningServer::PreparePeers(node::NodeOptions* node,
                                   rpc::Listeners* listeners) {
  std::function<Status(PeerPort*)> rejoin;
  if (node->auto_rejoin) {
    rejoin_.emplace(&options_, &hooks_, link_);
    // The wait may be long, and a refused connection makes clients fail over.
    rejoin = [&](PeerPort* port) -> Status {
      *listeners = rpc::Listeners();
      RETURN_IF_ERROR(rejoin_->Prepare(port, tls_.get(), node));
      ASSIGN_OR_RETURN(*listeners, ClientPorts::Listen(options_, logger_));
      return Status::Ok();
    };
  }
  ASSIGN_OR_RETURN(peers_, PeerPort::Prepare(options_, hooks_.pause, &loop_,
                                             node, logger_, rejoin));
  return Status::Ok();
}

Status RunningServer::OpenDirectory(node::NodeOptions node,
                                    rpc::Listeners* listeners) {
  flusher_ = NewThreadedLoop("flusher");
  background_ = NewThreadedLoop("background");
  worker_ = NewThreadedLoop("worker", ThreadPriority::kLow);
  hasher_ = NewThreadedLoop("hasher", ThreadPriority::kLow);
  compactor_ = NewCompactor(node.backend);
  node::NodeDeps world = {.env = options_.env,
                          .loop = &loop_,
                          .flusher = flusher_.get(),
                          .background = background_.get(),
                          .compactor = compactor_.get(),
                          .helper = hasher_.get(),
                          .watch_feeder = &watch_feeder_,
                          .logger = logger_,
                          .after_flush = hooks_.after_flush,
                          .on_fatal = hooks_.on_fatal};
  world.random_seed = Random::SeedFromSystem();
  if (SkipsRevisions(options_, node)) {
    RETURN_IF_ERROR(ForceAndSkipRevisions(options_.archive, &node, world));
  }
  logins_ = AddLoginThreads(&world);
  if (peers_ != nullptr) peers_->AddTo(&world);
  if (archive_ != nullptr) world.observer = archive_->observer();
  if (hooks_.extension != nullptr) hooks_.extension->Configure(&node, &world);
  if (options_.replication != nullptr) {
    log_opener_.emplace(&options_, &hooks_, tls_.get());
  }
  ASSIGN_OR_RETURN(node_, log_opener_
                              ? log_opener_->Open(node, world, listeners)
                              : node::Node::Open(node, world));
  if (archive_ != nullptr) archive_->Start(node_.get());
  return Status::Ok();
}

void RunningServer::WatchThreads() {
  Loop* const log = peers_ == nullptr ? nullptr : peers_->log();
  // A single member writes its log on the node's loop, until it gets a peer.
  const bool alone = node_->membership().members.size() <= 1;
  stalls_.emplace(
      std::vector<StallWatch::Thread>{
          {.name = "node",
           .job = alone ? "logs and applies requests"
                        : "runs Raft and applies requests",
           .loop = &loop_},
          {.name = "log", .job = "writes the write-ahead log", .loop = log},
          {.name = "watch-feeder",
           .job = "sends changes to watchers",
           .loop = &watch_feeder_},
          {.name = "flusher",
           .job = "writes the database",
           .loop = flusher_.get(),
           .patience = kLongPatience,
           .harm = StallWatch::Harm::kLater},
          {.name = "background",
           .job = "prepares and removes the files of the write-ahead log",
           .loop = background_.get(),
           .patience = kLongPatience,
           .harm = StallWatch::Harm::kNone},
          // Only an archive in a directory is watched. Requests to an S3 bucket
          // have timeouts, and their errors are logged.
          {.name = "archive",
           .job = "writes the archive",
           .loop = options_.archive.url.starts_with("file:") && archive_
                       ? archive_->loop()
                       : nullptr,
           .patience = kLongPatience,
           .harm = StallWatch::Harm::kNone},
          {.name = "audit",
           .job = "writes the audit log",
           .loop = audit_ == nullptr ? nullptr : audit_->loop(),
           .harm = StallWatch::Harm::kNone}},
      logger_);
  watchdog_ = NewThreadedLoop("watchdog");
  stalls_->Start(watchdog_.get());
}

void RunningServer::StartRecorder() {
  console::RecorderOptions options = {.node = node_.get(),
                                      .loop = worker_.get()};
  if (peers_ != nullptr) options.peers = [this] { return peers_->Stats(); };
  if (rejoin_) options.rejoin = link_->progress;
  options.archive = ArchiveStats();
  options.steps = &steps_;
  recorder_.emplace(std::move(options));
}

Status RunningServer::ServePeers() {
  if (peers_ == nullptr) return Status::Ok();
  RETURN_IF_ERROR(CheckPeerReleases(*node_, peers_->transport()));
  if (options_.initial_corrupt_check) {
    RETURN_IF_ERROR(peers_->CheckHashes(node_.get()));
  }
  if (options_.adapt_snapshot_rate) {
    peers_->transport()->AdaptSnapshotRate([node = node_.get()] {
      return rpc::peer::LogEnds{.logged = node->replication().last_index,
                                .applied = node->store()->applied()};
    });
  }
  std::vector<rpc::HttpRoute> routes =
      console::PeerReportRoutes(node_.get(), &*recorder_);
  routes.push_back(
      rejoin_ ? rejoin_->Attach(peers_.get(), node_.get(), hasher_.get())
              : rpc::peer::RejoinDisabledRoute(node_.get()));
  WatchQuorum(Quorum(), claims_.get());
  claims_->After(kMoveWarningTimeouts * options_.node.election_timeout,
                 [this, node = node_.get()] {
                   WarnIfMoved(options_.node, *node, logger_);
                 });
  return peers_->Serve(
      options_.peer_urls, node_.get(), hasher_.get(), std::move(routes),
      WatchForOldPeers(&options_, node_.get(), &loop_, hooks_.on_fatal));
}

Status RunningServer::ServeClients(rpc::Listeners listeners) {
  PeerPort* const peers = peers_.get();
  certificates_.emplace(
      worker_.get(),
      std::vector<rpc::TlsContext*>{tls_.get(),
                                    peers == nullptr ? nullptr : peers->tls()},
      logger_);
  if (options_.client_urls.empty() && options_.client_http_urls.empty() &&
      options_.metrics_urls.empty()) {
    return Status::Ok();
  }
  rpc::ServiceLoops loops = {.worker = worker_.get(),
                             .hasher = hasher_.get(),
                             .copier = copier_.get(),
                             .claims = claims_.get()};
  more_workers_ = AddWorkerThreads(&loops);
  services_.emplace(
      node_.get(), loops, options_.kv,
      rpc::WatchServiceOptions{.max_request_bytes =
                                   options_.grpc.max_request_bytes},
      logger_, /*linearizable_snapshots=*/options_.replication != nullptr);
  ClientPorts::Parts parts = {
      .node = node_.get(),
      .loops = {.node = &loop_,
                .log = peers == nullptr ? nullptr : peers->log(),
                .feeder = &watch_feeder_},
      .services = &*services_,
      .timer = claims_.get(),
      .health_timer = watchdog_.get(),
      .stalls = &*stalls_,
      .worker = worker_.get(),
      .recorder = &*recorder_,
      .peer_client = peers == nullptr ? nullptr : peers->transport()->client(),
      .tls = tls_.get(),
      .peer_tls = peers == nullptr ? nullptr : peers->tls(),
      .certificates = &*certificates_,
      .logger = logger_};
  if (rejoin_) parts.rejoin = link_->progress;
  parts.archive = archive_.get();
  parts.audit = audit_.get();
  parts.extension = hooks_.extension;
  if (log_opener_) parts.log_opener = &*log_opener_;
  if (peers != nullptr) {
    parts.peers = [peers] { return peers->Stats(); };
    parts.more_methods.push_back(RecoverMethod(Quorum()));
  }
  ASSIGN_OR_RETURN(ports_,
                   ClientPorts::Open(options_, parts, std::move(listeners)));
  return Status::Ok();
}

std::function<node::ArchiveStats()> RunningServer::ArchiveStats() const {
  if (archive_ == nullptr) return nullptr;
  return [this] { return archive_->Stats(); };
}

void RunningServer::ReportReady() const {
  logger_->Info(log_opener_ ? "announced this instance in the replication log"
                            : "published local member to cluster through raft",
                {{"local-member-id", HexId(node_->member_id().value())},
                 {"cluster-id", HexId(node_->cluster_id().value())}});
  logger_->Info("ready to serve client requests");
  if (hooks_.on_ready != nullptr) hooks_.on_ready();
}

void RunningServer::StopClients() {
  readiness_.reset();
  node_->AbandonWaits();
  if (ports_ != nullptr) {
    logger_->Info("stopping; waiting for requests in flight");
    const auto sent = std::make_shared<std::promise<void>>();
    const std::future<void> all_sent = sent->get_future();
    node_->watch_hub()->ReportProgress([sent] { sent->set_value(); });
    all_sent.wait_for(kLastProgressTime);
    ports_->Shutdown(kGrace);
  }
  if (recorder_.has_value()) recorder_->Stop();
  certificates_.reset();
  services_.reset();
  more_workers_.clear();
}

// The leader uploads the archive, so it stays the leader while it drains that.
// But if the drain hangs, the process is ended before the node can transfer its
// leadership, and the others' writes would wait for an election.
void RunningServer::DrainArchive() {
  if (watchdog_ == nullptr || peers_ == nullptr) return archive_->Drain();
  const auto hand_over =
      [this, members = node_->membership().members](const auto& followers) {
        const node::FollowerState* best = nullptr;
        for (const node::FollowerState& follower : followers) {
          const auto member = members.find(follower.id);
          if (member == members.end() || member->second.is_learner ||
              !peers_->transport()->Active(follower.id)) {
            continue;
          }
          if (best == nullptr || follower.match > best->match) best = &follower;
        }
        if (best != nullptr) node_->MoveLeader(best->id, [](const Status&) {});
      };
  const Loop::TimerId timer = watchdog_->After(
      kArchiveDrainTime,
      [this, hand_over] { node_->DescribeFollowers(hand_over); });
  archive_->Drain();
  watchdog_->Cancel(timer);
}

Status RunningServer::Stop() {
  if (node_ == nullptr) return Status::Ok();
  if (rejoin_) rejoin_->Detach();
  if (link_ != nullptr) link_->stopped = node::rejoin::DescribeNode(*node_);
  StopClients();
  if (announced_ && hooks_.on_close != nullptr) hooks_.on_close();
  if (archive_ != nullptr) DrainArchive();
  Status stopped = node_->Stop();
  if (peers_ != nullptr) peers_->Shutdown();
  if (archive_ != nullptr) archive_->Stop();
  // Tasks left on these loops call the stopped node, which rejects them.
  logins_.clear();
  claims_.reset();
  copier_.reset();
  worker_.reset();
  hasher_.reset();
  watchdog_.reset();
  ports_.reset();  // the node's last replies to HTTP requests have used it
  if (hooks_.on_audit_log != nullptr) hooks_.on_audit_log(nullptr);
  if (audit_ != nullptr) rpc::AuditLog::Close(std::move(audit_));
  // A peer's request that arrived after the node had stopped may have posted a
  // task to the node's loop. That task must run before the node is destroyed.
  if (peers_ != nullptr) RunAndWait(&loop_, [] {});
  logger_->Info("stopped", {{"data-dir", options_.node.data_dir}});
  node_.reset();
  return stopped;
}

StatusOr<std::unique_ptr<Server>> StartNode(const ServerOptions& options,
                                            ServerHooks hooks,
                                            RejoinLink* link) {
  auto server =
      std::make_unique<RunningServer>(options, std::move(hooks), link);
  RETURN_IF_ERROR(server->Open());
  return server;
}

}  // namespace

Status CheckArchive(const ServerOptions& options, Logger* logger) {
  RETURN_IF_ERROR(CheckRecoveryOptions(options));
  RETURN_IF_ERROR(CheckDirectoryFits(options));
  RETURN_IF_ERROR(rpc::AuditLog::CheckOptions(options.audit));
  return NewArchiveService(options, options.node, logger).status();
}

StatusOr<std::unique_ptr<Server>> Server::Start(ServerOptions options,
                                                ServerHooks hooks) {
  if (options.standby.url.empty()) {
    RETURN_IF_ERROR(node::CheckDirectoryKind(options.env, options.node));
  }
  if (!options.serve_peers)
    return StartNode(options, std::move(hooks), nullptr);
  return StartWithRejoin(std::move(options), std::move(hooks), StartNode);
}

}  // namespace strata::server
