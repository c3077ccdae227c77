#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"
#include "strata/client_options.h"

namespace strata::bench {

// Strata's client sends the requests that are ready in one write. gRPC's C++
// library sends each in its own, which costs a server more.
enum class LoadClient { kStrata, kGrpc };

struct CallerOptions {
  LoadClient client = LoadClient::kStrata;
  ClientOptions cluster = {};
};

// Sends a load's requests to the endpoints in turn. All callbacks run on one
// thread, which need not be the one that called Run.
class Caller {
 public:
  using Clock = std::chrono::steady_clock;
  // `response` is borrowed during the call.
  using Done =
      std::function<void(const Status& status, std::string_view response)>;

  struct Load {
    // Sends the requests that are due, and returns the latest time at which to
    // be called again. It is also called after each response.
    std::function<Clock::time_point()> begin = {};
    // Whether Run should return. It is called after `begin`.
    std::function<bool()> over = {};
  };

  static StatusOr<std::unique_ptr<Caller>> New(const CallerOptions& options);
  // Cancels the requests in flight; their callbacks may run.
  virtual ~Caller() = default;

  // Blocks until the load is over, then cancels its streams. May be called
  // again. The response to a request that is still in flight may be delivered
  // at any later time.
  virtual void Run(const Load& load) = 0;

  // The others may be called only from callbacks.

  virtual void Call(std::string_view method, std::string request,
                    Done done) = 0;
  // Opens a stream and sends one request. `each` gets every message, and an
  // error if the stream ends, as it does at a member without a leader.
  virtual void Subscribe(std::string_view method, std::string request,
                         Done each) = 0;
  // The same for a method that takes only one request, and needs no leader.
  virtual void CallStreaming(std::string_view method, std::string request,
                             Done each) = 0;

 protected:
  const Load* load_ = nullptr;  // null outside Run
};

StatusOr<std::unique_ptr<Caller>> NewGrpcCaller(const CallerOptions& options);

// The error that Subscribe reports when a stream has ended with `status`.
Status StreamEndError(const Status& status);

}  // namespace strata::bench
