#pragma once

#include <memory>
#include <string>

#include "base/lifetime.h"
#include "rpc/channel/http2_call.h"
#include "rpc/channel/http2_connection.h"

namespace strata::client {

// The owner's handle of a stream on a connection. Bound to the connection's
// thread.
class Http2Stream : public Stream {
 public:
  Http2Stream(rpc::IoThread* thread,
              std::shared_ptr<Http2Connection> connection, Http2Call* call,
              std::shared_ptr<StreamReader> reader);
  ~Http2Stream() override;

  bool Writable() const override;
  void Write(std::string message) override;
  void EndWrites() override;
  void ReadMore() override;

  // The connection calls these outside of nghttp2's callbacks. The reader may
  // destroy this object in either.
  void Notify();
  // The call has ended; its received messages can still be read.
  void End(std::unique_ptr<Http2Call> call);

 private:
  void Deliver();

  rpc::IoThread* const thread_;
  const std::shared_ptr<Http2Connection> connection_;
  Http2Call* call_;  // the connection's, or over_
  std::unique_ptr<Http2Call> over_;
  std::shared_ptr<StreamReader> reader_;  // null after OnEnd
  bool paused_ = false;
  bool delivering_ = false;
  mutable bool starved_ = false;  // Writable() has returned false
  Lifetime lifetime_;
};

}  // namespace strata::client
