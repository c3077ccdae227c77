#ifndef STRATA_CLIENT_CHANNEL_H_
#define STRATA_CLIENT_CHANNEL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "strata/client_options.h"

// The API of a cluster over the network: bytes in, bytes out, as rpc/api has it
// on the other end. Which member answers is decided here: calls go round the
// endpoints that are connected, wait while none is, and are made again where
// that is safe. What the bytes mean, its users know: the store's client
// (strata_client.h), the command line, the proxies.
//
//   auto channel = client::Channel::New({.endpoints =
//   {"http://10.0.0.1:2379"}}); auto answer =
//   (*channel)->CallAndWait("/etcdserverpb.KV/Range", request,
//                                         {.is_read = true});
namespace strata::client {

// Of a call that may take as long as it likes.
inline constexpr Duration kNoTimeout = Duration::max();

// A call's circumstances.
struct CallSettings {
  // From now on, with all that is tried again; 0: ClientOptions::call_timeout,
  // and none for a stream. The member hears of it.
  Duration timeout{};
  // Changes nothing, so it may be made again when its fate is not known. What
  // is not a read is made again only if it surely was not served.
  bool is_read = false;
  // A member that has no leader refuses, instead of answering from the past or
  // never ("hasleader").
  bool needs_leader = false;
  // At this endpoint alone, which need not be one of the channel's; empty: at
  // any of the channel's.
  std::string endpoint = {};
  // Who calls, instead of the channel's user: a token, or nobody.
  enum class As { kUser, kToken, kNobody } as = As::kUser;
  std::string token = {};
  // More headers, in lower case, with values as they are sent.
  std::vector<std::pair<std::string, std::string>> headers = {};
};

// Takes what comes in on a stream. Called one at a time, on the channel's
// thread, which it must not block; nothing after OnEnd.
class StreamReader {
 public:
  virtual ~StreamReader() = default;

  // `bytes` is borrowed during the call. False: read no more until
  // Stream::ReadMore; what the member sends meanwhile waits there.
  virtual bool OnMessage(std::string_view bytes) = 0;
  // There is room again, after Writable() was false.
  virtual void OnWritable() {}
  // The stream is over: OK if the member ended it, or why it broke. The channel
  // does not resume streams: only their users know where to continue.
  virtual void OnEnd(const Status& status) = 0;
};

// A call with any number of messages each way. Thread-safe. Destroying it
// cancels the call, and then the reader hears nothing more: when the destructor
// returns, or, if that is on the channel's thread, at once.
class Stream {
 public:
  virtual ~Stream() = default;

  // Whether there is room for one more message; one for which there is none is
  // taken too.
  virtual bool Writable() const = 0;
  virtual void Write(std::string message) = 0;
  // No more will be written.
  virtual void EndWrites() = 0;
  virtual void ReadMore() = 0;
};

// Thread-safe. Has one thread of its own, on which callbacks run.
class Channel {
 public:
  // The answer's bytes, or why there is none: the member's own words and code
  // if it answered; Unavailable, naming the endpoint that failed last and why,
  // if none could be asked in time, or if a connection broke; DeadlineExceeded
  // if a member was asked and did not answer in time.
  using Done = std::function<void(StatusOr<std::string>)>;

  // Does not wait for a connection. InvalidArgument for endpoints that are none
  // and TLS files that are of no use.
  static StatusOr<std::unique_ptr<Channel>> New(const ClientOptions& options);

  // As Shutdown. Any thread, also the channel's own, in a callback. REQUIRES:
  // its streams are gone.
  virtual ~Channel() = default;

  // Cancels all calls and streams: who waits for them has been told so when it
  // returns, and no callback runs any more. Later calls end at once, in the
  // same way. Any thread, also in a callback.
  virtual void Shutdown() = 0;

  // `method` is "/etcdserverpb.KV/Range". `done` is called once, on the
  // channel's thread, and must not block; it may make calls.
  virtual void Call(std::string_view method, std::string request,
                    const CallSettings& terms, Done done) = 0;
  // The same, waited for. Not in a callback: FailedPrecondition.
  StatusOr<std::string> CallAndWait(std::string_view method,
                                    std::string request,
                                    const CallSettings& terms = {});

  // Opens a stream at one member. While none is connected, it waits for one, at
  // most the terms' timeout, which does not end a stream that has begun. A
  // stream with a single request is repeated, as a call is, if a member refuses
  // the token or is a learner.
  virtual std::unique_ptr<Stream> Open(
      std::string_view method, const CallSettings& terms,
      std::shared_ptr<StreamReader> reader) = 0;

  // As they were given or set last. Calls under way go on.
  virtual std::vector<std::string> endpoints() const = 0;
  virtual Status SetEndpoints(const std::vector<std::string>& endpoints) = 0;

  // A member has refused the user's token in a message of a stream, where the
  // channel does not see it: the next call fetches another one. Returns false
  // if the channel has no user to log in as.
  virtual bool DropToken() = 0;

  // Runs on the channel's thread, for who has state there.
  virtual Loop* loop() = 0;

 protected:
  Channel() = default;
};

// Why a callback must not wait for a call.
Status CallbackWaitsError();
// What ends with the channel: Canceled.
Status ClosedError();

}  // namespace strata::client

#endif  // STRATA_CLIENT_CHANNEL_H_
