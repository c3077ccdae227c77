#ifndef STRATA_CLIENT_HTTP2_CONNECTION_H_
#define STRATA_CLIENT_HTTP2_CONNECTION_H_

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "client/connection.h"
#include "client/http2_call.h"
#include "rpc/net/dialer.h"

namespace strata::client {

struct Http2Options {
  rpc::DialOptions dial = {};
  Duration keepalive_time{};
  Duration keepalive_timeout{};
  uint64_t max_message_bytes = 0;
};

// gRPC's calls over one socket, as a client. HTTP/2 itself is nghttp2's work.
// Bound to an IoThread.
//
// What comes in is read and taken apart in one go. What that means for calls is
// gathered as events, and they hear of it afterwards, when nghttp2 is at rest:
// so they may begin and cancel others, and all that they send goes out
// together.
class Http2Connection : public Connection,
                        public std::enable_shared_from_this<Http2Connection> {
 public:
  // `tls` may be null where the endpoint has none.
  Http2Connection(rpc::IoThread* thread, const rpc::Endpoint& endpoint,
                  rpc::TlsContext* tls, const Http2Options& options,
                  ConnectionEvents events);
  ~Http2Connection() override;

  // Once, after it is owned by a shared_ptr.
  void Dial();

  CallId Call(const CallHeaders& head, std::string_view request,
              Done done) override;
  void Cancel(CallId call) override;
  std::unique_ptr<Stream> Open(const CallHeaders& head,
                               std::shared_ptr<StreamReader> reader) override;

  // For streams: there is more to be sent; a message that came was taken.
  void SendMore(Http2Call* call);
  void Took(Http2Call* call);
  // The stream's owner wants nothing more of it.
  void Abandon(Http2Call* call);

 private:
  struct Callbacks;

  void Connected(StatusOr<std::unique_ptr<rpc::ByteStream>> stream);
  // Begins it, and takes it then; false: no call can begin any more.
  bool Submit(const CallHeaders& head, std::unique_ptr<Http2Call>* call);
  void Refuse(std::unique_ptr<Http2Call> call);
  void Read();
  // False: nghttp2 is done with it.
  bool Take(std::string_view bytes);
  // Tells calls what has happened to them.
  void RunEvents();
  void EndCall(std::unique_ptr<Http2Call>* ended);
  void FlushSoon();
  void Flush();
  // Reports, once, that it takes calls.
  void GoUp();
  // Takes no more calls. Those that it has go on.
  void GoDown(const Status& why);
  // Ends it, with all calls.
  void Fail(const Status& why);
  // While there are calls: whether the member still answers.
  void WatchLife();
  void CheckLife();

  rpc::IoThread* const thread_;
  const rpc::Endpoint endpoint_;
  rpc::TlsContext* const tls_;
  const Http2Options options_;
  ConnectionEvents events_;  // of which what has been said is null
  std::unique_ptr<rpc::Dialer> dialer_;
  std::unique_ptr<rpc::ByteStream> stream_;  // null: not connected, or no more
  nghttp2_session* session_ = nullptr;
  std::unordered_map<int32_t, std::unique_ptr<Http2Call>> calls_;
  // What happened to calls while nghttp2 was at work.
  std::vector<std::unique_ptr<Http2Call>> ended_;
  std::vector<std::unique_ptr<Http2Call>> telling_;  // of these, at the moment
  std::vector<int32_t> heard_;     // streams that have messages
  std::vector<nghttp2_nv> lines_;  // reused
  std::string out_;                // to be written
  bool awaiting_write_ = false;
  bool flush_posted_ = false;
  bool busy_ = false;     // in RunEvents, which flushes at its end
  bool closing_ = false;  // the member said so
  Time last_heard_{};
  bool watching_life_ = false;
  bool asked_ = false;  // whether it lives
  rpc::Deadline life_;
};

}  // namespace strata::client

#endif  // STRATA_CLIENT_HTTP2_CONNECTION_H_
