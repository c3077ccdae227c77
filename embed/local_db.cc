#include "embed/local_db.h"

#include <future>
#include <utility>

#include "base/check.h"
#include "base/posix/memory_env.h"
#include "embed/db_options.h"
#include "embed/read_only_db.h"
#include "server/directory/data_dir.h"
#include "snapshot/db_snapshot.h"

namespace strata::embed {

Status LocalDb::Start(const std::string& directory) {
  ASSIGN_OR_RETURN(const server::NodeOptions node,
                   ToNodeOptions(directory, options_));
  if (options_.in_memory) memory_env_ = NewMemoryEnv();
  Env* const env = options_.in_memory ? memory_env_.get() : options_.env;
  RETURN_IF_ERROR(CheckExistence(env, node, options_));
  const server::NodeWorld world{
      .env = env,
      .loop = &loop_,
      .flusher = flusher_.get(),
      .background = background_.get(),
      .compactor = compactor_.get(),
      .helper = flusher_.get(),
      .watch_feeder = watch_feeder_.get(),
      .logger = options_.logger,
      .after_flush = [this](const Status& status) { gate_.Tried(status); },
      .on_fatal = [this](const Status& status) { OnFatal(status); }};
  ASSIGN_OR_RETURN(node_, server::Node::Open(node, world));
  gate_.Open(node_->store());
  StartAutoCompaction(env, node);
  return Status::Ok();
}

void LocalDb::StartAutoCompaction(Env* env, const server::NodeOptions& node) {
  const AutoCompactionOptions& keep = options_.auto_compaction;
  if (keep.keep_age == Duration::zero() && keep.keep_revisions == 0) return;
  auto_compaction_ = std::make_unique<AutoCompaction>(
      keep, AutoCompaction::Deps{
                .db = this,
                .node = node_.get(),
                .node_loop = &loop_,
                .compacting = &compacting_,
                .env = env,
                .path = JoinPath(server::DataPaths(node).member, "retention"),
                .logger = options_.logger});
}

// The log and the backend may each report a failure.
void LocalDb::OnFatal(const Status& status) {
  CHECK(options_.on_fatal != nullptr) << status.ToString();
  gate_.Tried(status);
  if (failed_.exchange(true)) return;
  const CallbackScope scope(this);
  options_.on_fatal(status);
}

Status LocalDb::Snapshot(const std::string& path) {
  const Call call(calls_.get());
  if (call.refused()) return errors::Stopped();
  // Another snapshot may hold the mutex while it waits for this thread.
  if (InCallback()) {
    if (loop_.InLoop() || !snapshot_mutex_.TryLock()) {
      return WouldDeadlock("Snapshot");
    }
  } else {
    snapshot_mutex_.Lock();
  }
  Status written = snapshot::WriteDbSnapshotFile(
      options_.env, path, [this](const snapshot::ByteSink& sink) {
        return node_->store()->WriteSnapshot(sink);
      });
  snapshot_mutex_.Unlock();
  return written;
}

// Close does not wait for a shrink, which may be retrying on a full disk, but
// ends it. It does wait for `progress`, which may use the caller's stack.
StatusOr<ShrinkProgress> LocalDb::Shrink(
    std::function<bool(const ShrinkProgress&)> progress) {
  const std::shared_ptr<CallGate> calls = calls_;
  std::future<StatusOr<ShrinkProgress>> reached;
  {
    const Call call(calls.get());
    if (call.refused()) return errors::Stopped();
    if (InCallback()) return WouldDeadlock("Shrink");
    node_->store()->Shrink(
        [calls, progress = std::move(progress)](const ShrinkProgress& step) {
          const Call reporting(calls.get());
          return !reporting.refused() &&
                 (progress == nullptr || progress(step));
        },
        LateReply<ShrinkProgress>::To(&reached));
  }
  StatusOr<ShrinkProgress> result = reached.get();
  if (!result.ok() && calls->closed()) return errors::Stopped();
  return result;
}

Status LocalDb::Close() {
  if (InCallback() || background_->InLoop() || watch_feeder_->InLoop()) {
    return WouldDeadlock("Close");
  }
  return Stop();
}

Status LocalDb::Stop() {
  const MutexLock closing(&close_mutex_);
  if (calls_->closed() || node_ == nullptr) return close_status_;
  calls_->Close();
  gate_.Close();
  calls_->Drain();
  readers_.Close();
  pins_->Close();
  if (auto_compaction_ != nullptr) auto_compaction_->Finish();
  close_status_ = node_->Stop();
  if (auto_compaction_ != nullptr) auto_compaction_->SaveIfFlushed();
  auto_compaction_.reset();
  // Both are destroyed after node_mutex_ is released, the node first.
  const std::unique_ptr<Env> memory = std::move(memory_env_);
  std::unique_ptr<server::Node> node;
  const MutexLock lock(&node_mutex_);
  last_revision_ = node_->store()->revision();
  node.swap(node_);
  return close_status_;
}

}  // namespace strata::embed

namespace strata {

StatusOr<std::unique_ptr<Db>> Db::Open(const std::string& directory,
                                       DbOptions options) {
  if (options.read_only) return embed::OpenReadOnly(directory, options);
  auto db = std::make_unique<embed::LocalDb>(std::move(options));
  RETURN_IF_ERROR(db->Start(directory));
  return db;
}

}  // namespace strata
