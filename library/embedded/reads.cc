// The waits that precede each read of a NodeDb, and those of its reads that
// need the node and not only the store.
#include <memory>
#include <vector>

#include "library/embedded/node_db.h"
#include "library/embedded/store_reads.h"
#include "node/expirer.h"
#include "node/replication/lost_log.h"

namespace strata::embed {

Status NodeDb::BeforeRead(const KeyRange& range, Revision revision) const {
  if (replicated_) RETURN_IF_ERROR(BeforeKeylessRead());
  if (revision > Revision()) {
    // A transaction's function may pass on a revision that it has seen early.
    const bool early = keyspace_ != nullptr &&
                       revision > keyspace_->revision() &&
                       revision <= keyspace_->written() &&
                       !api::views_see_withheld && !InCallback();
    return early ? committer_->AwaitGroup() : Status::Ok();
  }
  if (!expirer_->IsBehind()) return Status::Ok();
  return AwaitExpiry({range}, options_.local_reads);
}

// The delete may have to wait for the callback or the exclusive transaction
// that calls this.
Status NodeDb::AwaitExpiry(const std::vector<KeyRange>& ranges,
                           bool local) const {
  if (!expirer_->IsBehind() || InCallback() || CallerHoldsWrites() ||
      (local && !expirer_->HoldsLocalReads())) {
    return Status::Ok();
  }
  if (committer_->holder() != 0) {
    // No key expires now, so it waits only if one of its own is overdue.
    etcdserverpb::TxnRequest own;
    for (const KeyRange& range : ranges) {
      etcdserverpb::Compare* const compare = own.add_compare();
      compare->set_key(std::string(range.key));
      compare->set_range_end(std::string(range.end));
    }
    return Await<Status>(
        "a read", [&](const auto& reply) { expirer_->Await(own, reply); });
  }
  return Await<Status>(
      "a read", [&](const auto& reply) { expirer_->Await(ranges, reply); });
}

template class StoreDb<NodeDb>;

StatusOr<ReadView> NodeDb::NewLocalView() const {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(CheckLocalCopy());
  RETURN_IF_ERROR(AwaitExpiry({kAllKeys}, /*local=*/true));
  return HeldStore(store_).NewView(pins(), Revision());
}

StatusOr<DbStats> NodeDb::GetStats() const {
  return ReadKeyless([this](HeldStore store) {
    // Deleting expired keys fails if the store cannot be written. Ignore that
    // error, because the user needs the sizes most in just that case.
    AwaitExpiry({kAllKeys}, options_.local_reads).IgnoreError();
    const DbStats stats = StatsOf(*store);
    // The count of keys includes withheld writes.
    if (committer_->withholds() && !InCallback())
      committer_->AwaitGroup().IgnoreError();
    return StatusOr(stats);
  });
}

StatusOr<std::unique_ptr<WatchReader>> NodeDb::Watch(
    const WatchRequest& request) {
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (request.start <= Revision()) RETURN_IF_ERROR(BeforeKeylessRead());
  const auto check = [node = node_, replicated = replicated_.load()] {
    return replicated ? node::CheckLogNotLost(node->replication())
                      : Status::Ok();
  };
  return FaultDomain::Critical([&] {
    return readers_.New(node_->watch_hub(), watch_feeder_, request, check);
  });
}

Revision NodeDb::revision() const {
  const Call call(calls());
  if (!call.refused()) {
    BeforeKeylessRead().IgnoreError();
    return node_->store()->revision();
  }
  const MutexLock lock(&node_mutex_);
  return node_ != nullptr ? node_->store()->revision() : last_revision_;
}

}  // namespace strata::embed
