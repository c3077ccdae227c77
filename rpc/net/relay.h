#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "rpc/net/byte_stream.h"
#include "rpc/net/io_thread.h"

namespace strata::rpc {

// Copies bytes between two streams, both ways, until both have ended or one has
// failed. A slow receiver stops reads from the other stream: at most
// IoThread::kScratchBytes are buffered each way. Bound to the thread; closes
// both streams when destroyed.
class Relay {
 public:
  // `done` is called once, when relaying ends; it may destroy the relay.
  Relay(IoThread* thread, std::unique_ptr<ByteStream> a,
        std::unique_ptr<ByteStream> b, std::function<void()> done);

  void Start();

 private:
  // One direction.
  struct Way {
    ByteStream* from;
    ByteStream* to;
    std::string waiting = {};  // read, and not yet written
    bool ended = false;        // `from` has ended; `to` is half-closed
  };

  // Return false if the relay was destroyed.
  bool Move(Way* way);
  bool Write(Way* way, std::string_view bytes);
  void Continue(Way* way);
  void Done();

  IoThread* const thread_;
  const std::unique_ptr<ByteStream> a_;
  const std::unique_ptr<ByteStream> b_;
  const std::function<void()> done_;
  Way there_;
  Way back_;
};

}  // namespace strata::rpc
