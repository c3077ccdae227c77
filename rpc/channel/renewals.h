#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/stream_opener.h"

namespace strata::client {

// The keep-alive client of the library, stratactl and the gRPC proxy. Renews
// leases over one stream, and repeats unanswered requests on a new one when it
// breaks or stays silent. Bound to the channel's loop, and destroyed before the
// channel is shut down.
class Renewals {
 public:
  // Gets the encoded LeaseKeepAliveResponse, a member's refusal, or Unavailable
  // after the timeout. May call Renew, or destroy this object.
  using Done = std::function<void(const StatusOr<std::string>&)>;

  explicit Renewals(Channel* channel);
  // Fails pending renewals with ClosedError().
  ~Renewals();

  // See StreamOpener::SetToken.
  void SetToken(std::string token) { opener_.SetToken(std::move(token)); }

  // Calls `done` later, with the response to a request that was sent after this
  // call, so its TTL may be counted from now. Concurrent calls for one lease
  // share a request. `timeout` 0: none.
  void Renew(LeaseId lease, Duration timeout, Done done);

 private:
  struct Caller {
    Loop::TimerId timer = 0;
    Time deadline = Time::max();
    Done done = nullptr;
  };
  struct Pending {
    std::map<uint64_t, Caller> callers;  // by number
    // The last caller that the request in flight covers; 0: none is in flight.
    uint64_t covered = 0;
  };

  void SendSoon();
  void Send();
  // How long the stream may stay silent. REQUIRES: a request is in flight
  Duration Patience() const;
  // Restarts the timer that gives the stream up, if a request is in flight.
  void AwaitResponse();
  void OnMessage(std::string_view response);
  void OnEnd(const Status& status);
  void Expire(LeaseId lease, uint64_t number);
  // Completes the callers up to number `last`.
  void Finish(LeaseId lease, uint64_t last,
              const StatusOr<std::string>& result);

  const Channel* const channel_;
  Loop* const loop_;
  std::map<LeaseId, Pending> pending_;
  std::deque<LeaseId> due_;   // to be sent, unless in flight
  std::deque<LeaseId> sent_;  // in flight, oldest first
  uint64_t last_number_ = 0;
  Loop::TimerId sending_ = 0;
  Loop::TimerId silence_ = 0;
  int silences_ = 0;  // streams given up in a row
  Status failure_;    // of the last stream, if nothing was renewed since
  StreamOpener opener_;
  std::unique_ptr<Stream> stream_;
};

// The TTL in seconds that a renewal gave, or NotFound if the lease is gone.
StatusOr<int64_t> RenewedTtl(const StatusOr<std::string>& response);

// Renews one lease now and after each third of its TTL. Bound as Renewals is.
class LeaseKeeper {
 public:
  // `sink` gets each response, and finally an error: NotFound if the lease is
  // gone, or why no renewal succeeded for a whole TTL.
  LeaseKeeper(Channel* channel, LeaseId lease, Renewals::Done sink);
  ~LeaseKeeper();

 private:
  void RenewAfter(Duration delay);
  void OnResponse(Time sent, const StatusOr<std::string>& response);

  Loop* const loop_;
  const LeaseId lease_;
  const Renewals::Done sink_;
  Time expiry_;  // at the earliest
  Loop::TimerId timer_ = 0;
  bool closing_ = false;
  Renewals renewals_;  // last: its destructor calls OnResponse
};

}  // namespace strata::client
