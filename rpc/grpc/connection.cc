#include "rpc/grpc/connection.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/host/allocation.h"
#include "base/limits.h"
#include "rpc/grpc/connection_hold.h"
#include "rpc/grpc/http_call.h"
#include "rpc/grpc/parse_cost.h"
#include "rpc/grpc/stream_call.h"
#include "rpc/grpc/unary_call.h"
#include "rpc/grpc/worker.h"

namespace strata::rpc {
namespace {

// Flow-control windows: bytes a client may send ahead of what we have consumed.
constexpr uint32_t kCallWindowBytes = 256 << 10;
constexpr int32_t kConnectionWindowBytes = 1 << 20;
// A unary request is paced once it has this many bytes, and a connection's
// paced requests hold more than 1/kUploadShare of the budget.
constexpr uint64_t kPacedBytes = kCallWindowBytes / 2;
constexpr uint64_t kUploadShare = 8;
// Unary calls served concurrently on a connection until the size of its
// responses is known.
constexpr size_t kServedUnseen = 16;
// With more frames than this queued for a client that does not read, we stop
// reading from it, as a Go server does. Message frames do not count: flow
// control bounds them.
constexpr size_t kJammedFrames = 1000;
// Memory charged for a call, excluding its messages.
constexpr uint64_t kCallBytes = 4 << 10;
// A client that has not sent SETTINGS within this time is disconnected.
constexpr Duration kSettingsTimeout = std::chrono::seconds(10);

// Rate limit for SETTINGS frames: each needs an acknowledgement, and no client
// has a use for more.
constexpr uint32_t kSettingsAtOnce = 1000;
constexpr Duration kSettingsInterval = std::chrono::milliseconds(100);

}  // namespace

// nghttp2's callbacks. All run with the mutex held.
struct GrpcConnection::Callbacks {
  static GrpcConnection* From(void* data) {
    return static_cast<GrpcConnection*>(data);
  }
  static std::string_view Text(const uint8_t* bytes, size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
  }
  static bool IsRequest(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS &&
           frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }

  static int BeginHead(nghttp2_session*, const nghttp2_frame* frame,
                       void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    if (IsRequest(frame)) connection->head_.Begin();
    return 0;
  }
  static int Header(nghttp2_session*, const nghttp2_frame* frame,
                    const uint8_t* name, size_t name_size, const uint8_t* value,
                    size_t value_size, uint8_t, void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    if (IsRequest(frame)) {
      connection->head_.Add(Text(name, name_size), Text(value, value_size));
    }
    return 0;
  }
  static int Frame(nghttp2_session*, const nghttp2_frame* frame, void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    connection->Received(frame);
    return 0;
  }
  static int Data(nghttp2_session*, uint8_t, int32_t stream,
                  const uint8_t* bytes, size_t size, void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    connection->ReceivedData(stream, Text(bytes, size));
    return 0;
  }
  static int Close(nghttp2_session*, int32_t stream, uint32_t, void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    connection->Closed(stream);
    return 0;
  }
  static int Sent(nghttp2_session*, const nghttp2_frame* frame, void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    connection->Sent(frame);
    return 0;
  }
  static int SendData(nghttp2_session*, nghttp2_frame*, const uint8_t* head,
                      size_t size, nghttp2_data_source* source, void* data) {
    GrpcConnection* const connection = From(data);
    connection->mutex_.AssertHeld();
    const bool more = connection->SendData(static_cast<GrpcCall*>(source->ptr),
                                           Text(head, kFrameHeadBytes), size);
    // Otherwise nghttp2 goes on until the client's window is full.
    return more ? 0 : NGHTTP2_ERR_PAUSE;
  }

  static constexpr size_t kFrameHeadBytes = 9;

  static nghttp2_session* NewSession(GrpcConnection* connection);
};

nghttp2_session* GrpcConnection::Callbacks::NewSession(
    GrpcConnection* connection) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* option = nullptr;
  CheckAllocation(nghttp2_session_callbacks_new(&callbacks) == 0);
  CheckAllocation(nghttp2_option_new(&option) == 0);
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, BeginHead);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Header);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Frame);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Close);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Sent);
  nghttp2_session_callbacks_set_send_data_callback(callbacks, SendData);
  // The window of a call is replenished as its handler consumes its messages.
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  // nghttp2's header rules are stricter than a Go server's: see HeadReader.
  nghttp2_option_set_no_http_messaging(option, 1);
  // A client may cancel any number of calls. The cost is bounded: a call being
  // served counts until it has its response, and stays charged for its request
  // (HasRoomForAnswer, LetGo).
  nghttp2_option_set_stream_reset_rate_limit(option, UINT64_MAX, 1);
  nghttp2_session* session = nullptr;
  CheckAllocation(nghttp2_session_server_new2(&session, callbacks, connection,
                                              option) == 0);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  return session;
}

