#include "server/rejoin.h"

#include <atomic>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "node/cluster/rejoin/old_files.h"
#include "node/directory/data_dir.h"
#include "rpc/members/join.h"
#include "wal/wal.h"

namespace strata::server {
namespace {

// For a member without the option: names it in the hint of an error that it
// would heal.
Status SuggestRejoin(const Status& failure) {
  if (!IsDamage(failure) || !node::rejoin::MayHeal(failure)) return failure;
  const std::string& hint = failure.hint();
  return failure.WithHint(
      Format("{}{}with --auto-rejoin, a cluster of three or more replaces a "
             "damaged member by itself",
             hint, hint.empty() ? "" : "; "));
}

class RejoiningServer final : public Server {
 public:
  RejoiningServer(ServerOptions options, ServerHooks hooks,
                  StartOnce start_once)
      : hooks_(std::move(hooks)),
        start_once_(std::move(start_once)),
        options_(std::move(options)) {}
  ~RejoiningServer() override { Stop().IgnoreError(); }

  Status Open();
  Status Stop() override;

 private:
  // Starts nodes until one runs, or one fails permanently.
  Status Run(node::rejoin::Start start,
             const std::function<bool(Duration)>& pause);
  // Whether `failure` shows that this first start, with an empty directory, has
  // taken a member ID that the cluster has used before.
  bool IsMistakenStart(const Status& failure) const {
    return first_start_ && (failure.reason() == Reason::kLogContradicted ||
                            (failure.reason() == Reason::kMemberRemoved &&
                             !options_.join_existing));
  }
  // Removes the files that a mistaken first start has created, and returns the
  // error to report.
  // REQUIRES: the node has stopped
  Status UndoStart(const Status& failure) const;
  void OnFatal(const Status& failure);
  // Restarts the node after each failure, until Stop.
  void Supervise();
  void Restart(ServerOptions options);
  // Returns the node's failure, OK after Restart, or nothing when stopping.
  std::optional<Status> AwaitRestart();
  bool Pause(Duration duration);

  const ServerHooks hooks_;
  const StartOnce start_once_;
  node::rejoin::Progress progress_;
  // True if this start found an empty directory, and the member has not been
  // ready yet. Such a member may learn only later, from Raft, that the cluster
  // has used its ID before.
  std::atomic<bool> first_start_ = false;

  Mutex mutex_;
  CondVar changed_;
  bool stopping_ GUARDED_BY(mutex_) = false;
  Status failure_ GUARDED_BY(mutex_);  // the current node's first
  std::optional<ServerOptions> next_options_ GUARDED_BY(mutex_);

