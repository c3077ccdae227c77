#ifndef STRATA_RPC_PEER_STREAM_WRITER_H_
#define STRATA_RPC_PEER_STREAM_WRITER_H_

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

// Our end of a stream that another member has dialled, to hear from us: writes
// messages into the answer of its request. It dials again when that ends, and
// the new connection takes the place of the old. Thread-safe.
class StreamWriter : public std::enable_shared_from_this<StreamWriter> {
 public:
  struct Options {
    // Makes the encoder of a new connection.
    std::function<std::unique_ptr<Encoder>()> make_encoder = {};
    size_t max_queued_bytes = 0;  // one more message is dropped
    // The connection is gone and messages with it. Not under a lock of ours.
    std::function<void()> lost = {};
    std::function<void(size_t bytes)> sent = {};
  };
  explicit StreamWriter(Options options) : options_(std::move(options)) {}

  // Writes to `sink` from now on, after the head. What it returns is to be told
  // of that exchange.
  std::shared_ptr<HttpHandler> Attach(const std::shared_ptr<HttpSink>& sink,
                                      std::vector<HttpRequest::Header> headers);
  bool working() const { return working_; }

  enum class Outcome { kTaken, kNoStream, kFull };
  // Takes `message` for the next Flush.
  Outcome Send(const raft::Message& message);
  void Flush();
  // Tells the reader that we are there, if it has heard nothing for a while:
  // call it at least every 5/3 s.
  void KeepAlive();
  // Drops the connection; another may come.
  void Close();

 private:
  class Exchange;

  void Writable(const Exchange* exchange);
  void Over(const Exchange* exchange);
  void WriteQueued() REQUIRES(mutex_);

  const Options options_;
  std::atomic<bool> working_ = false;

  Mutex mutex_;
  // Whose sink this is.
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

#endif  // STRATA_RPC_PEER_STREAM_WRITER_H_
