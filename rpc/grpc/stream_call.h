#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "base/status.h"
#include "rpc/api/stream.h"
#include "rpc/grpc/call.h"

namespace strata::rpc {

class GrpcWorker;

// A streaming call. Only the poller calls its handler. Messages that the
// handler has not accepted yet are queued here, up to the call's window.
class GrpcStreamCall : public GrpcCall, public StreamSink {
 public:
  GrpcStreamCall(GrpcWorker* worker, std::shared_ptr<GrpcConnection> connection,
                 int32_t stream, CallHeaders head);

  void Happened(Event event, std::string bytes) override;
  bool is_stream() const override { return true; }

  node::Credentials credentials() const override;
  CallMetadata metadata() const override;
  bool Writable() const override;
  bool TakesParts() const override { return true; }
  void Write(StreamMessage message) override;
  void WriteAll(StreamBatch batch) override;
  void Flush() override;
  const void* outlet() const override { return connection(); }
  void ReadMore() override;
  void Finish(const Status& status) override;

 private:
  void Open();
  // Passes queued messages to the handler until it pauses.
  void Deliver();

  GrpcWorker* const worker_;
  std::atomic<bool> more_ = false;  // ReadMore called since the last message

  // Bound to the poller.
  std::shared_ptr<StreamHandler> handler_;  // none: not opened, or over
  std::deque<std::string> messages_;
  bool paused_ = false;      // the handler has paused reading
  size_t paused_bytes_ = 0;  // size of the last message delivered
  bool reads_done_ = false;
};

}  // namespace strata::rpc
