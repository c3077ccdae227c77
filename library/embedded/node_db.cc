#include "library/embedded/node_db.h"

#include <chrono>
#include <utility>

#include "extras/archive/writer/service.h"
#include "snapshot/db_snapshot.h"

namespace strata::embed {

void NodeDb::Attach(const Deps& deps) {
  node_ = deps.node;
  store_ = node_->store();
  expirer_ = node_->expirer();
  loop_ = deps.loop;
  flusher_ = deps.flusher;
  watch_feeder_ = deps.watch_feeder;
  replicated_ = deps.replicated;
  archive_ = deps.archive;
  if (!replicated_) keyspace_ = store_->Pin()->keyspace();
  committer_.emplace(node_, loop_);
  gate_.Open(node_->store());
  quota_.emplace(&options_, node_->store(), deps.member_dir);
  const AutoCompactionOptions& keep = options_.auto_compaction;
  if (!HasRetention(keep)) return;
  AutoCompaction::Deps parts = {.db = this,
                                .node = node_,
                                .node_loop = loop_,
                                .env = deps.env,
                                .member_dir = deps.member_dir,
                                .logger = options_.logger,
                                .quota_bytes = quota_->bytes()};
  if (deps.replicated) {
    parts.propose_replicated = [this](const auto& request) {
      return ProposeReplicated(request, {}).status();
    };
  }
  auto_compaction_ = std::make_unique<AutoCompaction>(keep, std::move(parts));
}

void NodeDb::Fail(const Status& error) {
  gate_.OnFlushDone(error);
  if (replicated_) pending_.Abort(error);
}

void NodeDb::Detach(Closing closing) {
  calls()->Close();
  pending_.Abort(StoreClosedError());
  if (committer_.has_value()) committer_->Close();
  gate_.Close();
  calls()->Drain();
  readers_.Close();
  pins()->Close();
  if (auto_compaction_ != nullptr) {
    auto_compaction_->Finish(closing == Closing::kThoroughly);
  }
}

void NodeDb::Release() {
  if (auto_compaction_ != nullptr) auto_compaction_->SaveIfFlushed();
  auto_compaction_.reset();
  const MutexLock lock(&node_mutex_);
  if (node_ == nullptr) return;  // an exception has prevented Attach
  last_revision_ = node_->store()->revision();
  node_ = nullptr;
}

Status NodeDb::CatchUp(Duration timeout) const {
  return Await<Status>(
      "a linearizable read",
      [this](const auto& reply) { node_->ReadIndex(reply); }, timeout);
}

Status NodeDb::Snapshot(const std::string& path) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  // Another snapshot may hold the mutex while it waits for this thread.
  if (InCallback()) {
    if (loop_->InLoop() || !snapshot_mutex_.TryLock()) {
      return WouldDeadlock("Snapshot");
    }
  } else {
    snapshot_mutex_.Lock();
  }
  Status written = Contain([&] {
    return snapshot::WriteDbSnapshotFile(
        options_.env, path, [this](const snapshot::ByteSink& sink) {
          return node_->store()->WriteSnapshot(sink);
        });
  });
  snapshot_mutex_.Unlock();
  return written;
}

StatusOr<ArchiveStatus> NodeDb::GetArchiveStatus() const {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (archive_ == nullptr) return Db::GetArchiveStatus();
  const node::ArchiveStats stats = archive_->Stats();
  return ArchiveStatus{.revision = stats.revision,
                       .lag = stats.lag,
                       .backlog_bytes = stats.backlog_bytes,
                       .gaps = stats.gaps,
                       .error = stats.error};
}

Status NodeDb::WaitArchived(Revision revision, Duration timeout) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (archive_ == nullptr) return Db::WaitArchived(revision, timeout);
  if (InCallback() || archive_->InLoop()) return WouldDeadlock("WaitArchived");
  if (revision < Revision()) {
    return InvalidArgumentError("WaitArchived: the revision is negative");
  }
  if (revision == Revision()) RETURN_IF_ERROR(BeforeKeylessRead());
  Status status = archive_->Wait(revision, timeout, [this] {
    FaultDomain::CheckProgress();
    return calls()->closed();
  });
  return status.code() == Code::kCanceled ? StoreClosedError() : status;
}

std::shared_ptr<Reply<bool>> NodeDb::WhenCompacted(Revision revision) {
  auto done = std::make_shared<Reply<bool>>();
  FaultDomain::Critical(
      [&] { node_->WaitCompacted(revision, [done] { done->Set(true); }); });
  return done;
}

void NodeDb::AwaitCompaction() {
  constexpr auto kPoll = std::chrono::milliseconds(10);
  constexpr auto kPatience = std::chrono::seconds(30);
  const auto freed = WhenCompacted(node_->store()->compact_revision());
  for (auto polls = kPatience / kPoll; polls > 0; --polls) {
    if (calls()->closed() || !pins()->empty()) return;
    if (freed->WaitFor(kPoll)) return;
  }
}

// Close does not wait for a shrink, which may be retrying on a full disk, but
// ends it. It does wait for `progress`, which may use the caller's stack.
StatusOr<ShrinkProgress> NodeDb::Shrink(
    std::function<bool(const ShrinkProgress&)> progress) {
  // The Db may be destroyed while this call is still returning, so the call
  // shares ownership of the gate that tells it whether the Db is closed.
  const std::shared_ptr<CallGate> calls = shared_calls();
  const auto reached = std::make_shared<Reply<StatusOr<ShrinkProgress>>>();
  {
    const Call call(calls.get());
    if (call.refused()) return StoreClosedError();
    if (InCallback()) return WouldDeadlock("Shrink");
    AwaitCompaction();
    FaultDomain::Critical([&] {
      node_->store()->Shrink(
          [calls, node = node_,
           progress = std::move(progress)](const ShrinkProgress& step) {
            const Call reporting(calls.get());
            if (!reporting.refused() && step.blocker)
              node->ReportBlockedShrink();
            return !reporting.refused() && !FaultDomain::CurrentIsBroken() &&
                   (progress == nullptr || progress(step));
          },
          LateReply<ShrinkProgress>::To(reached));
    });
  }
  StatusOr<ShrinkProgress> result = ShrinkProgress();
  FaultDomain::AwaitBorrower([&] { result = reached->Take(); });
  if (!result.ok() && calls->closed()) return StoreClosedError();
  return result;
}

Status HintIfClusterDirectory(const Status& error, const std::string& hint) {
  const bool is_cluster = error.reason() == Reason::kClusterDirectory;
  return is_cluster ? error.WithHint(hint) : error;
}

}  // namespace strata::embed
