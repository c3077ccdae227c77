#include "library/embedded/local_db.h"

#include <cstdint>
#include <memory>
#include <utility>

#include "base/format.h"
#include "base/host/fault_domain.h"
#include "base/posix/memory_env.h"
#include "base/posix/stderr_logger.h"
#include "base/random.h"
#include "library/embedded/db_options.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/replication/lost_log.h"
#include "strata/replication.h"

namespace strata::embed {
namespace {

// For a directory without a store. With a plug-in, it gets its data from the
// log, so it begins empty only if the log is empty. The log is asked last,
// because another instance may have just begun both the log and the archive.
Status CheckStoreIsNotLost(archive::Service* archive,
                           const DbOptions& options) {
  Status checked = archive->CheckHasNoData();
  if (checked.ok() || options.replication == nullptr) return checked;
  Replication* const log = options.replication.get();
  const std::unique_ptr<Loop> watchdog = NewThreadedLoop("strata-open");
  watchdog->After(options.replication_timeout, [log] {
    FaultDomain::RunCallback([log] { log->Stop(); }).IgnoreError();
  });
  StatusOr<uint64_t> last = uint64_t{0};
  RETURN_IF_ERROR(FaultDomain::RunCallback([&] { last = log->LastIndex(); }));
  RETURN_IF_ERROR(last.status().WithContext("cannot read the replication log"));
  if (*last > 0) return Status::Ok();
  return checked.WithContext("the replication log is empty");
}

}  // namespace

Status LocalDb::Start(const std::string& directory, node::ApplyHook* hook) {
  ASSIGN_OR_RETURN(node::NodeOptions node, ToNodeOptions(directory, options()));
  if (options().replication == nullptr) KeepLogShort(&node);
  node.enforce_limits = false;  // a Db could not lift them
  if (options().in_memory) memory_env_ = NewMemoryEnv();
  Env* const env = options().in_memory ? memory_env_.get() : options().env;
  RETURN_IF_ERROR(CheckExistence(env, node, options()));
  ASSIGN_OR_RETURN(threads_->archive,
                   archive::Service::New(options().archive, node, env,
                                         OrStderr(options().logger)));
  if (threads_->archive != nullptr) {
    RETURN_IF_ERROR(threads_->archive->CheckDestination());
    ASSIGN_OR_RETURN(const bool exists, HasStore(env, node::DataPaths(node)));
    if (!exists) {
      RETURN_IF_ERROR(CheckStoreIsNotLost(threads_->archive.get(), options()));
    }
  }
  if (options().backend == BackendKind::kLevelDb) {
    threads_->compaction = NewLazyLoop("strata-compact");
  }
  const node::NodeDeps world{
      .env = env,
      .loop = &threads_->node,
      .flusher = threads_->flush.get(),
      .background = threads_->log.get(),
      .compactor = threads_->compaction.get(),
      .helper = threads_->flush.get(),
      .watch_feeder = threads_->watch.get(),
      .random_seed =
          threads_->archive == nullptr ? 0 : Random::SeedFromSystem(),
      .logger = options().logger,
      .discard_logger = OrStderr(options().logger),
      .after_flush = [this](const Status& status) { OnFlush(status); },
      .on_fatal = [this](const Status& status) { OnFatal(status); },
      .replication = options().replication.get(),
      .observer = threads_->archive == nullptr ? nullptr
                                               : threads_->archive->observer(),
      .apply_hook = hook};
  StatusOr<std::unique_ptr<node::Node>> opened = node::Node::Open(node, world);
  if (!opened.ok()) {
    return HintIfClusterDirectory(
        opened.status(),
        Format("open {} with strata::Member::Start or with "
               "DbOptions::read_only, or remove the other members first",
               directory));
  }
  own_node_ = *std::move(opened);
  if (threads_->archive != nullptr) threads_->archive->Start(own_node_.get());
  Attach({.node = own_node_.get(),
          .loop = &threads_->node,
          .flusher = threads_->flush.get(),
          .watch_feeder = threads_->watch.get(),
          .env = env,
          .member_dir = node::DataPaths(node).member,
          .replicated = options().replication != nullptr,
          .archive = threads_->archive.get()});
  if (options().in_memory || options().replication) return Status::Ok();
  sessions_.emplace(env,
                    node::layout::InMember(directory, node::layout::kSessions),
                    own_node_.get(), &threads_->node);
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
  return node::CheckLogNotLost(node()->replication());
}

// The log and the backend may each report a failure.
void LocalDb::OnFatal(const Status& status) {
  Fail(status);
  if (failed_.exchange(true) || options().on_fatal == nullptr) return;
  const CallbackScope scope(this);
  options().on_fatal(status);
}

bool LocalDb::Threads::IncludeCaller() const {
  return node.InLoop() || flush->InLoop() || log->InLoop() || watch->InLoop() ||
         (archive != nullptr && archive->InLoop());
}

Status LocalDb::Close() {
  {
    const MutexLock lock(&threads_mutex_);
    if (CallbackScope::Inside(this) ||
        (threads_ != nullptr && threads_->IncludeCaller())) {
      return WouldDeadlock("Close");
    }
  }
  Status stopped = Stop();
  // The threads of a domain that has failed may never end.
  const FaultDomain* const domain = FaultDomain::Current();
  if (domain != nullptr && domain->failed()) return stopped;
  std::unique_ptr<Threads> ending;  // joined without the mutex
  const MutexLock lock(&threads_mutex_);
  ending.swap(threads_);
  return stopped;
}

Status LocalDb::Stop(Closing closing) {
  const MutexLock lock(&close_mutex_);
  if (own_node_ == nullptr) return close_status_;
  Detach(closing);
  if (threads_->archive != nullptr) {
    threads_->archive->Drain(/*briefly=*/closing == Closing::kQuickly);
  }
  close_status_ = own_node_->Stop();
  if (threads_->archive != nullptr) threads_->archive->Stop();
  Release();
  sessions_.reset();
  own_node_.reset();
  memory_env_.reset();
  return close_status_;
}

}  // namespace strata::embed
