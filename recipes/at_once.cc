#include "recipes/at_once.h"

#include <utility>

#include "library/db/author.h"
#include "strata/client.h"
#include "strata/transaction.h"

namespace strata {

void KeepLeaseAliveAtOnce(Db* db, LeaseId id, Answered<int64_t> done) {
  if (auto* const passes = dynamic_cast<AtOnce*>(db)) {
    return passes->KeepLeaseAliveAtOnce(id, std::move(done));
  }
  if (auto* const client = dynamic_cast<Client*>(db)) {
    return client->KeepLeaseAlive(id, std::move(done));
  }
  if (const auto* const by = dynamic_cast<api::Authorship*>(db)) {
    return KeepLeaseAliveAtOnce(by->inner, id, std::move(done));
  }
  done(db->KeepLeaseAlive(id));
}

// A transaction's function may take a lock.
void TxnAtOnce(Db* db, const TxnRequest& request, Duration timeout,
               Answered<TxnResult> done) {
  if (auto* const passes = dynamic_cast<AtOnce*>(db)) {
    return passes->TxnAtOnce(request, timeout, std::move(done));
  }
  if (auto* const client = dynamic_cast<Client*>(db)) {
    const OutsideTransaction deliberate;
    return client->Txn(request, std::move(done), {.timeout = timeout});
  }
  if (const auto* const by = dynamic_cast<api::Authorship*>(db)) {
    const api::AuthorScope scope(&by->author);
    return TxnAtOnce(by->inner, request, timeout,
                     [done = std::move(done)](StatusOr<TxnResult> result) {
                       const api::TakenAuthor hidden;
                       done(std::move(result));
                     });
  }
  StatusOr<TxnResult> result = [&] {
    const OutsideTransaction deliberate;
    return db->Txn(request);
  }();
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
  if (const auto* const by = dynamic_cast<api::Authorship*>(db)) {
    return WatchAtOnce(by->inner, request);
  }
  return db->Watch(request);
}

}  // namespace strata
