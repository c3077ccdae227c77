#include "rpc/grpc/stream_call.h"

#include <utility>

#include "rpc/grpc/connection.h"
#include "rpc/grpc/shared.h"
#include "rpc/grpc/worker.h"
#include "rpc/http/gzip.h"

namespace strata::rpc {

GrpcStreamCall::GrpcStreamCall(GrpcWorker* worker,
                               std::shared_ptr<GrpcConnection> connection,
                               int32_t stream, CallHeaders head)
    : GrpcCall(std::move(connection), stream, std::move(head),
               worker->shared()->max_message_bytes),
      worker_(worker) {}

void GrpcStreamCall::Happened(Event event, std::string bytes) {
  if (event == Event::kOpened) return Open();
  if (handler_ == nullptr) return;
  switch (event) {
    case Event::kMessage:
      messages_.push_back(std::move(bytes));
      return Deliver();
    case Event::kReadsDone:
      reads_done_ = true;
      return Deliver();
    case Event::kReadMore:
      if (!paused_ || !more_) return;
      paused_ = false;
      connection()->TookMessage(this, paused_bytes_);
      return Deliver();
    case Event::kWritable:
      return handler_->OnWritable();
    case Event::kExpired:
      return Finish(
          Status(Code::kDeadlineExceeded, "context deadline exceeded"));
    case Event::kOver:
      handler_->OnDone();
      handler_ = nullptr;
      messages_.clear();
      return worker_->Closed(this);
    case Event::kOpened:
    case Event::kAnswered:
    case Event::kTooLarge:
      return;
  }
}

void GrpcStreamCall::Open() {
  const std::shared_ptr<GrpcCall> self = shared_from_this();
  handler_ = head().method->stream.open(
      std::shared_ptr<StreamSink>(self, static_cast<StreamSink*>(this)));
  const Status refused = worker_->shared()->Admit(*this, /*is_stream=*/true);
  if (!refused.ok()) Finish(refused);
  worker_->Opened(self);
}

void GrpcStreamCall::Deliver() {
  while (!paused_ && !messages_.empty()) {
    const std::string message = std::move(messages_.front());
    messages_.pop_front();
    more_ = false;
    const bool go_on = handler_->OnMessage(message);
    paused_ = !go_on && !more_;
    paused_bytes_ = kMessageHeadBytes + message.size();
    if (!paused_) connection()->TookMessage(this, paused_bytes_);
  }
  if (!paused_ && std::exchange(reads_done_, false)) handler_->OnReadsDone();
}

node::Credentials GrpcStreamCall::credentials() const {
  return worker_->shared()->CredentialsOf(*this);
}

CallMetadata GrpcStreamCall::metadata() const {
  return GrpcShared::MetadataOf(head(), /*is_stream=*/true);
}

bool GrpcStreamCall::Writable() const { return connection()->HasRoom(this); }

void GrpcStreamCall::Write(StreamMessage message) {
  // The head of a message in parts states its size, so it is not compressed.
  if (head().gzip && !message.part())
    message = StreamMessage(GzipCompress(message.Flatten()));
  connection()->Send(this, std::move(message));
}

void GrpcStreamCall::WriteAll(StreamBatch batch) {
  if (head().gzip) return StreamSink::WriteAll(std::move(batch));
  connection()->SendLater(this, std::move(batch));
}

void GrpcStreamCall::Flush() { connection()->SendKept(); }

void GrpcStreamCall::ReadMore() {
  more_ = true;
  worker_->Post({{shared_from_this(), Event::kReadMore}});
}

void GrpcStreamCall::Finish(const Status& status) {
  connection()->End(this, status);
}

}  // namespace strata::rpc
