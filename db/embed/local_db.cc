#include "db/embed/local_db.h"

#include <utility>

#include "base/posix/memory_env.h"
#include "base/posix/stderr_logger.h"
#include "base/random.h"
#include "db/embed/db_options.h"
#include "server/directory/data_dir.h"
#include "server/layout.h"
#include "server/replication/lost_log.h"

namespace strata::embed {

Status LocalDb::Start(const std::string& directory, server::ApplyHook* hook) {
  ASSIGN_OR_RETURN(server::NodeOptions node,
                   ToNodeOptions(directory, options()));
  if (options().replication == nullptr) KeepLogShort(&node);
  node.enforce_limits = false;  // a Db could not lift them
  if (options().in_memory) memory_env_ = NewMemoryEnv();
  Env* const env = options().in_memory ? memory_env_.get() : options().env;
  RETURN_IF_ERROR(CheckExistence(env, node, options()));
  ASSIGN_OR_RETURN(own_archive_,
                   archive::Service::New(options().archive, node, env,
                                         OrStderr(options().logger)));
  const server::NodeDeps world{
      .env = env,
      .loop = &node_loop_,
      .flusher = flush_loop_.get(),
      .background = log_loop_.get(),
      .compactor = compaction_loop_.get(),
      .helper = flush_loop_.get(),
      .watch_feeder = watch_loop_.get(),
      .random_seed = own_archive_ == nullptr ? 0 : Random::SeedFromSystem(),
      .logger = options().logger,
      .after_flush = [this](const Status& status) { OnFlush(status); },
      .on_fatal = [this](const Status& status) { OnFatal(status); },
      .replication = options().replication.get(),
      .observer = own_archive_ == nullptr ? nullptr : own_archive_->observer(),
      .apply_hook = hook};
  StatusOr<std::unique_ptr<server::Node>> opened =
      server::Node::Open(node, world);
  if (!opened.ok()) {
    return HintIfClusterDirectory(
        opened.status(),
        "open " + directory +
            " with strata::Member::Start or with DbOptions::read_only, or "
            "remove the other members first");
  }
  own_node_ = *std::move(opened);
  if (own_archive_ != nullptr) own_archive_->Start(own_node_.get());
  Attach({.node = own_node_.get(),
          .loop = &node_loop_,
          .flusher = flush_loop_.get(),
          .watch_feeder = watch_loop_.get(),
          .env = env,
          .member_dir = server::DataPaths(node).member,
          .replicated = options().replication != nullptr,
          .archive = own_archive_.get()});
  if (options().in_memory || options().replication) return Status::Ok();
  sessions_.emplace(
      env, server::layout::InMember(directory, server::layout::kSessions),
      own_node_.get(), &node_loop_);
  if (hook == nullptr) AgeLocks();
  return Status::Ok();
}

StatusOr<LeaseId> LocalDb::GrantLease(int64_t ttl_seconds, LeaseId id) {
  StatusOr<LeaseId> granted = NodeDb::GrantLease(ttl_seconds, id);
  if (granted.ok()) NoteRenewal(id);
  return granted;
}

StatusOr<int64_t> LocalDb::KeepLeaseAlive(LeaseId id) {
  StatusOr<int64_t> ttl = NodeDb::KeepLeaseAlive(id);
  if (ttl.ok()) NoteRenewal(id);
  return ttl;
}

void LocalDb::NoteRenewal(LeaseId id) {
  const Call call(calls());
  if (!call.refused() && sessions_) sessions_->NoteRenewal(id);
}

void LocalDb::AgeLocks() {
  if (sessions_) sessions_->AgeLocks(this);
}

Status LocalDb::CheckLocalCopy() const {
  if (options().replication == nullptr) return Status::Ok();
  return server::CheckLogNotLost(node()->replication());
}

// The log and the backend may each report a failure.
void LocalDb::OnFatal(const Status& status) {
  Fail(status);
  if (failed_.exchange(true) || options().on_fatal == nullptr) return;
  const CallbackScope scope(this);
  options().on_fatal(status);
}

Status LocalDb::Close() {
  if (CallbackScope::Inside(this) || node_loop_.InLoop() ||
      flush_loop_->InLoop() || log_loop_->InLoop() || watch_loop_->InLoop() ||
      (own_archive_ != nullptr && own_archive_->InLoop())) {
    return WouldDeadlock("Close");
  }
  return Stop();
}

Status LocalDb::Stop(Closing closing) {
  const MutexLock lock(&close_mutex_);
  if (own_node_ == nullptr) return close_status_;
  Detach(closing);
  if (own_archive_ != nullptr) {
    own_archive_->Drain(/*briefly=*/closing == Closing::kQuickly);
  }
  close_status_ = own_node_->Stop();
  if (own_archive_ != nullptr) own_archive_->Stop();
  Release();
  sessions_.reset();
  own_node_.reset();
  memory_env_.reset();
  return close_status_;
}

}  // namespace strata::embed
