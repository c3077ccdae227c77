#pragma once

#include <functional>
#include <memory>

#include "strata/db.h"

// Calls that are asynchronous if the store supports it. An embedded store
// executes them synchronously, and calls `done` before they return. A client
// calls `done` on its own thread.
namespace strata {

template <typename T>
using Answered = std::function<void(StatusOr<T>)>;

// An additional interface for a Db that only forwards calls.
class AtOnce {
 public:
  virtual ~AtOnce() = default;
  virtual void KeepLeaseAliveAtOnce(LeaseId id, Answered<int64_t> done) = 0;
  virtual void TxnAtOnce(const TxnRequest& request, Duration timeout,
                         Answered<TxnResult> done) = 0;
  virtual StatusOr<std::unique_ptr<WatchReader>> WatchAtOnce(
      const WatchRequest& request) = 0;
};

void KeepLeaseAliveAtOnce(Db* db, LeaseId id, Answered<int64_t> done);
// `timeout` applies to remote stores. 0: the client's default.
void TxnAtOnce(Db* db, const TxnRequest& request, Duration timeout,
               Answered<TxnResult> done);
// Does not wait until the watch is created; Next() does. So the request must
// have a start revision, or events could be missed.
StatusOr<std::unique_ptr<WatchReader>> WatchAtOnce(Db* db,
                                                   const WatchRequest& request);

}  // namespace strata
