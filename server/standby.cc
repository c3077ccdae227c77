#include "server/standby.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/posix/environment.h"
#include "base/random.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/standby/archive_source.h"
#include "extras/archive/standby/catch_up.h"
#include "extras/archive/standby/directory.h"
#include "extras/archive/store/open.h"
#include "extras/archive/store/url.h"
#include "node/common/errors.h"
#include "node/directory/restore.h"
#include "server/peer_port.h"
#include "server/standby_service.h"
#include "server/tls.h"

namespace strata::server {
namespace {

using StandbyPhase = archive::StandbyState::Phase;

constexpr Duration kSeedRetryPause = std::chrono::milliseconds(500);
constexpr Duration kStartLookInterval = std::chrono::milliseconds(20);
// A start waits this long for the standby to catch up before it serves.
constexpr Duration kStartCatchUp = std::chrono::seconds(5);

// An idle standby must stay ready.
Duration MaxPollInterval(const StandbyOptions& options) {
  return std::min(options.max_poll_interval, options.max_lag / 2);
}

Status StartCanceled() {
  return Status(Code::kCanceled, "stopped before the standby had started");
}

Status PromotionAbandoned() {
  return Status(Code::kCanceled, "not promoted: the command was interrupted");
}

Status NotPromoted(const Status& why) {
  return FailedPreconditionError(
      Format("not promoted: {}. --force promotes the standby with the data "
             "that it has",
             why.message()));
}

class StandbyServer final : public Server {
 public:
  StandbyServer(ServerOptions options, ServerHooks hooks)
      : options_(std::move(options)), hooks_(std::move(hooks)) {}
  ~StandbyServer() override { Stop().IgnoreError(); }

  Status Open();
  Status Stop() override;

 private:
  Status OpenAndStart();
  Status CheckPromotedOptions() const;
  Status OpenSource();
  // Repeats `step` while the archive is away or has no base.
  Status AwaitArchive(const std::function<Status()>& step);
  Status RunOnReader(const std::function<Status()>& step);
  Status Seed();
  Status StartFollowing();
  Status AwaitFirstCatchUp();
  Status StartPromoted(const std::function<bool(Duration)>& pause);
  Status StartMember(ServerOptions options, ServerHooks hooks);

  void OnPromote(const node::PromoteRequest& request, rpc::Reply reply);
  // These run on the supervisor.
  void Promote(const node::PromoteRequest& request, const rpc::Reply& reply);
  Status Commit(const node::PromoteRequest& request);
  void Announce(std::optional<Duration> interval, const Status& safe);
  bool Pause(Duration duration);

  const ServerOptions options_;
  const ServerHooks hooks_;
  Logger* const logger_ = hooks_.logger;

  Mutex mutex_;
  CondVar stop_requested_;
  bool stopping_ GUARDED_BY(mutex_) = false;
  bool deciding_ GUARDED_BY(mutex_) = false;  // on a request to promote
  // Set once the promotion is decided.
  std::optional<node::PromoteResponse> outcome_ GUARDED_BY(mutex_);

