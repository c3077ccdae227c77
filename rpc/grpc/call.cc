#include "rpc/grpc/call.h"

#include "rpc/grpc/connection.h"

namespace strata::rpc {

GrpcCall::GrpcCall(std::shared_ptr<GrpcConnection> connection, int32_t stream,
                   CallHeaders head, uint64_t max_message_bytes)
    : connection_(std::move(connection)),
      head_(std::move(head)),
      // A response and its compressed copy exist at the same time.
      budget_(connection_->account(), {.per_byte = head_.gzip ? 2U : 1U}),
      http2_(stream, max_message_bytes, head_.gzip,
             head_.gzip ? Framing::kGrpcCompressed : Framing::kGrpc) {}

GrpcCall::GrpcCall(std::shared_ptr<GrpcConnection> connection, int32_t stream)
    : connection_(std::move(connection)),
      budget_(connection_->account()),
      http2_(stream, /*max_message_bytes=*/0, /*gzip=*/false, Framing::kNone) {}

}  // namespace strata::rpc
