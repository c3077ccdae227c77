#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/limits.h"
#include "rpc/grpc/connection.h"
#include "rpc/grpc/connection_hold.h"
#include "rpc/grpc/head.h"
#include "rpc/grpc/worker.h"

// The output side of a connection.
namespace strata::rpc {
namespace {

// Bytes gathered for one write to the socket.
constexpr size_t kSendBytes = 64 << 10;
// Bytes sent before other connections get a turn; a client's window may be
// larger.
constexpr size_t kTurnBytes = 1 << 20;
// Capacity that an empty send buffer may keep: on a connection with calls, and
// on one without.
constexpr size_t kKeptBytes = 16 << 10;
constexpr size_t kKeptIdleBytes = 1 << 10;
// Growing the buffer copies it. So its initial capacity is a bit more than the
// last flush: at least a typical batch of responses, at most one write plus the
// frame that fills it.
constexpr size_t kFirstBytesMin = 4 << 10;
constexpr size_t kFirstBytesMax = kSendBytes + (17 << 10);
// A larger message of a stream is left to the poller: the thread it comes from
// may have a low priority, and would keep the poller waiting for the
// connection.
constexpr size_t kSentDirectlyBytes = 4 << 10;
constexpr size_t kBulkQueueBytes = 1 << 20;

// The long queue uses only plentiful memory, so it causes no refusals.
size_t QueueBytes(const GrpcCall& call, const node::Budget& budget) {
  const GrpcMethod* const method = call.head().method;
  const bool is_bulk = method != nullptr && method->stream.is_bulk;
  return is_bulk && budget.used() + kBulkQueueBytes < budget.limit() / 8
             ? kBulkQueueBytes
             : limits::kStreamQueueBytes;
}

constexpr uint8_t kConstant =
    NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;

// `flags` says which of `name` and `value` outlive the frame.
nghttp2_nv Header(std::string_view name, std::string_view value,
                  uint8_t flags) {
  auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

constexpr std::string_view kStatusName = ":status";

// WriteHead writes the headers of a gRPC response: at most kHeadLines.
constexpr size_t kHeadLines = 4;
size_t WriteHead(bool gzip, nghttp2_nv* lines) {
  size_t count = 0;
  lines[count++] = Header(kStatusName, "200", kConstant);
  lines[count++] = Header("content-type", "application/grpc", kConstant);
  lines[count++] = Header("grpc-accept-encoding", "gzip", kConstant);
  if (gzip) lines[count++] = Header("grpc-encoding", "gzip", kConstant);
  return count;
}

// The trailers of a call. The lines that Write fills point into this object.
class Trailers {
 public:
  explicit Trailers(const Status& status)
      : code_(std::to_string(static_cast<int>(status.code()))),
        message_(PercentEncoded(status.message())) {}

  // Write fills at most kLines.
  static constexpr size_t kLines = 2;
  size_t Write(nghttp2_nv* lines) const {
    lines[0] = Header("grpc-status", code_, NGHTTP2_NV_FLAG_NO_COPY_NAME);
    if (message_.empty()) return 1;
    lines[1] = Header("grpc-message", message_, NGHTTP2_NV_FLAG_NO_COPY_NAME);
    return 2;
  }

 private:
  const std::string code_;
  const std::string message_;
};

Status ResponseDroppedError() {
  return Status(Code::kUnknown,
                "etcdserver: the request was executed, but its response does "
                "not fit into --grpc-memory-bytes");
}

}  // namespace

ssize_t GrpcConnection::OfferOf(nghttp2_session*, int32_t, uint8_t*,
                                size_t room, uint32_t* flags,
                                nghttp2_data_source* source, void* data) {
  auto* const connection = static_cast<GrpcConnection*>(data);
  connection->mutex_.AssertHeld();
  return connection->Offer(static_cast<GrpcCall*>(source->ptr), room, flags);
}

ssize_t GrpcConnection::Offer(GrpcCall* call, size_t room, uint32_t* flags) {
  GrpcCall::Http2& http2 = call->http2_;
  const size_t bytes = std::min(room, http2.out.bytes());
  if (bytes == 0 && !http2.end.has_value()) {
    http2.deferred = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (bytes == http2.out.bytes() && http2.end.has_value()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (http2.is_grpc()) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const Trailers trailers(*http2.end);
      std::array<nghttp2_nv, Trailers::kLines> lines;
      const size_t count = trailers.Write(lines.data());
      nghttp2_submit_trailer(session_, http2.id, lines.data(), count);
    }
  }
  return static_cast<ssize_t>(bytes);
}

bool GrpcConnection::SendData(GrpcCall* call, std::string_view frame_head,
                              size_t size) {
  GrpcCall::Http2& http2 = call->http2_;
  out_.append(frame_head);
  http2.out.Take(size, &out_);
  if (!http2.prepaid) Uncharge(call, size);
  stall_guard_.Sent(size);
  if (CountsUnsent(call)) {
    unsent_ -= size;
    ReleaseWaiting();
  }
  // Wait until the queue is half empty, so that the handler refills it with
  // several messages at a time.
  if (http2.starved &&
      http2.out.bytes() < QueueBytes(*call, *shared_->budget) / 2 &&
      http2.out.messages() < limits::kStreamQueueMessages / 2) {
    http2.starved = false;
    Add(call, GrpcCall::Event::kWritable);
  }
  return out_.size() < kSendBytes;
}

void GrpcConnection::SubmitData(GrpcCall* call) {
  GrpcCall::Http2& http2 = call->http2_;
  if (http2.responding) {
    if (std::exchange(http2.deferred, false)) {
      nghttp2_session_resume_data(session_, http2.id);
    }
    return;
  }
  http2.responding = true;
  std::array<nghttp2_nv, kHeadLines> lines;
  const size_t count = WriteHead(call->head().gzip, lines.data());
  const nghttp2_data_provider provider = {.source = {.ptr = call},
                                          .read_callback = OfferOf};
  nghttp2_submit_response(session_, http2.id, lines.data(), count, &provider);
}

void GrpcConnection::SubmitEnd(GrpcCall* call, const Status& status) {
  GrpcCall::Http2& http2 = call->http2_;
  if (!http2.is_grpc()) {
    // An exchange whose response has not begun may still get one.
    if (!http2.responding) return;
    if (!status.ok()) return SubmitReset(call);
  }
  http2.end = status;
  if (http2.responding || http2.out.bytes() > 0) return SubmitData(call);
  // There are no messages: send a trailers-only response.
  http2.responding = true;
  SubmitRefusal(http2.id, /*http_status=*/200, status);
}

void GrpcConnection::SubmitRefusal(int32_t stream, int http_status,
                                   const Status& status) {
  const Trailers trailers(status);
  std::array<nghttp2_nv, kHeadLines + Trailers::kLines> lines;
  size_t count = WriteHead(/*gzip=*/false, lines.data());
  const std::string code = std::to_string(http_status);
  lines[0] = Header(kStatusName, code, NGHTTP2_NV_FLAG_NO_COPY_NAME);
  count += trailers.Write(lines.data() + count);
  nghttp2_submit_response(session_, stream, lines.data(), count, nullptr);
}

void GrpcConnection::SubmitContinue(int32_t stream) {
  const nghttp2_nv line = Header(kStatusName, "100", kConstant);
  nghttp2_submit_headers(session_, NGHTTP2_FLAG_NONE, stream,
                         /*pri_spec=*/nullptr, &line, 1, nullptr);
}

void GrpcConnection::SubmitReset(GrpcCall* call) {
  call->http2_.refused = true;
  call->http2_.end = InternalError("reset");
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call->http2_.id,
                            NGHTTP2_INTERNAL_ERROR);
}

void GrpcConnection::SubmitMessage(GrpcCall* call, StreamMessage message) {
  const size_t size = call->http2_.out.SizeOf(message);
  if (!call->http2_.prepaid && !Charge(call, size)) {
    if (call->http2_.responding)
      return SubmitEnd(call, node::OutOfMemoryError());
    // The first message may be the outcome of a write: Lock, or a proxied call.
    if (!account_->Overdraw(size))
      return SubmitEnd(call, ResponseDroppedError());
    call->http2_.charged += size;
  }
  if (CountsUnsent(call)) unsent_ += size;
  call->http2_.out.Push(std::move(message));
  SubmitData(call);
}

bool GrpcConnection::CountsUnsent(const GrpcCall* call) {
  return !call->is_stream() || !call->http2_.is_grpc();
}

void GrpcConnection::Respond(GrpcCall* call, int status,
                             const std::vector<HttpRequest::Header>& headers,
                             std::optional<std::string> body, bool prepaid) {
  const Hold hold(this);
  GrpcCall::Http2& http2 = call->http2_;
  if (!Open(call) || http2.responding) return;
  http2.responding = true;
  http2.prepaid = prepaid;
  if (!prepaid && unsent_ > shared_->max_unsent_bytes) {
    SubmitReset(call);
    return SendSoon(worker_->SendsNow());
  }
  const std::string code = std::to_string(status);
  std::vector<nghttp2_nv> lines = {
      Header(kStatusName, code, NGHTTP2_NV_FLAG_NO_COPY_NAME)};
  for (const auto& [name, value] : headers) {
    lines.push_back(Header(name, value, NGHTTP2_NV_FLAG_NONE));
  }
  const nghttp2_data_provider provider = {.source = {.ptr = call},
                                          .read_callback = OfferOf};
  const bool ends = body.has_value() && body->empty();
  nghttp2_submit_response(session_, http2.id, lines.data(), lines.size(),
                          ends ? nullptr : &provider);
  if (body.has_value()) {
    http2.end = Status::Ok();
    if (!ends) SubmitMessage(call, StreamMessage(std::move(*body)));
  }
  SendSoon(worker_->SendsNow());
}

void GrpcConnection::Reset(GrpcCall* call) {
  const Hold hold(this);
  if (!Open(call)) return;
  SubmitReset(call);
  SendSoon(worker_->SendsNow());
}

bool GrpcConnection::IsOver(const GrpcCall* call) const {
  const MutexLock lock(&mutex_);
  return call->http2_.over;
}

void GrpcConnection::Forget(GrpcCall* call) {
  const MutexLock lock(&mutex_);
  LetGo(call);
}

void GrpcConnection::Send(GrpcCall* call, StreamMessage message) {
  const Hold hold(this);
  if (!Open(call)) return;
  if (!call->http2_.is_grpc() && !call->http2_.responding) return;
  const bool small = message.size() <= kSentDirectlyBytes;
  SubmitMessage(call, std::move(message));
  SendSoon(small && worker_->SendsNow());
}

void GrpcConnection::SendLater(GrpcCall* call, StreamBatch batch) {
  const Hold hold(this);
  if (!Open(call)) return;
  const size_t size = batch.size() + batch.messages() * StreamBatch::kHeadBytes;
  if (!Charge(call, size)) return SubmitEnd(call, node::OutOfMemoryError());
  call->http2_.out.PushAll(std::move(batch));
  SubmitData(call);
}

void GrpcConnection::SendKept() {
  const Hold hold(this);
  if (session_ == nullptr || nghttp2_session_want_write(session_) == 0) return;
  SendSoon(worker_->FlushesNow());
}

void GrpcConnection::End(GrpcCall* call, const Status& status) {
  const Hold hold(this);
  if (!Open(call)) return;
  SubmitEnd(call, status);
  SendSoon(worker_->SendsNow());
}

void GrpcConnection::Answer(GrpcCall* call, StatusOr<std::string> answer) {
  const Hold hold(this);
  --serving_;
  // Track a decaying maximum of the response size.
  usual_answer_ = std::max(answer.ok() ? answer->size() + kMessageHeadBytes : 1,
                           usual_answer_ - usual_answer_ / 16);
  LetGo(call);
  if (Open(call)) SubmitAnswer(call, std::move(answer));
  ReleaseWaiting();
}

void GrpcConnection::SubmitAnswer(GrpcCall* call,
                                  StatusOr<std::string> answer) {
  if (answer.ok()) {
    // Set the status before the message, so that both are sent together.
    call->http2_.end = Status::Ok();
    // The response is in memory until all of it is sent, and the call ends.
    call->budget()->Settle(answer->size());
    call->http2_.prepaid = true;
    SubmitMessage(call, StreamMessage(std::move(*answer)));
  } else {
    SubmitEnd(call, answer.status());
  }
  SendSoon(worker_->FlushesAnswers());
}

bool GrpcConnection::Open(const GrpcCall* call) const {
  return !call->http2_.over && !call->http2_.end.has_value();
}

bool GrpcConnection::HasRoom(const GrpcCall* call) {
  const MutexLock lock(&mutex_);
  const OutQueue& out = call->http2_.out;
  const bool room = out.bytes() < QueueBytes(*call, *shared_->budget) &&
                    out.messages() < limits::kStreamQueueMessages;
  call->http2_.starved |= !room;
  return room;
}

void GrpcConnection::TookMessage(GrpcCall* call, size_t bytes) {
  const Hold hold(this);
  GrpcCall::Http2& http2 = call->http2_;
  if (http2.over) return;
  Uncharge(call, bytes);
  if (--http2.untaken > 0) return;
  GiveWindow(call);
  SendSoon(/*now=*/false);
}

void GrpcConnection::SendSoon(bool now) {
  if (now && !worker_->InRound()) return FlushHeld();
  if (nghttp2_session_want_write(session_) != 0) AskFlush();
}

void GrpcConnection::AskFlush() {
  if (std::exchange(flush_asked_, true)) return;
  worker_->AskFlush(shared_from_this());
}

void GrpcConnection::FlushHeld() {
  if (session_ == nullptr) return;
  size_t sent = 0;
  while (!blocked_ && !failed_) {
    if (sent >= kTurnBytes) return AskFlush();
    if (out_.capacity() < kFirstBytesMin &&
        nghttp2_session_want_write(session_) != 0) {
      out_.reserve(std::clamp(last_flush_bytes_ / 4 * 5, kFirstBytesMin,
                              kFirstBytesMax));
    }
    while (out_.size() < kSendBytes) {
      const uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      failed_ |= size < 0;
      if (size <= 0) break;
      out_.append(reinterpret_cast<const char*>(bytes),
                  static_cast<size_t>(size));
    }
    if (out_.empty()) break;
    sent += WriteOut();
    last_flush_bytes_ = sent;
  }
  if (!out_.empty()) return;
  if (out_.capacity() > (calls_.empty() ? kKeptIdleBytes : kKeptBytes)) {
    out_.shrink_to_fit();
  }
  // The session has ended after an error on either side.
  failed_ |= nghttp2_session_want_read(session_) == 0 &&
             nghttp2_session_want_write(session_) == 0;
  // The poller will read the end.
  if (failed_) socket_->Shutdown();
}

size_t GrpcConnection::WriteOut() {
  const ByteStream::Result sent = socket_->Write(out_);
  out_.erase(0, sent.bytes);
  if (sent.outcome == ByteStream::Outcome::kWait) {
    blocked_ = true;
  } else if (sent.outcome != ByteStream::Outcome::kDone) {
    failed_ = true;
    out_.clear();
  }
  return sent.bytes;
}

}  // namespace strata::rpc
