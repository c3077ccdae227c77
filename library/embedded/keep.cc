// NodeDb's calls for kept history.

#include "library/db/keep.h"

#include "library/embedded/node_db.h"
#include "node/keeper.h"

namespace strata::embed {

template <typename Start>
Status NodeDb::AskKeeper(const char* name, const Start& start) {
  const Call call(calls());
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
  const Call call(calls());
  if (call.refused()) return StoreClosedError();
  if (InCallback()) return WouldDeadlock("Purge");
  RETURN_IF_ERROR(RefuseOwnHold());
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
  const auto waits = pins()->WatchForIdle();
  return api::EraseAfterPurge(this, Forget(request), progress, waits);
}

}  // namespace strata::embed
