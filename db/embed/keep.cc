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

Status NodeDb::Forget(const PurgeRequest& request) {
  // keep_bytes cannot measure history after the purge has compacted it.
  if (const Call call(calls_.get()); !call.refused() && !InCallback() &&
                                     !loop_->InLoop() &&
                                     options_.auto_compaction.keep_bytes > 0) {
    auto_compaction_->CheckGrowth(/*waits=*/true);
  }
  return AskKeeper("Purge", [&](const auto& reply) {
    node_->keeper()->Purge(request, reply);
  });
}

StatusOr<EraseResult> NodeDb::Purge(const PurgeRequest& request,
                                    const EraseWatch& progress) {
  RETURN_IF_ERROR(Forget(request));
  return api::EraseAfterPurge(this, progress);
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
