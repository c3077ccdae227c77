#ifndef STRATA_CLIENT_HTTP2_STREAM_H_
#define STRATA_CLIENT_HTTP2_STREAM_H_

#include <memory>
#include <string>

#include "client/http2_call.h"
#include "client/http2_connection.h"

namespace strata::client {

// A stream on a connection, as its owner has it. Bound to the connection's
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

  // By the connection, when nghttp2 is at rest. The reader may destroy this in
  // each of them.
  void Tell();
  // The call is over; what came on it is still to be read.
  void End(std::unique_ptr<Http2Call> call);

 private:
  void Deliver();

  rpc::IoThread* const thread_;
  const std::shared_ptr<Http2Connection> connection_;
  Http2Call* call_;  // the connection's, or over_
  std::unique_ptr<Http2Call> over_;
  std::shared_ptr<StreamReader> reader_;  // null: it has heard the end
  bool paused_ = false;
  bool delivering_ = false;
  mutable bool starved_ = false;  // its owner was told that there is no room
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace strata::client

#endif  // STRATA_CLIENT_HTTP2_STREAM_H_
