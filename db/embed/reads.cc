#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "db/changes.h"
#include "db/embed/node_db.h"
#include "db/embed/store_reads.h"
#include "db/embed/stored_diff.h"
#include "db/embed/views.h"
#include "engine/errors.h"
#include "engine/keep/read/past_range.h"
#include "server/node/expirer.h"
#include "server/replication/lost_log.h"

namespace strata::embed {

Status NodeDb::BeforeRead(const KeyRange& range, Revision revision) const {
  if (replicated_) RETURN_IF_ERROR(BeforeKeylessRead());
  if (revision > Revision() || !expirer_->IsBehind()) return Status::Ok();
  return AwaitExpiry(range, options_.local_reads);
}

// The delete may have to wait for the callback that calls this.
Status NodeDb::AwaitExpiry(const KeyRange& range, bool local) const {
  if (!expirer_->IsBehind() || InCallback() ||
      (local && !expirer_->HoldsLocalReads())) {
    return Status::Ok();
  }
  return Await<Status>("a read", [&](const auto& reply) {
    expirer_->Await(std::vector{range}, reply);
  });
}

StatusOr<std::optional<Record>> NodeDb::Get(std::string_view key,
                                            Revision revision) {
  if (key.empty()) return errors::EmptyKey();
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeRead({.key = key}, revision));
  return ReadRecord(*node_->store(), key, revision);
}

StatusOr<std::optional<RecordWithDeadline>> NodeDb::GetWithDeadline(
    std::string_view key, Revision revision) {
  if (key.empty()) return errors::EmptyKey();
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeRead({.key = key}, revision));
  return ReadWithDeadline(*node_->store(), key, revision);
}

StatusOr<RangeResult> NodeDb::Range(const RangeRequest& request) const {
  RETURN_IF_ERROR(CheckRangeRequest(request));
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeRead(request.range, request.revision));
  StatusOr<RangeResult> result = node_->store()->Range(request);
  if (result.ok()) OwnBytes(&*result);
  return result;
}

StatusOr<ReadView> NodeDb::NewView(Revision revision) const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeRead(server::Expirer::kAllKeys, revision));
  return PinView(revision);
}

StatusOr<ReadView> NodeDb::NewLocalView() const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(CheckLocalCopy());
  RETURN_IF_ERROR(AwaitExpiry(server::Expirer::kAllKeys, /*local=*/true));
  return PinView(Revision());
}

StatusOr<ReadView> NodeDb::PinView(Revision revision) const {
  std::shared_ptr<engine::PinnedReader> reader = node_->store()->Pin();
  if (revision <= Revision()) revision = reader->revision();
  RETURN_IF_ERROR(engine::CheckViewRevision(*reader, revision));
  return ReadView(
      std::make_shared<LocalView>(&pins_, std::move(reader), revision));
}

StatusOr<Revision> NodeDb::RevisionAt(Timestamp time) const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  return ReadRevisionAt(*node_->store(), time, node_->CheckedWallNow());
}

StatusOr<std::vector<WatchedChange>> NodeDb::History(
    std::string_view key, const HistoryOptions& options) {
  if (key.empty()) return errors::EmptyKey();
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeRead({.key = key}, Revision()));
  return api::RetryIfOvertaken(
      [&] { return ReadHistory(*node_->store(), key, options); });
}

ChangeIterator NodeDb::Changes(const ChangesOptions& options) {
  const Call call(calls_.get());
  if (call.refused()) return ChangeIterator(StoreClosedError());
  const Status read = BeforeRead(server::Expirer::kAllKeys, options.until);
  if (!read.ok()) return ChangeIterator(read);
  return api::Iterate(NewStoredChanges(calls_, node_->store(), options));
}

DiffIterator NodeDb::Diff(const DiffOptions& options) const {
  if (options.skip_gaps) return Db::Diff(options);
  const Call call(calls_.get());
  if (call.refused()) return DiffIterator(StoreClosedError());
  if (Status read = BeforeRead(server::Expirer::kAllKeys, options.to);
      !read.ok())
    return DiffIterator(read);
  return NewStoredDiff(&pins_, node_->store()->Pin(), options,
                       /*check=*/nullptr);
}

StatusOr<Revision> NodeDb::CurrentRevision() const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  return node_->store()->revision();
}

StatusOr<DbStats> NodeDb::GetStats() const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  // The sizes matter most when the store cannot be written.
  AwaitExpiry(server::Expirer::kAllKeys, options_.local_reads).IgnoreError();
  return StatsOf(*node_->store());
}

StatusOr<std::unique_ptr<WatchReader>> NodeDb::Watch(
    const WatchRequest& request) {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  if (request.start <= Revision()) RETURN_IF_ERROR(BeforeKeylessRead());
  const auto check = [node = node_, replicated = replicated_.load()] {
    return replicated ? server::CheckLogNotLost(node->replication())
                      : Status::Ok();
  };
  return FaultDomain::Critical([&] {
    return readers_.New(node_->watch_hub(), watch_feeder_, request, check);
  });
}

Revision NodeDb::revision() const {
  const Call call(calls_.get());
  if (!call.refused()) {
    BeforeKeylessRead().IgnoreError();
    return node_->store()->revision();
  }
  const MutexLock lock(&node_mutex_);
  return node_ != nullptr ? node_->store()->revision() : last_revision_;
}

}  // namespace strata::embed
