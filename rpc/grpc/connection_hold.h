#pragma once

#include <utility>
#include <vector>

#include "rpc/grpc/connection.h"
#include "rpc/grpc/worker.h"

// Only for connection.cc and connection_send.cc.
namespace strata::rpc {

// Holds the connection's mutex. After unlocking, posts to the worker the events
// that arose while it was held.
class SCOPED_CAPABILITY GrpcConnection::Hold {
 public:
  explicit Hold(GrpcConnection* connection) ACQUIRE(connection->mutex_)
      : connection_(connection) {
    connection_->mutex_.Lock();
  }
  ~Hold() RELEASE() {
    std::vector<CallEvent> events = std::move(connection_->events_);
    connection_->events_.clear();
    connection_->mutex_.Unlock();
    if (!events.empty()) connection_->worker_->Post(std::move(events));
  }

  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;

 private:
  GrpcConnection* const connection_;
};

}  // namespace strata::rpc
