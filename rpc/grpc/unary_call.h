#pragma once

#include <google/protobuf/arena.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "rpc/grpc/call.h"

namespace strata::rpc {

class GrpcWorker;

// One message in, one out.
class GrpcUnaryCall : public GrpcCall {
 public:
  GrpcUnaryCall(GrpcWorker* worker, std::shared_ptr<GrpcConnection> connection,
                int32_t stream, CallHeaders head);

  void Happened(Event event, std::string bytes) override;
  bool is_stream() const override { return false; }

  bool through_log() const;
  // Calls the method, on the poller or on the thread that runs the log inline.
  void Serve();

 private:
  // Size of the arena's inline block: enough for most calls.
  static constexpr size_t kArenaBytes = 1344;

  static google::protobuf::ArenaOptions ArenaOptionsFor(char* block);

  // Any thread.
  void Answered(StatusOr<std::string> answer);
  void Send();

  GrpcWorker* const worker_;
  std::string request_;
  std::optional<StatusOr<std::string>> answer_;
  // Keeps the call alive while its response is awaited.
  std::shared_ptr<GrpcCall> self_;
  alignas(8) std::array<char, kArenaBytes> block_;
  google::protobuf::Arena arena_;
};

}  // namespace strata::rpc