GrpcConnection::GrpcConnection(GrpcWorker* worker, GrpcShared* shared,
                               GrpcSocket socket, Time now)
    : worker_(worker),
      shared_(shared),
      account_(std::make_shared<node::ConnectionBudget>(shared->budget)),
      begun_(now),
      info_(std::move(socket.info)),
      http_(socket.http),
      socket_(std::move(socket.socket)),
      session_(Callbacks::NewSession(this)),
      head_(shared),
      ping_guard_(shared->options.keepalive_min_time),
      settings_guard_(kSettingsAtOnce, kSettingsInterval),
      now_(now) {}

GrpcConnection::~GrpcConnection() { nghttp2_session_del(session_); }

void GrpcConnection::Start() {
  const Hold hold(this);
  const std::array settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                             shared_->options.max_concurrent_streams},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                             kCallWindowBytes}};
  CheckAllocation(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE,
                                          settings.data(),
                                          settings.size()) == 0);
  CheckAllocation(nghttp2_session_set_local_window_size(
                      session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes) ==
                  0);
  FlushHeld();
}

GrpcConnection::ReadOutcome GrpcConnection::Read(
    char* buffer, size_t size, Time now, std::vector<CallEvent>* events) {
  bool more = false;
  const ByteStream::Result got = socket_->Read(buffer, size, &more);
  if (got.outcome == ByteStream::Outcome::kWait) return ReadOutcome::kAll;
  if (got.outcome != ByteStream::Outcome::kDone) return ReadOutcome::kEnd;
  const MutexLock lock(&mutex_);
  now_ = now;
  awaits_pong_ = false;
  const ssize_t taken = nghttp2_session_mem_recv(
      session_, reinterpret_cast<uint8_t*>(buffer), got.bytes);
  std::move(events_.begin(), events_.end(), std::back_inserter(*events));
  events_.clear();
  if (taken != static_cast<ssize_t>(got.bytes) || over_) {
    FlushHeld();  // tells the client why
    return ReadOutcome::kEnd;
  }
  SendSoon(/*now=*/false);
  return more ? ReadOutcome::kMore : ReadOutcome::kAll;
}

bool GrpcConnection::CanWrite() {
  const Hold hold(this);
  if (!std::exchange(blocked_, false)) return false;
  FlushHeld();
  return true;
}

void GrpcConnection::Flush() {
  const Hold hold(this);
  flush_asked_ = false;
  FlushHeld();
}

void GrpcConnection::GoAway() {
  const Hold hold(this);
  if (session_ == nullptr) return;
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_),
                        NGHTTP2_NO_ERROR, nullptr, 0);
  FlushHeld();
}

bool GrpcConnection::Jammed() const {
  const MutexLock lock(&mutex_);
  return session_ != nullptr && blocked_ &&
         nghttp2_session_get_outbound_queue_size(session_) > kJammedFrames;
}

bool GrpcConnection::Drained() const {
  const MutexLock lock(&mutex_);
  return calls_.empty() && out_.empty() &&
         nghttp2_session_want_write(session_) == 0;
}

bool GrpcConnection::Stalled(Time now) {
  const auto has_output = [](const std::shared_ptr<GrpcCall>& call) {
    return call->http2_.out.bytes() > 0;
  };
  if (!std::ranges::any_of(calls_, has_output)) {
    stall_guard_.Reset();
    return false;
  }
  // A paused watch is legitimate, and is ended only if memory is short.
  const Duration timeout =
      unsent_ > 0 ? shared_->options.stall_timeout : Duration::max();
  return stall_guard_.MustClose(now, timeout, shared_->budget.get());
}

bool GrpcConnection::Tick(Time now, Time* again) {
  const Hold hold(this);
  if (Stalled(now) || !KeepAlive(now, again)) return false;
  if (!calls_.empty())
    *again = std::min(*again, now + node::StallGuard::kInterval);
  return true;
}

