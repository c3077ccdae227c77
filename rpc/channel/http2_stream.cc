#include "rpc/channel/http2_stream.h"

#include <utility>

#include "base/limits.h"

namespace strata::client {

Http2Stream::Http2Stream(rpc::IoThread* thread,
                         std::shared_ptr<Http2Connection> connection,
                         Http2Call* call, std::shared_ptr<StreamReader> reader)
    : thread_(thread),
      connection_(std::move(connection)),
      call_(call),
      reader_(std::move(reader)) {
  call_->stream = this;
}

Http2Stream::~Http2Stream() {
  lifetime_.End();
  if (over_ == nullptr) connection_->Abandon(call_);
}

bool Http2Stream::Writable() const {
  const bool room = call_->out.bytes() < limits::kStreamQueueBytes;
  starved_ |= !room;
  return room;
}

void Http2Stream::Write(std::string message) {
  if (over_ != nullptr) return;
  call_->out.Push(std::move(message));
  connection_->SendMore(call_);
}

void Http2Stream::EndWrites() {
  if (over_ != nullptr) return;
  call_->out.End();
  connection_->SendMore(call_);
}

void Http2Stream::ReadMore() {
  paused_ = false;
  if (delivering_) return;
  thread_->Post(lifetime_.Guard([this] { Deliver(); }));
}

void Http2Stream::Deliver() {
  if (delivering_) return;
  const Lifetime::Token token = lifetime_.token();
  const auto reader = reader_;
  delivering_ = true;
  while (!paused_ && !call_->messages().empty()) {
    const std::string message = std::move(call_->messages().front());
    call_->messages().pop_front();
    if (over_ == nullptr) connection_->Took(call_);
    // ReadMore may be called before it returns.
    paused_ = true;
    const bool more = reader->OnMessage(message);
    if (!token.alive()) return;
    paused_ = paused_ && !more;
  }
  delivering_ = false;
  if (paused_ || over_ == nullptr || reader_ == nullptr) return;
  reader_ = nullptr;
  reader->OnEnd(over_->status());
}

void Http2Stream::Notify() {
  const Lifetime::Token token = lifetime_.token();
  if (starved_ && call_->out.bytes() <= limits::kStreamQueueBytes / 2) {
    starved_ = false;
    if (const auto reader = reader_) reader->OnWritable();
  }
  if (token.alive()) Deliver();
}

void Http2Stream::End(std::unique_ptr<Http2Call> call) {
  over_ = std::move(call);
  call_ = over_.get();
  over_->out.Clear();
  Deliver();
}

}  // namespace strata::client
