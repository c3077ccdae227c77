// NodeDb's calls for kept history.

#include "db/keep.h"

#include "db/embed/node_db.h"
#include "db/embed/store_reads.h"
#include "server/node/keeper.h"

namespace strata::embed {

template <typename Start>
Status NodeDb::AskKeeper(const char* name, const Start& start) {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  if (InCallback()) return WouldDeadlock(name);
  return Await<Status>(name, start);
}

Status NodeDb::Keep(const KeepRule& rule) {
  return AskKeeper(
      "Keep", [&](const auto& reply) { node_->keeper()->Set(rule, reply); });
}

Status NodeDb::RemoveKeepRule(std::string_view prefix) {
  return AskKeeper("RemoveKeepRule", [&](const auto& reply) {
    node_->keeper()->Remove(prefix, reply);
  });
}

StatusOr<EraseResult> NodeDb::Forget(const PurgeRequest& request) {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  if (InCallback()) return WouldDeadlock("Purge");
  // keep_bytes cannot measure history after the purge has compacted it.
  if (!loop_->InLoop() && options_.auto_compaction.keep_bytes > 0) {
    auto_compaction_->CheckGrowth(/*waits=*/true);
  }
  return Await<StatusOr<EraseResult>>("Purge", [&](const auto& reply) {
    node_->keeper()->Purge(request, reply);
  });
}

StatusOr<EraseResult> NodeDb::Purge(const PurgeRequest& request,
                                    const EraseWatch& progress) {
  const auto waits = pins_.WatchForIdle();
  return api::EraseAfterPurge(this, Forget(request), progress, waits);
}

StatusOr<Revision> NodeDb::PurgedRevision() const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  return ReadPurgedRevision(*node_->store());
}

StatusOr<std::vector<KeptPrefix>> NodeDb::ListKeepRules() const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  return ReadKeepRules(*node_->store());
}

StatusOr<std::vector<HistoryGap>> NodeDb::Gaps(
    const GapOptions& options) const {
  const Call call(calls_.get());
  if (call.refused()) return StoreClosedError();
  RETURN_IF_ERROR(BeforeKeylessRead());
  return ReadGaps(*node_->store(), options);
}

}  // namespace strata::embed
