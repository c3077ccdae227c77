#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/limits/load/budget.h"
#include "rpc/http/exchange.h"
#include "rpc/http/handler.h"
#include "rpc/http/request_parser.h"
#include "rpc/http/server.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// The state that a server's connections on one thread share. Outlives them.
struct HttpShared {
  IoThread* thread = nullptr;
  HttpServerOptions options = {};
  const std::vector<HttpRoute>* routes = nullptr;
};

// Charges a connection's unsent output to the budget, and decides when a client
// that does not read it is disconnected. Bound to the IoThread.
class OutputCharge {
 public:
  // `budget` may be null.
  explicit OutputCharge(const std::shared_ptr<node::Budget>& budget)
      : account_(budget == nullptr
                     ? nullptr
                     : std::make_shared<node::ConnectionBudget>(budget)),
        charge_(account_) {}

  const std::shared_ptr<node::ConnectionBudget>& account() const {
    return account_;
  }
  // Charges for all of `out`. Returns false if it does not fit.
  bool Queued(const std::deque<std::string>& out);
  void Sent(uint64_t bytes) { guard_.Sent(bytes); }
  void Drained();
  // Called each StallGuard::kInterval while the client's socket is full.
  bool Stalled(Duration timeout);

 private:
  const std::shared_ptr<node::ConnectionBudget> account_;
  node::CallBudget charge_;
  node::StallGuard guard_;
  Time waited_ = {};  // the sum of those intervals
};

// One connection, which serves requests in sequence, each as an exchange with a
// handler. Bound to the IoThread.
class HttpConnection : public std::enable_shared_from_this<HttpConnection> {
 public:
  // `closed` is called once, when the connection can be destroyed.
  HttpConnection(const HttpShared* shared, std::unique_ptr<ByteStream> stream,
                 ConnectionInfo info,
                 std::function<void(HttpConnection*)> closed);

  void Start(std::string_view first_bytes);
  // Closes as soon as the connection is idle, or its response is streamed.
  void Drain();
  void Close();

 private:
  enum class State {
    kHead,       // reading headers, or idle
    kBody,       // reading the body
    kPaused,     // the handler has paused the body
    kAnswering,  // the request is complete
    kLingering,  // all is sent; waiting for the client to close
    kClosed,
  };
  using Outcome = RequestParser::Outcome;

  // A function that does nothing once the connection is destroyed.
  std::function<void()> Bound(void (HttpConnection::*method)());

  void NextRequest();
  void AwaitRead();
  void OnReadable();
  void OnPeerEnd();
  // Processes the buffered input, followed by `bytes`.
  void Consume(std::string_view bytes);
  // Returns the unconsumed bytes.
  std::string_view Parse(std::string_view bytes);
  // Handle the parser's results. Return false to stop parsing.
  bool OnParsed(Outcome outcome);
  bool OnHead();
  bool OnBodyPiece(std::string_view bytes);
  void OnBodyEnd();

  // Responds with an error instead of a handler, and closes.
  void Refuse(int status, std::string_view text);
  void OnExchange();
  void EndExchange();
  void Flush();
  void OnAllSent();
  void Linger();

  void OnReadDeadline();
  void OnWriteDeadline();
  bool exchanging() const { return exchange_ != nullptr; }

  const HttpShared* const shared_;
  const std::unique_ptr<ByteStream> stream_;
  const ConnectionInfo info_;
  const std::function<void(HttpConnection*)> closed_;

  State state_ = State::kHead;
  std::optional<RequestParser> parser_;
  std::string unread_;  // received but not parsed
  bool awaiting_read_ = false;
  bool draining_ = false;
  bool first_ = true;  // the first request
  size_t lingered_bytes_ = 0;

  // The state of the current exchange, if any.
  std::shared_ptr<HttpExchange> exchange_;
  std::shared_ptr<HttpHandler> handler_;
  uint64_t max_body_bytes_ = 0;
  uint64_t body_bytes_ = 0;
  bool too_long_ = false;
  bool begun_ = false;

  // Unsent output, of this exchange or the previous one.
  std::deque<std::string> out_;
  size_t out_offset_ = 0;  // the bytes sent of out_.front()
  bool awaiting_write_ = false;
  bool answered_ = false;     // all of the response is in out_
  bool close_after_ = false;  // this response

  OutputCharge output_;

  Deadline read_deadline_;
  Deadline write_deadline_;
};

}  // namespace strata::rpc