  // Owned by the supervisor while that exists.
  ServerOptions options_;
  RejoinLink link_;
  std::unique_ptr<Server> server_;
  std::unique_ptr<Loop> supervisor_;
};

Status RejoiningServer::Open() {
  const node::DataPaths paths(options_.node);
  const auto files = options_.env->List(paths.member);
  const bool empty =
      files.ok() ? files->empty() : !options_.env->Exists(paths.member);
  first_start_ = !options_.node.auto_rejoin && empty &&
                 !Wal::Exists(options_.env, paths.wal);
  RETURN_IF_ERROR(Run({}, hooks_.pause));
  supervisor_ = NewThreadedLoop("supervisor");
  supervisor_->Post([this] { Supervise(); });
  return Status::Ok();
}

Status RejoiningServer::Run(node::rejoin::Start start,
                            const std::function<bool(Duration)>& pause) {
  ServerHooks hooks = hooks_;
  hooks.pause = pause;
  const bool heals = options_.node.auto_rejoin;
  hooks.on_fatal = [this, heals](const Status& failure) {
    if (heals || IsMistakenStart(failure)) return OnFatal(failure);
    hooks_.on_fatal(SuggestRejoin(failure));
  };
  hooks.on_ready = [this] {
    first_start_ = false;
    if (hooks_.on_ready != nullptr) hooks_.on_ready();
  };
  for (;;) {
    {
      const MutexLock lock(&mutex_);
      failure_ = Status::Ok();
      next_options_.reset();
    }
    start.may_found = !options_.join_existing;
    link_ = {.start = start,
             .progress = &progress_,
             .restart = std::bind_front(&RejoiningServer::Restart, this)};
    auto started = start_once_(options_, hooks, &link_);
    if (started.ok()) {
      server_ = *std::move(started);
      return Status::Ok();
    }
    if (IsMistakenStart(started.status())) return UndoStart(started.status());
    if (!heals) return SuggestRejoin(started.status());
    if (!link_.prepared || !node::rejoin::MayHeal(started.status())) {
      return started.status();
    }
    start = {.failure = started.status()};
  }
}

Status RejoiningServer::UndoStart(const Status& failure) const {
  const node::DataPaths paths(options_.node);
  // The directory --wal-dir is emptied but not removed, as it may be a mount
  // point. A log is created only in an empty directory, so this start has
  // created all files in it.
  std::vector<std::string> created;
  if (const auto names = options_.env->List(paths.wal); names.ok()) {
    for (const std::string& name : *names) {
      created.push_back(JoinPath(paths.wal, name));
    }
  }
  created.push_back(paths.member);
  for (const std::string& path : created) {
    if (const Status removed = options_.env->RemoveAll(path); !removed.ok()) {
      hooks_.logger->Warn(
          "cannot remove the files of this start; empty the directory before "
          "the next one",
          {{"error", removed}});
    }
  }
  if (failure.reason() == Reason::kMemberRemoved) {
    return rpc::peer::FounderWasRemovedError();
  }
  return SuggestRejoin(failure.WithHint(
      "this member has lost its data directory; run `stratactl member remove` "
      "and `member add`, and start it with --initial-cluster-state existing"));
}

// A node may report consequences of its first failure while it is stopped.
void RejoiningServer::OnFatal(const Status& failure) {
  MutexLock lock(&mutex_);
  if (!failure_.ok()) return;
  if (!node::rejoin::MayHeal(failure) && !IsMistakenStart(failure)) {
    lock.Unlock();
    return hooks_.on_fatal(failure);
  }
  failure_ = failure;
  changed_.NotifyAll();
}

void RejoiningServer::Restart(ServerOptions options) {
  const MutexLock lock(&mutex_);
  next_options_ = std::move(options);
  changed_.NotifyAll();
}

std::optional<Status> RejoiningServer::AwaitRestart() {
  const MutexLock lock(&mutex_);
  while (!stopping_ && failure_.ok() && !next_options_) changed_.Wait(&mutex_);
  if (stopping_) return std::nullopt;
  if (next_options_) options_ = *next_options_;
  return failure_;
}

bool RejoiningServer::Pause(Duration duration) {
  const MutexLock lock(&mutex_);
  if (!stopping_) changed_.WaitFor(&mutex_, duration);
  return stopping_;
}

void RejoiningServer::Supervise() {
  while (const std::optional<Status> failure = AwaitRestart()) {
    // A damaged node may fail to flush; its files are about to be replaced.
    server_->Stop().IgnoreError();
    server_ = nullptr;
    if (!failure->ok() && !options_.node.auto_rejoin) {
      return hooks_.on_fatal(IsMistakenStart(*failure) ? UndoStart(*failure)
                                                       : *failure);
    }
    const Status started =
        Run({.failure = *failure, .was_running = true, .former = link_.stopped},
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
  if (options.node.auto_rejoin && options.bootstrap.by_discovery()) {
    return InvalidArgumentError(
        "--auto-rejoin cannot find the cluster again through "
        "--discovery-endpoints; use --initial-cluster or --discovery-srv");
  }
  auto server = std::make_unique<RejoiningServer>(
      std::move(options), std::move(hooks), std::move(start_once));
  RETURN_IF_ERROR(server->Open());
  return server;
}

}  // namespace strata::server
