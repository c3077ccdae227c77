#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "strata/client_options.h"

// A client of the cluster's API that sends and receives encoded messages;
// rpc/api is the server side. It balances calls round-robin over the connected
// endpoints, queues them while there is none, and retries them where that is
// safe. Its users interpret the messages: the store's client (strata/client.h),
// the command line and the proxies.
//
//   auto channel = client::Channel::New({.endpoints = {"http://db1:2379"}});
//   auto answer = (*channel)->CallAndWait("/etcdserverpb.KV/Range", request,
//   {});
namespace strata::client {

// The timeout of a call without a deadline. If the call names its endpoint, it
// still fails when that member stays unreachable for the default timeout.
inline constexpr Duration kNoTimeout = Duration::max();

// Per-call options.
struct CallSettings {
  // Covers all retries, and is sent to the member. 0:
  // ClientOptions::call_timeout, or none for a stream.
  Duration timeout{};
  // Whether the call may be retried when its outcome is unknown. Other calls
  // are retried only if they certainly were not served. By default, a call is
  // retried if its method has kRetry in rpc/api/method_table.h. Set this if
  // safety depends on the request, as for a transaction that has no write.
  std::optional<bool> retry = {};
  // A member without a leader rejects the call, instead of returning stale data
  // or hanging ("hasleader").
  bool needs_leader = false;
  // Use only this endpoint, which need not be one of the channel's. Empty: any
  // of the channel's.
  std::string endpoint = {};
  // The caller's identity: the channel's user, `token`, or anonymous.
  enum class As { kUser, kToken, kNobody } as = As::kUser;
  std::string token = {};
  // Additional headers, with lower-case names and already encoded values.
  std::vector<std::pair<std::string, std::string>> headers = {};
};

// Receives a stream's messages. Calls are serialized on the channel's thread
// and must not block. None follows OnEnd.
class StreamReader {
 public:
  virtual ~StreamReader() = default;

  // `bytes` is borrowed during the call. Returning false pauses reading until
  // Stream::ReadMore, which applies backpressure to the member.
  virtual bool OnMessage(std::string_view bytes) = 0;
  // The stream is writable again, after Writable() returned false.
  virtual void OnWritable() {}
  // The stream has ended, with OK if the member closed it normally. The channel
  // does not resume streams: only their users know where to continue.
  virtual void OnEnd(const Status& status) = 0;
};

// A bidirectional streaming call. Thread-safe. Destroying it cancels the call;
// the reader gets no callback after the destructor returns, even on the
// channel's thread.
class Stream {
 public:
  virtual ~Stream() = default;

  // Whether the send buffer has space. Write accepts a message even if not.
  virtual bool Writable() const = 0;
  virtual void Write(std::string message) = 0;
  // Half-closes the stream.
  virtual void EndWrites() = 0;
  virtual void ReadMore() = 0;
};

// Thread-safe. Has one thread of its own, on which callbacks run.
class Channel {
 public:
  // Receives the encoded response or an error: the member's code and message if
  // it responded; Unavailable, with the last endpoint that failed and the
  // cause, if no member was reachable in time or a connection broke;
  // DeadlineExceeded if a member got the request but did not respond in time.
  using Done = std::function<void(StatusOr<std::string>)>;

  // Does not wait for a connection. InvalidArgument for malformed endpoints and
  // unusable TLS files.
  static StatusOr<std::unique_ptr<Channel>> New(const ClientOptions& options);

  // Implies Shutdown. Any thread, including the channel's in a callback.
  // REQUIRES: its streams have been destroyed.
  virtual ~Channel() = default;

  // Cancels all calls and streams. When it returns, their callers have been
  // notified and no further callback runs. Later calls fail immediately with
  // the same error. Any thread, including in a callback.
  virtual void Shutdown() = 0;

  // `method` is "/etcdserverpb.KV/Range". `done` is called once, on the
  // channel's thread, and must not block; it may make calls.
  virtual void Call(std::string_view method, std::string request,
                    const CallSettings& settings, Done done) = 0;
  // Like Call, but blocks. Returns FailedPrecondition in a callback.
  StatusOr<std::string> CallAndWait(std::string_view method,
                                    std::string request,
                                    const CallSettings& settings = {});

  // Opens a stream at one member. While none is connected, it waits for one,
  // for at most settings.timeout, which does not apply once the stream is open.
  // A stream with a single request is retried, like a call, if a member rejects
  // the token or is a learner.
  virtual std::unique_ptr<Stream> Open(
      std::string_view method, const CallSettings& settings,
      std::shared_ptr<StreamReader> reader) = 0;

  // The current endpoints. Changing them does not affect calls in flight.
  virtual std::vector<std::string> endpoints() const = 0;
  virtual Status SetEndpoints(const std::vector<std::string>& endpoints) = 0;

  // Reports that a member rejected the user's token inside a stream message,
  // which the channel does not inspect. The next call fetches a new token.
  // Returns false if the channel has no user to log in as.
  virtual bool DropToken() = 0;

  // The loop of the channel's thread, for callers that keep state there.
  virtual Loop* loop() = 0;

 protected:
  Channel() = default;
};

// The error for a blocking call inside a callback.
Status CallbackWaitsError();
// The error for calls that end because the channel is shut down: Canceled.
Status ClosedError();

}  // namespace strata::client
