#include "strata/member.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <variant>

#include "base/format.h"
#include "base/host/reply.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/loop/timer_queue.h"
#include "base/mutex.h"
#include "base/posix/stderr_logger.h"
#include "base/text.h"
#include "library/embedded/callbacks.h"
#include "library/member/guarded_member.h"
#include "library/member/member_options.h"
#include "library/member/slot_member.h"
#include "node/common/errors.h"
#include "node/directory/data_dir.h"
#include "server/orders.h"
#include "server/server.h"

namespace strata::server {
namespace {

using embed::CallbackScope;

constexpr Duration kRetryPause = std::chrono::milliseconds(10);
// WaitReady allows this long for the leader's reply, even with less time left.
constexpr Duration kShortestReadyCheck = std::chrono::seconds(1);
constexpr Duration kAlarmCheckPeriod = std::chrono::milliseconds(500);
// With two election timeouts, this is how long a request may take.
constexpr Duration kRequestTimeout = std::chrono::seconds(5);

// Marks calls of the program's logger as callbacks. They come from threads that
// Close would wait for. Also keeps the reason why auto_rejoin waits, because
// the program may have no logger.
class CallbackLogger final : public Logger {
 public:
  CallbackLogger(const Db* db, Logger* logger) : db_(db), logger_(logger) {}

  bool Enabled(LogLevel level) const override {
    return level == LogLevel::kWarn || logger_->Enabled(level);
  }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (message == "auto-rejoin: waiting") {
      for (const LogField& field : fields) {
        const auto* const text = std::get_if<std::string>(&field.value);
        if (field.name == "reason" && text != nullptr) set_wait_reason(*text);
      }
    }
    if (!logger_->Enabled(level)) return;
    const CallbackScope scope(db_);
    logger_->Log(level, message, fields);
  }

  std::string wait_reason() const {
    const MutexLock lock(&mutex_);
    return wait_reason_;
  }
  void set_wait_reason(std::string reason) {
    const MutexLock lock(&mutex_);
    wait_reason_ = std::move(reason);
  }

 private:
  const Db* const db_;
  Logger* const logger_;
  mutable Mutex mutex_;
  std::string wait_reason_ GUARDED_BY(mutex_);
};

// Unlike RunAndWait, this stops waiting if a shortage has broken the
// fault domain, so that Close returns.
void RunAndWaitUnlessBroken(Loop* loop, const std::function<void()>& function) {
  const auto done = std::make_shared<Reply<bool>>();
  loop->Post([function, done] {
    function();
    done->Set(true);
  });
  done->Take();
}

// A Member that runs a Server. `control_` starts and stops the server, and
// `events_` calls the program, so neither waits for the other.
class RunningMember final : public SlotMember {
 public:
  RunningMember(MemberOptions options, ServerOptions server_options)
      : options_(std::move(options)),
        server_options_(std::move(server_options)) {}
  ~RunningMember() override { Shutdown().IgnoreError(); }

  // Returns once the server runs, has failed, or waits for other members, which
  // the caller may be about to start.
  Status Launch();

  Status WaitReady(Duration timeout) override;
  StatusOr<MemberId> AddMember(const std::string& peer_url) override {
    return Add(peer_url, /*is_learner=*/false);
  }
  StatusOr<MemberId> AddLearner(const std::string& peer_url) override {
    return Add(peer_url, /*is_learner=*/true);
  }
  Status PromoteLearner(MemberId id) override {
    return Change([&](ClusterDb& db) { return db.PromoteLearner(id); });
  }
  Status RemoveMember(MemberId id) override {
    return Change([&](ClusterDb& db) { return db.RemoveMember(id); });
  }
  Status UpdateMember(MemberId id, const std::string& peer_url) override {
    return Change([&](ClusterDb& db) { return db.UpdateMember(id, peer_url); });
  }
  Status Close() override {
    if (CallbackScope::Inside(this) || events_->InLoop()) {
      return embed::WouldDeadlock("Close");
    }
    return Shutdown();
  }

 private:
  // On control_.
  void StartServer();
  void StopServer();
  void CheckAlarm();
  // On events_.
  void ReportLeadership();

  // The server's hooks; any thread.
  bool Pause(Duration duration);
  Status OnOpen(const OpenNode& open);
  void OnFatal(const Status& error);

