#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "rpc/channel/connection.h"
#include "rpc/channel/http2_call.h"
#include "rpc/net/dialer.h"

namespace strata::client {

struct Http2Options {
  rpc::DialOptions dial = {};
  Duration keepalive_time{};
  Duration keepalive_timeout{};
  uint64_t max_message_bytes = 0;
};

// A gRPC client connection over one socket; nghttp2 implements HTTP/2. Bound to
// an IoThread.
//
// Input is read and parsed in one pass. The resulting events are queued, and
// delivered after nghttp2 has returned. So callbacks may start and cancel
// calls, and everything that they send is written together.
class Http2Connection : public Connection,
                        public std::enable_shared_from_this<Http2Connection> {
 public:
  // `tls` may be null where the endpoint has none.
  Http2Connection(rpc::IoThread* thread, const rpc::Endpoint& endpoint,
                  rpc::TlsContext* tls, const Http2Options& options,
                  ConnectionEvents events);
  ~Http2Connection() override;

  // Call once, after a shared_ptr owns this object.
  void Dial();

  CallId Call(const CallHeaders& head, std::string_view request,
              Done done) override;
  void Cancel(CallId call) override;
  std::unique_ptr<Stream> Open(const CallHeaders& head,
                               std::shared_ptr<StreamReader> reader) override;

  // For streams: there is more to send; a received message was consumed.
  void SendMore(Http2Call* call);
  void Took(Http2Call* call);
  // Cancels the call of a stream whose owner no longer needs it.
  void Abandon(Http2Call* call);

 private:
  struct Callbacks;

  void Connected(StatusOr<std::unique_ptr<rpc::ByteStream>> stream);
  // Starts the call and takes ownership. Returns false if the connection can
  // start no more calls.
  bool Submit(const CallHeaders& head, std::unique_ptr<Http2Call>* call);
  void Refuse(std::unique_ptr<Http2Call> call);
  void Read();
  // Feeds input to nghttp2. Returns false if the session has ended.
  bool Take(std::string_view bytes);
  // Delivers the queued events to the calls.
  void RunEvents();
  void EndCall(std::unique_ptr<Http2Call>* ended);
  void FlushSoon();
  void Flush();
  // Reports, once, that it accepts calls.
  void GoUp();
  // Stops accepting calls. Those in flight continue.
  void GoDown(const Status& why);
  // Closes the connection and fails all calls.
  void Fail(const Status& why);
  // Keep-alive: checks that the member responds while calls are in flight.
  void WatchLife();
  void CheckLife();

  rpc::IoThread* const thread_;
  const rpc::Endpoint endpoint_;
  rpc::TlsContext* const tls_;
  const Http2Options options_;
  ConnectionEvents events_;  // each is null once it has been called
  std::unique_ptr<rpc::Dialer> dialer_;
  std::unique_ptr<rpc::ByteStream> stream_;  // null: not connected
  nghttp2_session* session_ = nullptr;
  std::unordered_map<int32_t, std::unique_ptr<Http2Call>> calls_;
  // The events that were queued while nghttp2 was running.
  std::vector<std::unique_ptr<Http2Call>> ended_;
  std::vector<std::unique_ptr<Http2Call>> telling_;  // being delivered
  std::vector<int32_t> heard_;     // streams that have messages
  std::vector<nghttp2_nv> lines_;  // reused
  std::string out_;                // to be written
  bool awaiting_write_ = false;
  bool flush_posted_ = false;
  bool busy_ = false;     // in RunEvents, which flushes at its end
  bool closing_ = false;  // the member sent GOAWAY
  Time last_heard_{};
  bool watching_life_ = false;
  bool asked_ = false;  // a keep-alive ping is in flight
  rpc::Deadline life_;
};

}  // namespace strata::client
