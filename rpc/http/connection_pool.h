#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "rpc/net/byte_stream.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// A connection that the HTTP client uses for one request after another.
class ClientConnection {
 public:
  explicit ClientConnection(std::unique_ptr<ByteStream> stream)
      : stream_(std::move(stream)) {}

  ByteStream* stream() { return stream_.get(); }
  // As ByteStream's, but replaces a pending wait, of the previous owner too.
  void AwaitRead(ByteStream::Ready ready);

 private:
  const std::unique_ptr<ByteStream> stream_;
  ByteStream::Ready ready_;  // null: no wait is pending
};

// The connections to one server: keeps those that are idle, and limits how many
// are in use, so that a burst of requests does not cause a burst of TLS
// handshakes. Bound to the thread.
class ConnectionPool {
 public:
  static constexpr int kMaxConnections = 64;

  explicit ConnectionPool(IoThread* thread)
      : expiry_(thread, [this] { CloseSurplus(); }) {}

  // Calls `start`, inline or when an earlier request leaves. If it returns
  // true, it has taken a permit and must call Leave, but not inline.
  void Enter(std::function<bool()> start);
  void Leave();

  // The connection that was used last; null if none is idle.
  std::unique_ptr<ClientConnection> Take();
  void Put(std::unique_ptr<ClientConnection> connection);
  void CloseIdle() { idle_.clear(); }

 private:
  void Watch(ClientConnection* connection);
  void CloseSurplus();

  int in_use_ = 0;
  std::deque<std::function<bool()>> waiting_;
  std::vector<std::unique_ptr<ClientConnection>> idle_;  // the oldest first
  Deadline expiry_;
};

}  // namespace strata::rpc
