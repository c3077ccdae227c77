#include "recipes/at_once.h"

#include <utility>

#include "strata_client.h"

namespace strata {

void KeepLeaseAliveAtOnce(Db* db, LeaseId id, Answered<int64_t> done) {
  if (auto* const passes = dynamic_cast<AtOnce*>(db)) {
    return passes->KeepLeaseAliveAtOnce(id, std::move(done));
  }
  if (auto* const client = dynamic_cast<Client*>(db)) {
    return client->KeepLeaseAlive(id, std::move(done));
  }
  done(db->KeepLeaseAlive(id));
}

void TxnAtOnce(Db* db, const TxnRequest& request, Duration timeout,
               Answered<TxnResult> done) {
  if (auto* const passes = dynamic_cast<AtOnce*>(db)) {
    return passes->TxnAtOnce(request, timeout, std::move(done));
  }
  if (auto* const client = dynamic_cast<Client*>(db)) {
    return client->Txn(request, std::move(done), {.timeout = timeout});
  }
  StatusOr<TxnResult> result = db->Txn(request);
  // A closed store's error is Unavailable, which callers would retry.
  if (!result.ok() && db->closed()) {
    return done(Status(Code::kCanceled, "the store is closed"));
  }
  done(std::move(result));
}

StatusOr<std::unique_ptr<WatchReader>> WatchAtOnce(
    Db* db, const WatchRequest& request) {
  if (auto* const passes = dynamic_cast<AtOnce*>(db)) {
    return passes->WatchAtOnce(request);
  }
  if (auto* const client = dynamic_cast<Client*>(db)) {
    return client->Watch(request, /*on_ready=*/[] {});
  }
  return db->Watch(request);
}

}  // namespace strata