bool GrpcConnection::KeepAlive(Time now, Time* again) {
  const GrpcServerOptions& options = shared_->options;
  if (!settled_) {
    *again = begun_ + kSettingsTimeout;
    if (now >= *again) return false;
    // The client may send its settings immediately and then stay idle.
    if (options.keepalive_interval > Duration::zero()) {
      *again = std::min(*again, now + options.keepalive_interval);
    }
    return true;
  }
  if (awaits_pong_) {
    *again = pinged_ + options.keepalive_timeout;
    return now < *again;
  }
  if (options.keepalive_interval <= Duration::zero()) return true;
  *again = now_ + options.keepalive_interval;
  if (now < *again) return true;
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  pinged_ = now;
  awaits_pong_ = options.keepalive_timeout > Duration::zero();
  *again = awaits_pong_ ? now + options.keepalive_timeout
                        : now + options.keepalive_interval;
  if (!awaits_pong_) now_ = now;
  FlushHeld();
  return true;
}

void GrpcConnection::Close(std::vector<CallEvent>* events) {
  const MutexLock lock(&mutex_);
  if (session_ == nullptr) return;
  std::move(events_.begin(), events_.end(), std::back_inserter(*events));
  events_.clear();
  // nghttp2 does not report calls that end with their session.
  for (const auto& call : calls_) {
    MarkOver(call.get());
    events->push_back({call, GrpcCall::Event::kOver});
  }
  calls_.clear();
  for (const CallEvent& event : waiting_) LetGo(event.call.get());
  waiting_.clear();
  nghttp2_session_del(std::exchange(session_, nullptr));
  std::string().swap(out_);
  socket_->Close();
}

void GrpcConnection::Received(const nghttp2_frame* frame) {
  const int32_t stream = frame->hd.stream_id;
  switch (frame->hd.type) {
    case NGHTTP2_HEADERS:
      if (Callbacks::IsRequest(frame)) {
        ReceivedHead(stream, (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0);
      }
      [[fallthrough]];
    case NGHTTP2_DATA:
      if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) ReceivedEnd(stream);
      break;
    case NGHTTP2_SETTINGS:
      settled_ = true;
      if (!settings_guard_.Take(now_)) SendAway("too_many_settings");
      break;
    case NGHTTP2_PING:
      if ((frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) ReceivedPing();
      break;
    default:
      break;
  }
}

void GrpcConnection::ReceivedHead(int32_t stream, bool ends) {
  switch (head_.End()) {
    case HeadReader::Kind::kMalformed:
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream,
                                NGHTTP2_PROTOCOL_ERROR);
      return;
    case HeadReader::Kind::kRefused:
      return SubmitRefusal(stream, head_.refusal().http_status,
                           head_.refusal().status);
    case HeadReader::Kind::kHttp:
      return ReceivedRequest(stream, ends);
    case HeadReader::Kind::kCall:
      break;
  }
  CallHeaders head = head_.TakeCall();
  std::shared_ptr<GrpcCall> call;
  if (head.method->is_stream()) {
    call = std::make_shared<GrpcStreamCall>(worker_, shared_from_this(), stream,
                                            std::move(head));
  } else {
    call = std::make_shared<GrpcUnaryCall>(worker_, shared_from_this(), stream,
                                           std::move(head));
  }
  Begin(std::move(call));
}

void GrpcConnection::ReceivedRequest(int32_t stream, bool ends) {
  if (http_ == nullptr) {
    return SubmitRefusal(
        stream, /*http_status=*/415,
        InvalidArgumentError("invalid gRPC request content-type"));
  }
  const bool truncated = head_.truncated();
  const size_t head_bytes = head_.request_bytes();
  HttpRequest request = head_.TakeRequest();
  request.peer = info_.peer;
  request.tls = info_.tls;
  request.certificate_name = info_.certificate_name;
  request.account = account_;
  const std::string* const expect = request.Find("expect");
  if (expect != nullptr && *expect == "100-continue" && !ends) {
    SubmitContinue(stream);
  }
  Begin(std::make_shared<HttpCall>(worker_, shared_from_this(), stream, http_,
                                   std::move(request), truncated),
        head_bytes);
}

void GrpcConnection::Begin(std::shared_ptr<GrpcCall> begun, size_t head_bytes) {
  GrpcCall* const call = begun.get();
  // An HTTP exchange stays charged until its handler has been notified of the
  // end.
  call->http2_.held = !call->http2_.is_grpc();
  call->http2_.index = calls_.size();
  calls_.push_back(std::move(begun));
  nghttp2_session_set_stream_user_data(session_, call->http2_.id, call);
  if (!Charge(call, kCallBytes + head_bytes))
    return Refuse(call, node::OutOfMemoryError());
  if (call->is_stream()) Add(call, GrpcCall::Event::kOpened);
}