  // Used by Open, then by the supervisor, then by Stop.
  std::unique_ptr<Loop> reader_ = NewThreadedLoop("standby");
  std::unique_ptr<archive::StandbyDirectory> directory_;
  std::unique_ptr<archive::ArchiveSource> source_;  // null once promoted
  StandbyService service_;
  node::Node* node_ = nullptr;  // while it follows
  Time started_ = {};
  std::string remarks_;  // of the promotion
  std::unique_ptr<Server> server_;
  std::unique_ptr<Loop> supervisor_ = NewThreadedLoop("supervisor");
};

// A request to promote may arrive before server_ is set, so the supervisor
// waits for this function.
Status StandbyServer::Open() {
  std::promise<void> opened;
  supervisor_->Post([done = opened.get_future().share()] { done.wait(); });
  Status status = OpenAndStart();
  opened.set_value();
  return status;
}

Status StandbyServer::OpenAndStart() {
  RETURN_IF_ERROR(CheckStandby(options_));
  ASSIGN_OR_RETURN(
      const archive::StandbyState state,
      archive::StandbyDirectory::ReadState(options_.env, options_.node));
  if (state.phase == StandbyPhase::kFollowing) {
    // Invalid options are detected before anything is created.
    RETURN_IF_ERROR(OpenSource());
    RETURN_IF_ERROR(CheckPromotedOptions());
    if (state.timeline.empty()) {
      RETURN_IF_ERROR(AwaitArchive([this] { return source_->Choose(); }));
    }
  }
  ASSIGN_OR_RETURN(directory_, archive::StandbyDirectory::Open(
                                   options_.env, options_.node, logger_));
  if (source_ == nullptr ||
      directory_->state().phase != StandbyPhase::kFollowing) {
    return StartPromoted(hooks_.pause);
  }
  RETURN_IF_ERROR(directory_->HasDatabase()
                      ? source_->Resume(directory_->state().timeline)
                      : Seed());
  return StartFollowing();
}

// These options are not used until a promotion, which is a bad time to fail.
Status StandbyServer::CheckPromotedOptions() const {
  RETURN_IF_ERROR(CheckArchive(options_, logger_));
  if (!options_.serve_peers) return Status::Ok();
  RETURN_IF_ERROR(PeerPort::CheckFree(options_));
  if (options_.peer_tls.options.empty()) return Status::Ok();
  return OpenPeerTls(options_.peer_tls, options_.tls, options_.peer_urls,
                     /*directory=*/"", Env::Posix(), reader_->WallNow(),
                     logger_)
      .status();
}

Status StandbyServer::OpenSource() {
  ASSIGN_OR_RETURN(
      std::unique_ptr<archive::ObjectStore> store,
      archive::OpenObjectStore(options_.standby.url, options_.archive.s3,
                               {.env = Env::Posix(),
                                .clock = reader_.get(),
                                .logger = logger_,
                                .random_seed = Random::SeedFromSystem(),
                                .variables = EnvironmentVariables("AWS_")}));
  ASSIGN_OR_RETURN(source_,
                   archive::ArchiveSource::New(
                       std::move(store),
                       {.env = options_.env,
                        .clock = reader_.get(),
                        .logger = logger_,
                        .key_file = options_.archive.key_file,
                        .timeline = options_.standby.timeline,
                        .max_poll_interval = MaxPollInterval(options_.standby),
                        .compression = options_.node.compression}));
  return Status::Ok();
}

Status StandbyServer::Seed() {
  return AwaitArchive([this] {
    RETURN_IF_ERROR(source_->Choose());
    return directory_->Seed(source_.get());
  });
}

Status StandbyServer::AwaitArchive(const std::function<Status()>& step) {
  const Time began = reader_->Now();
  for (Status last;;) {
    Status status = RunOnReader(step);
    const Code code = status.code();
    if (code != Code::kNotFound && code != Code::kUnavailable) return status;
    if (std::exchange(last, status).code() != code) {
      logger_->Warn(code == Code::kNotFound
                        ? "waiting for a base in the archive"
                        : "the standby cannot reach its archive; retrying",
                    {{"error", status}});
    }
    const Duration pause = std::min((reader_->Now() - began) / 4,
                                    MaxPollInterval(options_.standby));
    if (hooks_.pause(std::max(pause, kSeedRetryPause))) return StartCanceled();
  }
}

// The step runs on another thread, so that a signal can end it.
Status StandbyServer::RunOnReader(const std::function<Status()>& step) {
  const auto promise = std::make_shared<std::promise<Status>>();
  std::future<Status> done = promise->get_future();
  reader_->Post([&step, promise] { promise->set_value(step()); });
  while (done.wait_for(Duration::zero()) != std::future_status::ready) {
    if (!hooks_.pause(kStartLookInterval)) continue;
    source_->Cancel();
    done.wait();
    return StartCanceled();
  }
  return done.get();
}

Status StandbyServer::StartFollowing() {
  logger_->Info(
      "starting as a read-only standby",
      {{"standby-of", options_.standby.url}, {"timeline", source_->history()}});
  service_.source = source_.get();
  service_.reader = reader_.get();
  service_.node_dir = directory_->node_dir();
  ServerOptions options = options_;
  options.serve_peers = false;
  options.archive.url.clear();
  ServerHooks hooks = hooks_;
  hooks.on_open = [this](const OpenNode& open) {
    node_ = open.node;
    started_ = reader_->Now();
    RETURN_IF_ERROR(AwaitFirstCatchUp());
    return hooks_.on_open == nullptr ? Status::Ok() : hooks_.on_open(open);
  };
  return StartMember(std::move(options), std::move(hooks));
}

// After a crash, this keeps clients from seeing the revision go back.
Status StandbyServer::AwaitFirstCatchUp() {
  while (reader_->Now() < started_ + kStartCatchUp) {
    const node::StandbyProgress progress = source_->progress();
    if (progress.caught_up.has_value() || !progress.error.ok()) break;
    if (hooks_.pause(kStartLookInterval)) return StartCanceled();
  }
  return Status::Ok();
}

Status StandbyServer::StartPromoted(
    const std::function<bool(Duration)>& pause) {
  service_.source = nullptr;
  source_ = nullptr;
  RETURN_IF_ERROR(directory_->FinishPromotion());
  const archive::StandbyState& state = directory_->state();
  const int64_t last = state.last_revision.value();
  const int64_t first = std::max(state.new_revision.value(), last);
  logger_->Info(
      "this standby was promoted; --standby-of has no more effect",
      {{"last-revision-of-primary", last}, {"first-revision", first}});
  {
    const MutexLock lock(&mutex_);
    outcome_ = {.promoted = true,
                .last_revision = last,
                .first_revision = first,
                .remarks = remarks_ + node::ClearedAlarmsNote(
                                          directory_->cleared_alarms())};
  }
  ServerHooks hooks = hooks_;
  hooks.pause = pause;
  return StartMember(options_, std::move(hooks));
}

Status StandbyServer::StartMember(ServerOptions options, ServerHooks hooks) {
  service_.options = options.standby;
  service_.promote = [this](const node::PromoteRequest& request,
                            rpc::Reply reply) {
    OnPromote(request, std::move(reply));
  };
  hooks.extension = &service_;
  ASSIGN_OR_RETURN(server_,
                   Server::Start(std::move(options), std::move(hooks)));
  return Status::Ok();
}

void StandbyServer::OnPromote(const node::PromoteRequest& request,
                              rpc::Reply reply) {
  MutexLock lock(&mutex_);
  if (!outcome_.has_value() && !deciding_ && !stopping_) {
    deciding_ = true;
    return supervisor_->Post(
        [this, request, reply = std::move(reply)] { Promote(request, reply); });
  }
  StatusOr<std::string> response = errors::Stopped();
  if (outcome_.has_value()) {
    response = outcome_->Encode();
  } else if (deciding_) {
    response = UnavailableError("another request to promote is in progress");
  }
  lock.Unlock();
  reply(std::move(response));
}

void StandbyServer::Promote(const node::PromoteRequest& request,
                            const rpc::Reply& reply) {
  logger_->Info("asked to promote the standby");
  const Status committed = Commit(request);
  {
    const MutexLock lock(&mutex_);
    deciding_ = false;
    if (committed.ok()) outcome_.emplace();
  }
  if (!committed.ok()) {
    logger_->Warn("refused to promote the standby", {{"error", committed}});
    return reply(committed);
  }
  logger_->Info("promoting the standby", {{"force", request.force}});
  reply(node::PromoteResponse{.remarks = remarks_}.Encode());
  Status status = server_->Stop();
  server_ = nullptr;
  if (status.ok() && !Pause(Duration::zero())) {
    status =
        StartPromoted([this](Duration duration) { return Pause(duration); });
  }
  if (status.ok()) return;
  hooks_.on_fatal(
      status.WithContext("the promotion failed, and a restart will resume it"));
}

// Once this returns OK, the promotion happens even if the process crashes.
Status StandbyServer::Commit(const node::PromoteRequest& request) {
  const archive::CatchUp catch_up = {.source = source_.get(),
                                     .clock = reader_.get(),
                                     .pause = [&](Duration duration) {
                                       return Pause(duration) ||
                                              request.abandoned();
                                     }};
  Status safe = catch_up.AwaitEnd();
  std::optional<Duration> interval;
  if (safe.ok()) {
    if (const auto read = source_->PrimaryInterval(); read.ok()) {
      interval = *read;
    }
    if (!request.force) {
      safe = catch_up.AwaitQuiet(started_, archive::QuietTime(interval));
    }
  }
  Revision highest = node_->store()->revision();
  if (safe.code() != Code::kUnavailable) {
    const StatusOr<Revision> archived = source_->HighestRevision();
    if (archived.ok()) highest = std::max(highest, *archived);
    if (safe.ok()) safe = archived.status();
  }
  if (Pause(Duration::zero())) return errors::Stopped();
  if (request.abandoned()) return PromotionAbandoned();
  RETURN_IF_ERROR(node_->CheckDamage());
  if (!safe.ok() && !request.force) return NotPromoted(safe);
  if (!safe.ok()) logger_->Warn("forcing the promotion", {{"error", safe}});
  const auto flushed = std::make_shared<std::promise<Status>>();
  node_->store()->Flush(
      [flushed](Status status) { flushed->set_value(std::move(status)); });
  RETURN_IF_ERROR(flushed->get_future().get());
  const Revision new_revision = node::RevisionBeyond(highest);
  if (!request.keep_revision) {
    const Status reserved = safe.code() == Code::kUnavailable
                                ? safe
                                : source_->Reserve(new_revision);
    if (!reserved.ok()) {
      logger_->Warn(
          "cannot record the new revision in the archive; give a later restore "
          "from it a higher --new-revision",
          {{"revision", new_revision.value()}, {"error", reserved}});
    }
  }
  if (request.abandoned()) return PromotionAbandoned();
  const int64_t entry_time = source_->progress().entry_wall_nanos;
  RETURN_IF_ERROR(directory_->BeginPromotion(
      request.keep_revision ? Revision() : new_revision,
      entry_time != 0 ? entry_time : reader_->WallNow()));
  Announce(interval, safe);
  return Status::Ok();
}

// Informs the primary, through the archive, and the operator.
void StandbyServer::Announce(std::optional<Duration> interval,
                             const Status& safe) {
  const Duration quiet =
      reader_->Now() - source_->progress().advanced.value_or(started_);
  std::string warning = archive::PrimaryWarning(interval, quiet, safe);
  if (safe.code() == Code::kUnavailable || !source_->RecordPromotion().ok()) {
    warning +=
        ". The promotion could not be recorded in the archive, so the primary "
        "may not notice it";
  }
  logger_->Warn(warning);
  remarks_ = Format("warning: {}.\n", warning);
}

bool StandbyServer::Pause(Duration duration) {
  const MutexLock lock(&mutex_);
  if (!stopping_) stop_requested_.WaitFor(&mutex_, duration);
  return stopping_;
}

Status StandbyServer::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    stop_requested_.NotifyAll();
  }
  supervisor_ = nullptr;
  return server_ == nullptr ? Status::Ok() : server_->Stop();
}

}  // namespace

