#include "rpc/grpc/unary_call.h"

#include <utility>

#include "rpc/grpc/connection.h"
#include "rpc/grpc/shared.h"
#include "rpc/grpc/worker.h"
#include "rpc/http/gzip.h"

namespace strata::rpc {

GrpcUnaryCall::GrpcUnaryCall(GrpcWorker* worker,
                             std::shared_ptr<GrpcConnection> connection,
                             int32_t stream, CallHeaders head)
    : GrpcCall(std::move(connection), stream, std::move(head),
               worker->shared()->max_message_bytes),
      worker_(worker),
      arena_(ArenaOptionsFor(block_.data())) {}

google::protobuf::ArenaOptions GrpcUnaryCall::ArenaOptionsFor(char* block) {
  google::protobuf::ArenaOptions options;
  options.initial_block = block;
  options.initial_block_size = kArenaBytes;
  return options;
}

bool GrpcUnaryCall::through_log() const {
  return head().method->unary.through_log;
}

void GrpcUnaryCall::Happened(Event event, std::string bytes) {
  if (event == Event::kMessage && self_ == nullptr) {
    if (!connection()->MayServe(this, &bytes)) return;
    request_ = std::move(bytes);
    self_ = shared_from_this();
    return worker_->Serve(this);
  }
  if (event == Event::kAnswered) Send();
}

void GrpcUnaryCall::Serve() {
  Status refused = worker_->shared()->Admit(*this, /*is_stream=*/false);
  if (!refused.ok()) return Answered(std::move(refused));
  // Freed once it is decoded, as the budget is charged for one copy.
  const std::string request = std::move(request_);
  node::Credentials credentials = worker_->shared()->CredentialsOf(*this);
  credentials.origin = worker_;
  head().method->unary.call(
      credentials, request, &arena_,
      [this](StatusOr<std::string> answer) { Answered(std::move(answer)); });
}

void GrpcUnaryCall::Answered(StatusOr<std::string> answer) {
  // Here, so that a large response is compressed by the pool that has read it.
  if (head().gzip && answer.ok()) *answer = GzipCompress(*answer);
  answer_.emplace(std::move(answer));
  if (worker_->AnswersNow()) return Send();
  worker_->Post({{self_, Event::kAnswered}});
}

void GrpcUnaryCall::Send() {
  // `self` may be the last reference, and destroy the call on return.
  const std::shared_ptr<GrpcCall> self = std::move(self_);
  connection()->Answer(this, std::move(*answer_));
  worker_->CountSent();
}

}  // namespace strata::rpc
