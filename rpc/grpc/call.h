#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/loop.h"
#include "base/status.h"
#include "node/limits/load/budget.h"
#include "rpc/grpc/message_reader.h"
#include "rpc/grpc/out_queue.h"

namespace strata::rpc {

class GrpcConnection;
struct GrpcMethod;

// A call's parsed request headers.
struct CallHeaders {
  const GrpcMethod* method = nullptr;
  bool asks_for_leader = false;
  std::string client_version = {};  // client-api-version
  std::string token = {};           // the caller's
  bool gzip = false;                // requests may be compressed, responses are
  std::optional<Duration> timeout = {};  // grpc-timeout
};

// A call: one HTTP/2 stream of a connection. The connection keeps the stream's
// state here; subclasses decide how to handle incoming events.
class GrpcCall : public std::enable_shared_from_this<GrpcCall> {
 public:
  enum class Event {
    kOpened,     // the headers have arrived
    kMessage,    // with its bytes
    kReadsDone,  // the client sends no more
    kReadMore,   // the handler wants more
    kWritable,   // the stream is writable again
    kAnswered,   // a unary response is ready to be sent
    kExpired,    // the deadline has passed
    kTooLarge,   // it was refused for its size; with the error's text
    kOver,       // closed in both directions; a stream's last event
  };

  GrpcCall(std::shared_ptr<GrpcConnection> connection, int32_t stream,
           CallHeaders head, uint64_t max_message_bytes);
  virtual ~GrpcCall() = default;

  // Called on the poller's thread, without a lock.
  virtual void Happened(Event event, std::string bytes) = 0;
  // Whether it has more than one message each way.
  virtual bool is_stream() const = 0;

  const CallHeaders& head() const { return head_; }
  GrpcConnection* connection() const { return connection_.get(); }
  node::CallBudget* budget() const { return &budget_; }

 protected:
  // For a plain HTTP exchange, whose messages are pieces of bodies.
  GrpcCall(std::shared_ptr<GrpcConnection> connection, int32_t stream);

 private:
  friend class GrpcConnection;

  // Guarded by the connection's mutex, which clang cannot check: it does not
  // see that the connection which uses this is connection_.
  struct Http2 {
    Http2(int32_t stream, uint64_t max_message_bytes, bool gzip,
          Framing framing)
        : id(stream), reader(max_message_bytes, gzip), out(framing) {}

    bool is_grpc() const { return out.framing() != Framing::kNone; }

    const int32_t id;
    size_t index = 0;  // among the connection's calls
    MessageReader reader;
    OutQueue out;
    std::optional<Status> end = {};  // to be sent after `out`
    bool refused = false;            // further input is dropped
    bool responding = false;         // the response was begun
    bool deferred = false;           // and is waiting for data
    bool reads_done = false;
    bool over = false;
    bool prepaid = false;          // `out` is charged to a CallBudget, not here
    bool admitted = false;         // it waited, and is to be served now
    bool held = false;             // waiting or being served: request is kept
    mutable bool starved = false;  // HasRoom() has returned false
    size_t untaken = 0;            // messages that the handler has not taken
    size_t unconsumed = 0;         // bytes not yet returned to the window
    uint64_t charged = 0;          // to the connection's account
  };

  const std::shared_ptr<GrpcConnection> connection_;
  const CallHeaders head_;
  mutable node::CallBudget budget_;
  Http2 http2_;
};

// Something that has happened to a call.
struct CallEvent {
  std::shared_ptr<GrpcCall> call;
  GrpcCall::Event event;
  std::string bytes = {};
};

}  // namespace strata::rpc