GrpcCall* GrpcConnection::Find(int32_t stream) const {
  return static_cast<GrpcCall*>(
      nghttp2_session_get_stream_user_data(session_, stream));
}

void GrpcConnection::Refuse(GrpcCall* call, const Status& status) {
  call->http2_.refused = true;
  if (call->http2_.is_grpc() && status.code() == Code::kResourceExhausted &&
      shared_->options.refused != nullptr) {
    Add(call, GrpcCall::Event::kTooLarge, status.message());
  }
  call->http2_.is_grpc() ? SubmitEnd(call, status) : SubmitReset(call);
}

void GrpcConnection::ReceivedData(int32_t stream, std::string_view bytes) {
  nghttp2_session_consume_connection(session_, bytes.size());
  GrpcCall* const call = Find(stream);
  if (call == nullptr) return;
  GrpcCall::Http2& http2 = call->http2_;
  http2.unconsumed += bytes.size();
  if (http2.refused) return GiveWindow(call);
  // A second message of a unary call is dropped.
  if (!call->is_stream() && http2.untaken > 0) return GiveWindow(call);
  if (!Charge(call, bytes.size()))
    return Refuse(call, node::OutOfMemoryError());
  if (!http2.is_grpc()) {
    ++http2.untaken;
    return Add(call, GrpcCall::Event::kMessage, std::string(bytes));
  }
  Status status = http2.reader.Add(bytes, &messages_);
  // A compressed message is kept, and so charged, at its decompressed size.
  const int64_t grown = http2.reader.grown_bytes();
  if (grown < 0) Uncharge(call, static_cast<uint64_t>(-grown));
  if (grown > 0 && !Charge(call, static_cast<uint64_t>(grown))) {
    messages_.clear();
    status = node::OutOfMemoryError();
  }
  for (std::string& message : messages_) {
    if (!call->is_stream() && http2.untaken > 0) break;
    // Reserve the memory that the parsed request will take. A unary call keeps
    // its parsed request, and so the reservation. A stream frees each parsed
    // message immediately, so for it this only checks that the memory is
    // available.
    const uint64_t parsed = ParseCost(call->head().method, message);
    if (parsed > 0 && !Charge(call, parsed)) {
      status = node::OutOfMemoryError();
      break;
    }
    if (call->is_stream()) Uncharge(call, parsed);
    ++http2.untaken;
    Add(call, GrpcCall::Event::kMessage, std::move(message));
  }
  messages_.clear();
  if (!status.ok()) return Refuse(call, status);
  if (call->is_stream() || http2.charged <= kPacedBytes) {
    if (http2.untaken == 0 || !call->is_stream()) GiveWindow(call);
  } else if (http2.untaken > 0 || http2.unconsumed >= kPacedBytes / 2) {
    PaceUploads();
  }
}

void GrpcConnection::PaceUploads() {
  uint64_t complete_bytes = 0;
  uint64_t partial_bytes = 0;
  std::vector<GrpcCall*> partial;
  int32_t oldest = INT32_MAX;
  for (const auto& call : calls_) {
    const GrpcCall::Http2& http2 = call->http2_;
    if (call->is_stream() || http2.refused || http2.charged <= kPacedBytes) {
      continue;
    }
    if (http2.untaken > 0) {
      complete_bytes += http2.charged;
      continue;
    }
    partial_bytes += http2.charged;
    partial.push_back(call.get());
    oldest = std::min(oldest, http2.id);
  }
  const uint64_t share = shared_->budget->limit() / kUploadShare;
  paced_ = false;
  for (GrpcCall* const call : partial) {
    const uint64_t others = call->http2_.id == oldest ? 0 : partial_bytes;
    if (complete_bytes + others <= share) {
      GiveWindow(call);
    } else {
      paced_ = true;
    }
  }
}

bool GrpcConnection::MayServe(GrpcCall* call, std::string* request) {
  const Hold hold(this);
  GrpcCall::Http2& http2 = call->http2_;
  if (http2.over) {
    if (http2.admitted) --serving_;
    LetGo(call);
    ReleaseWaiting();
    return false;
  }
  if (http2.admitted) return true;
  http2.held = true;
  if (waiting_.empty() && HasRoomForAnswer()) {
    ++serving_;
    return true;
  }
  waiting_.push_back({call->shared_from_this(), GrpcCall::Event::kMessage,
                      std::move(*request)});
  return false;
}

