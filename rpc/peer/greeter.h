#pragma once

#include <vector>

#include "base/mutex.h"
#include "base/status.h"
#include "raft/shell/transport.h"
#include "rpc/http/handler.h"

namespace strata::rpc::peer {

// Carries the greetings of a raft::Handshake in an HTTP header. Without a
// handshake it sends none, and accepts everyone. Thread-safe.
class Greeter {
 public:
  using Headers = std::vector<HttpRequest::Header>;

  // See Transport::SetHandshake.
  void Set(raft::Handshake* handshake);

  // Returns `headers` with a greeting.
  Headers Greet(MemberId to, Headers headers) const;
  // See the methods of the same names in raft::Handshake.
  Status Dialed(MemberId member, const HttpResponse& response) const;
  Status Called(MemberId member, const HttpRequest& request) const;
  bool Refuses(MemberId member) const;

 private:
  mutable SharedMutex mutex_;
  raft::Handshake* handshake_ GUARDED_BY(mutex_) = nullptr;
};

}  // namespace strata::rpc::peer