Status CheckStandby(const ServerOptions& options) {
  if (options.standby.max_poll_interval < Duration::zero()) {
    return InvalidArgumentError(
        "--standby-max-poll-interval must not be negative");
  }
  if (const auto url = archive::ParseArchiveUrl(options.standby.url);
      !url.ok()) {
    return url.status().WithContext("--standby-of");
  }
  ASSIGN_OR_RETURN(
      const archive::StandbyState state,
      archive::StandbyDirectory::ReadState(options.env, options.node));
  if (state.phase == StandbyPhase::kPromoted) return Status::Ok();
  if (options.join_existing || options.bootstrap.any()) {
    return InvalidArgumentError(
        "--standby-of runs a single member, which joins no cluster; remove "
        "--initial-cluster-state=existing and the discovery flags");
  }
  return archive::CheckStandbyOptions(options.node);
}

StatusOr<std::unique_ptr<Server>> StartWithStandby(ServerOptions options,
                                                   ServerHooks hooks) {
  if (options.standby.url.empty()) {
    static const StandbyService kInactive;
    hooks.extension = &kInactive;
    return Server::Start(std::move(options), std::move(hooks));
  }
  auto server =
      std::make_unique<StandbyServer>(std::move(options), std::move(hooks));
  RETURN_IF_ERROR(server->Open());
  return server;
}

}  // namespace strata::server