bool GrpcConnection::HasRoomForAnswer() const {
  const uint64_t max = shared_->max_unsent_bytes;
  if (unsent_ > max) return false;
  // Cancelled calls count too: they hold their request until they have a
  // response.
  if (serving_ >= shared_->options.max_concurrent_streams) return false;
  if (usual_answer_ == 0) return serving_ < kServedUnseen;
  return serving_ == 0 || unsent_ + (serving_ + 1) * usual_answer_ <= max;
}

void GrpcConnection::ReleaseWaiting() {
  while (!waiting_.empty() && HasRoomForAnswer()) {
    CallEvent event = std::move(waiting_.front());
    waiting_.pop_front();
    if (event.call->http2_.over) {
      LetGo(event.call.get());
      continue;
    }
    event.call->http2_.admitted = true;
    ++serving_;
    events_.push_back(std::move(event));
  }
}

void GrpcConnection::ReceivedEnd(int32_t stream) {
  GrpcCall* const call = Find(stream);
  if (call == nullptr) return;
  call->http2_.reads_done = true;
  if (call->http2_.refused) return;
  if (call->is_stream()) return Add(call, GrpcCall::Event::kReadsDone);
  if (call->http2_.untaken == 0) Refuse(call, Status(Code::kUnknown, "EOF"));
}

// With TLS, etcd has Go's HTTP server in front of gRPC, which does not limit
// pings. The only bound is then nghttp2's, on unacknowledged pings.
void GrpcConnection::ReceivedPing() {
  if (info_.tls && http_ != nullptr) return;
  if (!ping_guard_.Ping(now_, !calls_.empty())) return;
  SendAway("too_many_pings");
}

void GrpcConnection::SendAway(std::string_view why) {
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_),
                        NGHTTP2_ENHANCE_YOUR_CALM,
                        reinterpret_cast<const uint8_t*>(why.data()),
                        why.size());
  over_ = true;
}

void GrpcConnection::Sent(const nghttp2_frame* frame) {
  if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) {
    return;
  }
  ping_guard_.Sent();
  if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return;
  const int32_t stream = frame->hd.stream_id;
  if (nghttp2_session_get_stream_remote_close(session_, stream) != 0) return;
  // The response is complete: tell the client to stop sending.
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                            NGHTTP2_NO_ERROR);
}

void GrpcConnection::MarkOver(GrpcCall* call) {
  GrpcCall::Http2& http2 = call->http2_;
  http2.over = true;
  call->budget()->Cancel();
  if (CountsUnsent(call)) unsent_ -= http2.out.bytes();
  http2.out.Clear();
  // A cancelled call stays charged while its request is in memory, so a client
  // cannot gain budget by cancelling.
  if (!http2.held) Uncharge(call, http2.charged);
}

void GrpcConnection::LetGo(GrpcCall* call) {
  GrpcCall::Http2& http2 = call->http2_;
  http2.held = false;
  if (http2.over) Uncharge(call, http2.charged);
}

void GrpcConnection::Closed(int32_t stream) {
  GrpcCall* const call = Find(stream);
  if (call == nullptr) return;
  MarkOver(call);
  const size_t index = call->http2_.index;
  std::shared_ptr<GrpcCall> kept = std::move(calls_[index]);
  if (index + 1 < calls_.size()) {
    calls_[index] = std::move(calls_.back());
    calls_[index]->http2_.index = index;
  }
  calls_.pop_back();
  // Unary calls ignore kOver, so the poller need not wake for them.
  if (kept->is_stream()) {
    events_.push_back({std::move(kept), GrpcCall::Event::kOver});
  }
  if (paced_) PaceUploads();
  ReleaseWaiting();
}

bool GrpcConnection::Charge(GrpcCall* call, uint64_t bytes) {
  if (!account_->Take(bytes)) return false;
  call->http2_.charged += bytes;
  return true;
}

void GrpcConnection::Uncharge(GrpcCall* call, uint64_t bytes) {
  bytes = std::min(bytes, call->http2_.charged);
  call->http2_.charged -= bytes;
  if (bytes > 0) account_->Return(bytes);
}

void GrpcConnection::GiveWindow(GrpcCall* call) {
  nghttp2_session_consume_stream(session_, call->http2_.id,
                                 std::exchange(call->http2_.unconsumed, 0));
}

void GrpcConnection::Add(GrpcCall* call, GrpcCall::Event event,
                         std::string bytes) {
  events_.push_back({call->shared_from_this(), event, std::move(bytes)});
}

}  // namespace strata::rpc
