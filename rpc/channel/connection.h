#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/channel/channel.h"
#include "rpc/net/endpoint.h"

// The interface between a channel's routing and retry logic and the network.
// Http2Connection is the real implementation; tests/correctness/sim has one for
// a simulated network. Everything here is bound to one loop.
namespace strata::client {

// A call's request headers. Borrowed while the call starts.
struct CallHeaders {
  std::string_view method = {};
  std::string_view token = {};  // empty: anonymous
  bool needs_leader = false;
  Duration timeout{};  // 0: none
  const std::vector<std::pair<std::string, std::string>>* headers = nullptr;
};

// The outcome of a unary call.
struct CallEnd {
  StatusOr<std::string> answer;
  // The status came from the member, not from the transport.
  bool answered = false;
  // The member has not processed the call, and never will.
  bool unserved = false;
};

// A connection to one member. Destroying it ends its calls without callbacks.
class Connection {
 public:
  using CallId = uint64_t;
  using Done = std::function<void(CallEnd)>;

  virtual ~Connection() = default;

  // Starts a call. `done` is called once, never synchronously. `request` is
  // borrowed until then, or until Cancel.
  virtual CallId Call(const CallHeaders& head, std::string_view request,
                      Done done) = 0;
  // `done` will not be called any more.
  virtual void Cancel(CallId call) = 0;

  // Opens a stream, which is also bound to the loop. Its reader is not called
  // before this returns, or after the stream is destroyed.
  virtual std::unique_ptr<Stream> Open(
      const CallHeaders& head, std::shared_ptr<StreamReader> reader) = 0;
};

// Callbacks for a connection's state changes.
struct ConnectionEvents {
  // It accepts calls. Called once, and never before Connect has returned.
  std::function<void()> up;
  // It accepts no more calls, for the given reason. Called once, and last.
  // Calls in flight fail afterwards, or run to completion if the member is
  // closing gracefully.
  std::function<void(const Status&)> down;
};

class Connector {
 public:
  virtual ~Connector() = default;

  virtual std::shared_ptr<Connection> Connect(const rpc::Endpoint& endpoint,
                                              ConnectionEvents events) = 0;
};

}  // namespace strata::client
