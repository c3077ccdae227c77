#include "member/rejoin.h"

#include <string>
#include <utility>

#include "base/loop.h"
#include "base/mutex.h"
#include "server/rejoin/old_files.h"

namespace strata::member {
namespace {

class RejoiningServer final : public Server {
 public:
  RejoiningServer(ServerOptions options, ServerHooks hooks,
                  StartOnce start_once)
      : options_(std::move(options)),
        hooks_(std::move(hooks)),
        start_once_(std::move(start_once)) {}
  ~RejoiningServer() override { Stop().IgnoreError(); }

  Status Open();
  Status Stop() override;

 private:
  // Starts nodes until one runs, or one fails for good.
  Status Run(server::rejoin::Start start,
             const std::function<bool(Duration)>& pause);
  void OnFatal(const Status& failure);
  // Restarts the node after each failure, until Stop.
  void Supervise();
  Status AwaitFailure();  // OK: stopping
  bool Pause(Duration duration);

  const ServerOptions options_;
  const ServerHooks hooks_;
  const StartOnce start_once_;
  server::rejoin::Progress progress_;

  Mutex mutex_;
  CondVar changed_;
  bool stopping_ GUARDED_BY(mutex_) = false;
  Status failure_ GUARDED_BY(mutex_);  // the current node's first

  // Owned by the supervisor while that exists.
  RejoinLink link_;
  std::unique_ptr<Server> server_;
  std::unique_ptr<Loop> supervisor_;
};

Status RejoiningServer::Open() {
  RETURN_IF_ERROR(Run({}, hooks_.pause));
  supervisor_ = NewThreadedLoop("supervisor");
  supervisor_->Post([this] { Supervise(); });
  return Status::Ok();
}

Status RejoiningServer::Run(server::rejoin::Start start,
                            const std::function<bool(Duration)>& pause) {
  ServerHooks hooks = hooks_;
  hooks.pause = pause;
  hooks.on_fatal = [this](const Status& failure) { OnFatal(failure); };
  for (;;) {
    {
      const MutexLock lock(&mutex_);
      failure_ = Status::Ok();
    }
    start.may_found = !options_.join_existing;
    link_ = {.start = start, .progress = &progress_};
    auto started = start_once_(options_, hooks, &link_);
    if (started.ok()) {
      server_ = *std::move(started);
      return Status::Ok();
    }
    if (!link_.prepared || !server::rejoin::MayHeal(started.status())) {
      return started.status();
    }
    start = {.failure = started.status()};
  }
}

// A node may report consequences of its first failure while it is stopped.
void RejoiningServer::OnFatal(const Status& failure) {
  MutexLock lock(&mutex_);
  if (!failure_.ok()) return;
  if (!server::rejoin::MayHeal(failure)) {
    lock.Unlock();
    return hooks_.on_fatal(failure);
  }
  failure_ = failure;
  changed_.NotifyAll();
}

Status RejoiningServer::AwaitFailure() {
  const MutexLock lock(&mutex_);
  while (!stopping_ && failure_.ok()) changed_.Wait(&mutex_);
  return stopping_ ? Status::Ok() : failure_;
}

bool RejoiningServer::Pause(Duration duration) {
  const MutexLock lock(&mutex_);
  if (!stopping_) changed_.WaitFor(&mutex_, duration);
  return stopping_;
}

void RejoiningServer::Supervise() {
  for (Status failure; !(failure = AwaitFailure()).ok();) {
    // A damaged node may fail to flush; its files are about to be replaced.
    server_->Stop().IgnoreError();
    server_ = nullptr;
    const Status started =
        Run({.failure = failure, .was_running = true},
            [this](Duration duration) { return Pause(duration); });
    if (started.ok()) continue;
    if (!Pause(Duration::zero())) hooks_.on_fatal(started);
    return;
  }
}

Status RejoiningServer::Stop() {
  {
    const MutexLock lock(&mutex_);
    stopping_ = true;
    changed_.NotifyAll();
  }
  supervisor_ = nullptr;
  return server_ == nullptr ? Status::Ok() : server_->Stop();
}

}  // namespace

StatusOr<std::unique_ptr<Server>> StartWithRejoin(ServerOptions options,
                                                  ServerHooks hooks,
                                                  StartOnce start_once) {
  if (options.bootstrap.by_discovery()) {
    return InvalidArgumentError(
        "--auto-rejoin cannot find the cluster again through "
        "--discovery-endpoints; use --initial-cluster or --discovery-srv");
  }
  auto server = std::make_unique<RejoiningServer>(
      std::move(options), std::move(hooks), std::move(start_once));
  RETURN_IF_ERROR(server->Open());
  return server;
}

Status SuggestRejoin(const Status& failure) {
  if (!server::rejoin::IsDamage(failure)) return failure;
  const std::string& hint = failure.hint();
  return failure.WithHint(
      hint + (hint.empty() ? "" : "; ") +
      "with --auto-rejoin, a cluster of three or more replaces a damaged "
      "member by itself");
}

}  // namespace strata::member