  void SetLaunched();
  // Returns ClusterDb::DescribeMove, and logs it once. Any thread.
  std::string ReportMove();
  Status Shutdown();
  StatusOr<MemberId> Add(const std::string& peer_url, bool is_learner) {
    MemberId added;
    RETURN_IF_ERROR(Change([&](ClusterDb& db) -> Status {
      ASSIGN_OR_RETURN(added, db.AddMember(peer_url, is_learner));
      return Status::Ok();
    }));
    return added;
  }
  Status Change(const std::function<Status(ClusterDb&)>& change);

  const MemberOptions options_;
  const ServerOptions server_options_;
  CallbackLogger logger_{this, options_.db.logger};
  CallbackLogger archive_logger_{this, OrStderr(options_.db.logger)};
  std::atomic<bool> move_reported_ = false;

  Mutex mutex_;
  CondVar changed_;
  bool launched_ GUARDED_BY(mutex_) = false;  // Launch may return
  bool returned_ GUARDED_BY(mutex_) = false;  // Launch has succeeded

  Mutex close_mutex_;               // held while the member is closing
  std::unique_ptr<Server> server_;  // bound to control_
  Status stop_status_;              // bound to control_ until Shutdown
  Leadership reported_;             // bound to events_

  const std::unique_ptr<Loop> events_ = NewThreadedLoop("member-events");
  const std::unique_ptr<Loop> control_ = NewThreadedLoop("member");
};

Status RunningMember::Launch() {
  control_->Post([this] { StartServer(); });
  const MutexLock lock(&mutex_);
  while (!launched_) FaultDomain::Wait(&changed_, &mutex_);
  RETURN_IF_ERROR(slot()->stopped());
  returned_ = true;
  if (options_.on_leadership != nullptr) {
    events_->Post([this] { ReportLeadership(); });
  }
  return Status::Ok();
}

void RunningMember::SetLaunched() {
  const MutexLock lock(&mutex_);
  launched_ = true;
  changed_.NotifyAll();
}

void RunningMember::StartServer() {
  ServerHooks hooks = {
      .logger = &logger_,
      .pause = [this](Duration duration) { return Pause(duration); },
      .on_fatal = [this](const Status& error) { OnFatal(error); },
      .on_open = [this](const OpenNode& open) { return OnOpen(open); },
      .on_close =
          [this] {
            if (const auto db = slot()->Last()) db->Close().IgnoreError();
          },
      .after_flush =
          [this](const Status& status) {
            if (const auto db = slot()->Get(); db.ok()) (*db)->OnFlush(status);
          },
      .archive_logger = &archive_logger_};
  StatusOr<std::unique_ptr<Server>> server = std::unique_ptr<Server>();
  try {
    server = Server::Start(server_options_, std::move(hooks));
  } catch (const std::system_error& no_thread) {
    server = ExceptionError(no_thread);
  }
  if (server.ok()) {
    server_ = *std::move(server);
    CheckAlarm();
    // By then, the member has learned of an update that it had missed.
    control_->After(kRequestTimeout, [this] { ReportMove(); });
  } else {
    OnFatal(embed::HintIfClusterDirectory(server.status(),
                                          "set MemberOptions::peers"));
  }
  SetLaunched();
}

std::string RunningMember::ReportMove() {
  const auto db = slot()->Get();
  if (!db.ok() || options_.peers.empty()) return "";
  std::string text = (*db)->DescribeMove(
      server_options_.node.initial_advertise_peer_urls.front());
  if (!text.empty() && !move_reported_.exchange(true)) logger_.Warn(text);
  return text;
}

void RunningMember::StopServer() {
  if (server_ == nullptr) return;
  stop_status_ = server_->Stop();
  server_.reset();
}

// Only the quota alarm is cleared, as an embedded store has no operator.
void RunningMember::CheckAlarm() {
  control_->After(kAlarmCheckPeriod, [this] {
    if (!slot()->stopped().ok()) return;
    if (const auto db = slot()->Get(); db.ok()) (*db)->ClearOutdatedAlarm();
    CheckAlarm();
  });
}

void RunningMember::ReportLeadership() {
  if (closed()) return;
  const bool runs = slot()->stopped().ok();
  const Leadership now = leadership();
  // Elections that fail raise the term without changing the leader.
  const bool changed = now.leader != reported_.leader ||
                       (now.leader != MemberId() && now != reported_);
  if (changed && !closed()) {
    reported_ = now;
    options_.on_leadership(*this, now);
  }
  if (!runs) return;
  events_->After(options_.heartbeat_interval / 2,
                 [this] { ReportLeadership(); });
}

bool RunningMember::Pause(Duration duration) {
  SetLaunched();
  return slot()->Sleep(duration);
}

Status RunningMember::OnOpen(const OpenNode& open) {
  const node::NodeOptions& node = server_options_.node;
  DbOptions db_options = options_.db;
  db_options.logger = &logger_;
  const auto db = std::make_shared<ClusterDb>(
      std::move(db_options),
      ClusterDb::Deps{.node = open.node,
                      .loop = open.loop,
                      .flusher = open.flusher,
                      .watch_feeder = open.watch_feeder,
                      .env = server_options_.env,
                      .member_dir = node::DataPaths(node).member,
                      .replicated = true,
                      .archive = open.archive},
      open.transport, revision());
  logger_.set_wait_reason("");
  RETURN_IF_ERROR(slot()->Set(db));
  if (options_.peers.empty()) return Status::Ok();
  return db
      ->AdoptSingleNode(
          node.initial_advertise_peer_urls.front(),
          AwaitsPeers(server_options_) ? 1 : options_.peers.size())
      .WithContext(node.data_dir);
}

void RunningMember::OnFatal(const Status& error) {
  const MutexLock lock(&mutex_);
  if (!slot()->Stop(error)) return;
  const bool report = returned_ && options_.db.on_fatal != nullptr;
  control_->Post([this, error, report] {
    StopServer();
    if (report) events_->Post([this, error] { options_.db.on_fatal(error); });
  });
}

Status RunningMember::Shutdown() {
  const MutexLock closing(&close_mutex_);
  if (closed()) return stop_status_;
  {
    // A failure is either ignored, or its report is posted before the stop.
    const MutexLock lock(&mutex_);
    slot()->Close();
  }
  RunAndWaitUnlessBroken(control_.get(), [this] { StopServer(); });
  RunAndWaitUnlessBroken(events_.get(), [] {});
  return stop_status_;
}

Status RunningMember::WaitReady(Duration timeout) {
  const Time deadline = control_->Now() + BoundedDelay(timeout);
  for (;;) {
    const Duration left = deadline - control_->Now();
    Status status = ForwardRead([&](const ClusterDb& db) {
      return db.CheckReady(server_options_.node.advertise_client_urls,
                           std::max(left, kShortestReadyCheck));
    });
    RETURN_IF_ERROR(slot()->stopped());
    if (status.ok() || status.code() == Code::kFailedPrecondition) {
      if (status.ok()) ReportMove();
      return status;
    }
    if (control_->Now() >= deadline) {
      const std::string reason = logger_.wait_reason();
      const std::string moved = ReportMove();
      return Status(
          Code::kDeadlineExceeded,
          Format(
              "member {} is not ready: {}{}", Quoted(options_.name),
              reason.empty() || slot()->Get().ok() ? status.message() : reason,
              moved.empty() ? "" : "; " + moved));
    }
    slot()->Sleep(kRetryPause);
    FaultDomain::CheckProgress();
  }
}

// A member that has just started counts as down until it is connected, so that
// refusal is retried.
Status RunningMember::Change(const std::function<Status(ClusterDb&)>& change) {
  if (options_.peers.empty()) {
    return FailedPreconditionError(
        "the member has no peer port; start it with its own URL in "
        "MemberOptions::peers");
  }
  const Time deadline =
      control_->Now() + kRequestTimeout + 2 * options_.election_timeout;
  for (;;) {
    Status status = ForwardWrite(change);
    if (status.reason() != Reason::kUnhealthyCluster ||
        control_->Now() >= deadline) {
      return status;
    }
    slot()->Sleep(options_.heartbeat_interval);
  }
}

StatusOr<std::unique_ptr<Db>> Launch(MemberOptions options,
                                     ServerOptions server) {
  auto started =
      std::make_unique<RunningMember>(std::move(options), std::move(server));
  RETURN_IF_ERROR(started->Launch());
  return started;
}

}  // namespace
}  // namespace strata::server

namespace strata {

StatusOr<std::unique_ptr<Member>> Member::Start(const std::string& directory,
                                                MemberOptions options) {
  try {
    return server::StartGuarded(directory, std::move(options), server::Launch);
  } catch (const std::exception& exception) {
    return ExceptionError(exception);
  }
}

}  // namespace strata
