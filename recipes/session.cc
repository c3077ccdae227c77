#include "strata/session.h"

#include <utility>

#include "base/loop.h"
#include "base/random.h"
#include "base/status.h"
#include "library/db/session_lease.h"
#include "recipes/session_core.h"

namespace strata {
namespace {

// The IDs must differ between processes, so they cannot come from a seed.
StatusOr<LeaseId> GrantSessionLease(Db* db, int64_t ttl_seconds) {
  constexpr int kAttempts = 4;
  for (int attempt = 1;; ++attempt) {
    StatusOr<LeaseId> lease = db->GrantLease(
        ttl_seconds, api::SessionLease(Random::SeedFromSystem()));
    const bool taken = lease.status().reason() == Reason::kLeaseExists;
    if (!taken || attempt == kAttempts) return lease;
  }
}

}  // namespace

SessionKeeper::SessionKeeper() : owned_(NewThreadedLoop("strata-sessions")) {}
SessionKeeper::SessionKeeper(Loop* loop) : loop_(loop) {}
SessionKeeper::~SessionKeeper() = default;

StatusOr<std::unique_ptr<Session>> Session::Open(Db* db, SessionKeeper* keeper,
                                                 SessionOptions options) {
  if (db == nullptr || keeper == nullptr || keeper->loop() == nullptr) {
    return InvalidArgumentError("a session needs a Db and a SessionKeeper");
  }
  int64_t ttl_seconds = options.ttl_seconds;
  if (ttl_seconds < 1) {
    return InvalidArgumentError("a session's TTL must be at least one second");
  }
  // A safe lower bound: the store starts the TTL when it receives the call.
  const Time sent = keeper->loop()->Now();
  LeaseId lease = options.lease;
  if (lease == LeaseId()) {
    ASSIGN_OR_RETURN(lease, GrantSessionLease(db, ttl_seconds));
  } else {
    ASSIGN_OR_RETURN(ttl_seconds, db->KeepLeaseAlive(lease));
  }
  auto core = std::make_shared<SessionCore>(db, keeper->loop(), lease,
                                            std::move(options.on_lost));
  core->Begin(sent, ttl_seconds);
  return std::unique_ptr<Session>(new Session(db, std::move(core)));
}

Session::~Session() { core_->Close(); }

Status Session::Close() {
  core_->Close();
  const Status revoked = db_->RevokeLease(core_->lease());
  // NotFound means that the lease has already expired.
  return revoked.code() == Code::kNotFound ? Status::Ok() : revoked;
}

LeaseId Session::lease() const { return core_->lease(); }
bool Session::lost() const { return core_->lost(); }
Duration Session::left() const { return core_->left(); }

}  // namespace strata
