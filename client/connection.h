#ifndef STRATA_CLIENT_CONNECTION_H_
#define STRATA_CLIENT_CONNECTION_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "client/channel.h"
#include "rpc/net/endpoint.h"

// The seam between what a channel decides (where a call goes, and whether it is
// made again) and the network: Http2Connection is the real one, tests/sim has
// one over a simulated network. All of it is bound to one loop.
namespace strata::client {

// What a call says before its message. Borrowed while the call begins.
struct CallHeaders {
  std::string_view method = {};
  std::string_view token = {};  // empty: nobody's
  bool needs_leader = false;
  Duration timeout{};  // 0: none
  const std::vector<std::pair<std::string, std::string>>* headers = nullptr;
};

// How a single call ended.
struct CallEnd {
  StatusOr<std::string> answer;
  // The status is the member's own word, not the network's.
  bool answered = false;
  // The member has not taken the call, and never will.
  bool unserved = false;
};

// One member, or the way to it. Destroying it ends its calls without a word.
class Connection {
 public:
  using CallId = uint64_t;
  using Done = std::function<void(CallEnd)>;

  virtual ~Connection() = default;

  // Makes a call. `request` is borrowed until `done`, which is called once and
  // never at once, or until Cancel.
  virtual CallId Call(const CallHeaders& head, std::string_view request,
                      Done done) = 0;
  // `done` will not be called any more.
  virtual void Cancel(CallId call) = 0;

  // A stream whose functions are bound to the loop too. Its reader hears
  // nothing before this has returned, and nothing after the stream is gone.
  virtual std::unique_ptr<Stream> Open(
      const CallHeaders& head, std::shared_ptr<StreamReader> reader) = 0;
};

// What a connection tells of itself.
struct ConnectionEvents {
  // It can take calls. Once, and never before Connect has returned.
  std::function<void()> up;
  // It takes no more calls, and why. Once, and then nothing else. Calls that it
  // has are ended by it after this, or go on to their end if the member only
  // closes.
  std::function<void(const Status&)> down;
};

class Connector {
 public:
  virtual ~Connector() = default;

  virtual std::shared_ptr<Connection> Connect(const rpc::Endpoint& endpoint,
                                              ConnectionEvents events) = 0;
};

}  // namespace strata::client

#endif  // STRATA_CLIENT_CONNECTION_H_
