#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "raft/message.h"
#include "rpc/http/handler.h"
#include "rpc/peer/codec.h"

namespace strata::rpc::peer {

// Writes messages to a stream that another member has dialed, as the response
// to its request. When that ends the member redials, and the new connection
// replaces the old one. Thread-safe.
class StreamWriter : public std::enable_shared_from_this<StreamWriter> {
 public:
  struct Options {
    // Makes the encoder of a new connection.
    std::function<std::unique_ptr<Encoder>()> make_encoder = {};
    size_t max_queued_bytes = 0;  // further messages are dropped
    // The connection was lost, with its messages. Called without a lock held.
    std::function<void()> lost = {};
    std::function<void(size_t bytes)> sent = {};
  };
  explicit StreamWriter(Options options) : options_(std::move(options)) {}

  // Sends the headers, and writes to `sink` from now on. Returns the handler
  // for that exchange.
  std::shared_ptr<HttpHandler> Attach(const std::shared_ptr<HttpSink>& sink,
                                      std::vector<HttpRequest::Header> headers);
  bool working() const { return working_; }

  enum class Outcome { kTaken, kNoStream, kFull };
  // Queues `message` for the next Flush.
  Outcome Send(const raft::Message& message);
  void Flush();
  // Sends a link heartbeat if the stream was idle. Call at least every 5/3 s.
  void KeepAlive();
  // Drops the connection; the peer may redial.
  void Close();

 private:
  class Exchange;

  void Writable(const Exchange* exchange);
  void Over(const Exchange* exchange);
  void WriteQueued() REQUIRES(mutex_);

  const Options options_;
  std::atomic<bool> working_ = false;

  Mutex mutex_;
  // The exchange that sink_ belongs to.
  const Exchange* exchange_ GUARDED_BY(mutex_) = nullptr;
  // Null: no connection.
  std::shared_ptr<HttpSink> sink_ GUARDED_BY(mutex_);
  std::unique_ptr<Encoder> encoder_ GUARDED_BY(mutex_);
  // Frames, many to a block.
  std::deque<std::string> queue_ GUARDED_BY(mutex_);
  size_t queued_bytes_ GUARDED_BY(mutex_) = 0;
  bool idle_ GUARDED_BY(mutex_) = false;  // since the last KeepAlive
};

}  // namespace strata::rpc::peer
