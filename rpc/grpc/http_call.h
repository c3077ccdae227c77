#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "rpc/grpc/call.h"
#include "rpc/http/handler.h"
#include "rpc/http/server.h"

namespace strata::rpc {

class GrpcWorker;

// A plain HTTP exchange on an HTTP/2 stream. It uses the HTTP/1.1 server's
// handlers, on that server's thread: the poller only forwards events.
class HttpCall : public GrpcCall, public HttpSink {
 public:
  // The path of `request` is still raw. `truncated`: some of its headers were
  // dropped.
  HttpCall(GrpcWorker* worker, std::shared_ptr<GrpcConnection> connection,
           int32_t stream, const HttpSite* site, HttpRequest request,
           bool truncated);

  void Happened(Event event, std::string bytes) override;
  bool is_stream() const override { return true; }

  // HttpSink
  void Reply(HttpResponse response) override;
  void Begin(int status, std::vector<HttpRequest::Header> headers) override;
  bool Writable() const override;
  void Write(std::string bytes) override;
  void Finish() override;
  void Abort() override;
  void ReadMore() override;

 private:
  std::shared_ptr<HttpCall> Self();
  // Converts headers for HTTP/2: lowercase names, and no connection-specific
  // headers.
  std::vector<HttpRequest::Header> Lines(
      const std::vector<HttpRequest::Header>& headers) const;

  // The following run on the site's thread.
  void Handle(Event event, std::string bytes);
  void Open();
  // Passes queued pieces of the body to the handler until it pauses.
  void Deliver();
  // Responds with an error, unless the handler has responded.
  void Refuse(int status, std::string_view text);
  void DropHandler();
  void End();

  GrpcWorker* const worker_;
  const HttpSite* const site_;
  const bool head_only_;  // the method is HEAD
  const bool truncated_;
  std::atomic<bool> more_ = false;  // ReadMore called since the last piece

  // Bound to the site's thread.
  HttpRequest request_;
  const HttpRoute* route_ = nullptr;
  std::shared_ptr<HttpHandler> handler_;  // none: not opened, refused, or over
  std::deque<std::string> pieces_;
  uint64_t body_bytes_ = 0;
  bool too_long_ = false;    // a 413 is yet to be sent
  bool paused_ = false;      // the handler has paused the body
  size_t let_go_bytes_ = 0;  // size of the last piece; 0 if handler keeps it
  bool reads_done_ = false;
};

}  // namespace strata::rpc
