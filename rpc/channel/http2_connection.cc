#include "rpc/channel/http2_connection.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/format.h"
#include "base/host/allocation.h"
#include "base/host/fault_domain.h"
#include "rpc/channel/http2_stream.h"

namespace strata::client {
namespace {

// The flow-control windows of one stream and of the connection.
constexpr uint32_t kStreamWindowBytes = 1 << 20;
constexpr int32_t kConnectionWindowBytes = 16 << 20;
// The size of one write to the socket.
constexpr size_t kSendBytes = 64 << 10;
constexpr std::string_view kConnectionLost = "connection lost";

constexpr uint8_t kConstant =
    NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
constexpr uint8_t kConstantName = NGHTTP2_NV_FLAG_NO_COPY_NAME;

nghttp2_nv Line(std::string_view name, std::string_view value, uint8_t flags) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

// gRPC's TimeoutValue and TimeoutUnit: at most eight digits.
std::string TimeoutText(Duration timeout) {
  constexpr int64_t kMost = 99'999'999;
  const int64_t ms =
      std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
  if (ms % 1000 == 0 || ms > kMost) {
    return std::to_string(std::min(ms / 1000, kMost)) + "S";
  }
  return std::to_string(ms) + "m";
}

Http2Call* CallOf(nghttp2_session* session, int32_t stream) {
  return static_cast<Http2Call*>(
      nghttp2_session_get_stream_user_data(session, stream));
}

// Returns whether nghttp2 has given up the connection. For most protocol
// errors, such as an HTTP/1 response, nghttp2 returns no error. It ends the
// session, and then refuses each new request. REQUIRES: the member has sent no
// GOAWAY
bool HasEndedSession(nghttp2_session* session) {
  return nghttp2_session_check_request_allowed(session) == 0 &&
         nghttp2_session_get_next_stream_id(session) <= INT32_MAX;
}

StatusOr<std::string> AnswerOf(Http2Call* call) {
  if (!call->status().ok()) return call->status();
  if (call->messages().empty()) {
    return InternalError("the member's response has no message");
  }
  return std::move(call->messages().front());
}

}  // namespace

// nghttp2's callbacks.
struct Http2Connection::Callbacks {
  static Http2Connection* From(void* data) {
    return static_cast<Http2Connection*>(data);
  }
  static std::string_view Text(const uint8_t* bytes, size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
  }

  static int Header(nghttp2_session* session, const nghttp2_frame* frame,
                    const uint8_t* name, size_t name_size, const uint8_t* value,
                    size_t value_size, uint8_t, void*) {
    if (Http2Call* const call = CallOf(session, frame->hd.stream_id)) {
      call->Header(Text(name, name_size), Text(value, value_size));
    }
    return 0;
  }

  static int Data(nghttp2_session* session, uint8_t, int32_t stream,
                  const uint8_t* bytes, size_t size, void* data) {
    Http2Connection* const self = From(data);
    Http2Call* const call = CallOf(session, stream);
    nghttp2_session_consume_connection(session, size);
    if (call == nullptr) return 0;
    call->Data(Text(bytes, size));
    // Withhold the window while the reader has unread messages, but not
    // otherwise: a partial message must be able to complete.
    if (call->stream == nullptr || call->messages().empty()) {
      nghttp2_session_consume_stream(session, stream, size);
    } else {
      call->unconsumed += size;
    }
    if (call->stream != nullptr && !call->messages().empty() &&
        !std::exchange(call->heard, true)) {
      self->heard_.push_back(stream);
    }
    return 0;
  }

  static int Frame(nghttp2_session*, const nghttp2_frame* frame, void* data) {
    if (frame->hd.type == NGHTTP2_GOAWAY) From(data)->closing_ = true;
    return 0;
  }

  static int Sent(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    if (frame->hd.type != NGHTTP2_HEADERS) return 0;
    Http2Call* const call = CallOf(session, frame->hd.stream_id);
    if (call != nullptr) call->sent = true;
    return 0;
  }

  static int Close(nghttp2_session* session, int32_t stream,
                   uint32_t error_code, void* data) {
    Http2Connection* const self = From(data);
    const auto found = self->calls_.find(stream);
    if (found == self->calls_.end()) return 0;
    // nghttp2 also reports a request as refused if it cannot encode it. A retry
    // would fail in the same way, and without any I/O between the attempts.
    if (error_code == NGHTTP2_REFUSED_STREAM && !found->second->sent &&
        nghttp2_session_check_request_allowed(session) != 0) {
      found->second->Unsendable();
    } else {
      found->second->Closed(error_code);
    }
    self->ended_.push_back(std::move(found->second));
    self->calls_.erase(found);
    return 0;
  }

  static ssize_t Offer(nghttp2_session*, int32_t stream, uint8_t* into,
                       size_t size, uint32_t* flags, nghttp2_data_source*,
                       void* data) {
    Http2Connection* const self = From(data);
    const auto found = self->calls_.find(stream);
    if (found == self->calls_.end()) return NGHTTP2_ERR_DEFERRED;
    Http2Call* const call = found->second.get();
    const size_t taken = call->out.Take(reinterpret_cast<char*>(into), size);
    if (call->out.bytes() == 0 && call->out.ended()) {
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    } else if (taken == 0) {
      call->deferred = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    if (call->stream != nullptr && !std::exchange(call->heard, true)) {
      self->heard_.push_back(stream);  // may be writable again
    }
    return static_cast<ssize_t>(taken);
  }

  static nghttp2_session* NewSession(Http2Connection* connection);
};

nghttp2_session* Http2Connection::Callbacks::NewSession(
    Http2Connection* connection) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* option = nullptr;
  CheckAllocation(nghttp2_session_callbacks_new(&callbacks) == 0);
  CheckAllocation(nghttp2_option_new(&option) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Frame);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Sent);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Close);
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_session* session = nullptr;
  CheckAllocation(nghttp2_session_client_new2(&session, callbacks, connection,
                                              option) == 0);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  const std::array settings = {
      nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
      nghttp2_settings_entry{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                             kStreamWindowBytes}};
  CheckAllocation(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE,
                                          settings.data(),
                                          settings.size()) == 0);
  CheckAllocation(nghttp2_session_set_local_window_size(
                      session, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes) ==
                  0);
  return session;
}

Http2Connection::Http2Connection(rpc::IoThread* thread,
                                 const rpc::Endpoint& endpoint,
                                 rpc::TlsContext* tls,
                                 const Http2Options& options,
                                 ConnectionEvents events)
    : thread_(thread),
      endpoint_(endpoint),
      tls_(tls),
      options_(options),
      events_(std::move(events)),
      life_(thread, [this] { CheckLife(); }) {}

Http2Connection::~Http2Connection() {
  if (stream_ != nullptr) stream_->Close();
  nghttp2_session_del(session_);
}

void Http2Connection::Dial() {
  dialer_ = rpc::Dialer::Start(
      thread_, endpoint_, tls_, options_.dial,
      [this](StatusOr<std::unique_ptr<rpc::ByteStream>> stream) {
        Connected(std::move(stream));
      });
}

void Http2Connection::Connected(
    StatusOr<std::unique_ptr<rpc::ByteStream>> stream) {
  const auto self = shared_from_this();
  const auto dialer = std::move(dialer_);  // runs this
  if (!stream.ok()) return GoDown(stream.status());
  stream_ = std::move(stream).value();
  session_ = Callbacks::NewSession(this);
  Flush();
  if (stream_ == nullptr) return;
  stream_->AwaitRead([this] { Read(); });
  // The kernel also accepts connections for a process that hangs, and with TLS
  // 1.3 the server may still reject our certificate. So calls go to other
  // members until its first frame arrives.
  WatchLife();
}

void Http2Connection::GoUp() {
  if (const auto up = std::exchange(events_.up, nullptr)) up();
}

bool Http2Connection::Submit(const CallHeaders& head,
                             std::unique_ptr<Http2Call>* call) {
  if (session_ == nullptr) return false;
  lines_.clear();
  lines_.push_back(Line(":method", "POST", kConstant));
  lines_.push_back(
      Line(":scheme", endpoint_.tls ? "https" : "http", kConstant));
  lines_.push_back(Line(":path", head.method, kConstantName));
  lines_.push_back(Line(":authority", endpoint_.authority, kConstant));
  lines_.push_back(Line("te", "trailers", kConstant));
  lines_.push_back(Line("content-type", "application/grpc", kConstant));
  lines_.push_back(Line("user-agent", "strata/0.1", kConstant));
  std::string timeout;
  if (head.timeout > Duration::zero()) {
    timeout = TimeoutText(head.timeout);
    lines_.push_back(Line("grpc-timeout", timeout, kConstantName));
  }
  if (!head.token.empty()) {
    lines_.push_back(Line("token", head.token, kConstantName));
  }
  if (head.needs_leader) lines_.push_back(Line("hasleader", "true", kConstant));
  if (head.headers != nullptr) {
    for (const auto& [name, value] : *head.headers) {
      lines_.push_back(Line(name, value, NGHTTP2_NV_FLAG_NONE));
    }
  }
  const nghttp2_data_provider provider = {.source = {.ptr = nullptr},
                                          .read_callback = Callbacks::Offer};
  const int32_t id =
      nghttp2_submit_request(session_, /*pri_spec=*/nullptr, lines_.data(),
                             lines_.size(), &provider, call->get());
  if (id < 0) return false;  // the stream IDs are exhausted
  (*call)->id = id;
  if (calls_.empty()) last_heard_ = thread_->Now();
  calls_.emplace(id, std::move(*call));
  WatchLife();
  FlushSoon();
  return true;
}

void Http2Connection::Refuse(std::unique_ptr<Http2Call> call) {
  const Status why =
      UnavailableError("the connection accepts no more requests");
  GoDown(why);
  call->Broken(why);
  ended_.push_back(std::move(call));
  thread_->Post([self = shared_from_this()] { self->RunEvents(); });
}

Connection::CallId Http2Connection::Call(const CallHeaders& head,
                                         std::string_view request, Done done) {
  auto call = std::make_unique<Http2Call>(options_.max_message_bytes);
  call->out.PushBorrowed(request);
  call->out.End();
  call->done = std::move(done);
  const Http2Call* const begun = call.get();
  if (Submit(head, &call)) return static_cast<CallId>(begun->id);
  Refuse(std::move(call));
  return 0;
}

void Http2Connection::Cancel(CallId id) {
  const auto found = calls_.find(static_cast<int32_t>(id));
  if (found != calls_.end()) return Abandon(found->second.get());
  // The call may have ended, with its callback still pending.
  for (const auto* calls : {&ended_, &telling_}) {
    for (const std::unique_ptr<Http2Call>& call : *calls) {
      if (call != nullptr && static_cast<CallId>(call->id) == id) {
        call->done = nullptr;
      }
    }
  }
}

void Http2Connection::Abandon(Http2Call* call) {
  if (FaultDomain::CurrentIsBroken()) return;  // `call` may be destroyed
  // The borrowed request may be destroyed after this.
  call->out.Clear();
  call->done = nullptr;
  call->stream = nullptr;
  if (session_ == nullptr || !calls_.contains(call->id)) return;
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call->id,
                            NGHTTP2_CANCEL);
  FlushSoon();
}

std::unique_ptr<Stream> Http2Connection::Open(
    const CallHeaders& head, std::shared_ptr<StreamReader> reader) {
  auto call = std::make_unique<Http2Call>(options_.max_message_bytes);
  auto stream = std::make_unique<Http2Stream>(thread_, shared_from_this(),
                                              call.get(), std::move(reader));
  FaultDomain::Critical([&] {
    if (!Submit(head, &call)) Refuse(std::move(call));
  });
  return stream;
}

void Http2Connection::SendMore(Http2Call* call) {
  if (session_ == nullptr) return;
  if (std::exchange(call->deferred, false)) {
    nghttp2_session_resume_data(session_, call->id);
  }
  FlushSoon();
}

void Http2Connection::Took(Http2Call* call) {
  if (session_ == nullptr || !call->messages().empty()) return;
  const size_t bytes = std::exchange(call->unconsumed, 0);
  if (bytes == 0) return;
  nghttp2_session_consume_stream(session_, call->id, bytes);
  FlushSoon();
}

void Http2Connection::Read() {
  const auto self = shared_from_this();
  // Limit the reads per turn, for fairness to other connections.
  for (int i = 0; i < 16 && stream_ != nullptr; ++i) {
    char* const scratch = thread_->scratch();
    const auto got = stream_->Read(scratch, rpc::IoThread::kScratchBytes);
    if (got.outcome == rpc::ByteStream::Outcome::kWait) break;
    if (got.outcome != rpc::ByteStream::Outcome::kDone) {
      return Fail(stream_->failure().WithContext(kConnectionLost));
    }
    last_heard_ = thread_->Now();
    asked_ = false;
    if (!Take({scratch, got.bytes})) return;
    if (got.bytes < rpc::IoThread::kScratchBytes) break;
  }
  if (stream_ != nullptr) stream_->AwaitRead([this] { Read(); });
}

bool Http2Connection::Take(std::string_view bytes) {
  const ssize_t taken = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (taken < 0) {
    Fail(UnavailableError(Format("the member does not speak HTTP/2: {}",
                                 nghttp2_strerror(static_cast<int>(taken)))));
    return false;
  }
  if (closing_) {
    GoDown(UnavailableError("the member is closing the connection"));
  } else if (HasEndedSession(session_)) {
    Fail(UnavailableError(
        events_.up != nullptr
            ? "the server does not speak HTTP/2; is this a client port?"
            : "the member has violated the HTTP/2 protocol"));
    return false;
  }
  GoUp();
  RunEvents();
  return stream_ != nullptr;
}

void Http2Connection::RunEvents() {
  if (busy_) return;
  const auto self = shared_from_this();
  busy_ = true;
  std::vector<int32_t> heard;
  while (!heard_.empty() || !ended_.empty()) {
    heard.clear();
    heard.swap(heard_);
    for (const int32_t id : heard) {
      const auto found = calls_.find(id);
      if (found == calls_.end()) continue;
      found->second->heard = false;
      if (Http2Stream* const stream = found->second->stream) stream->Notify();
    }
    telling_.swap(ended_);
    for (std::unique_ptr<Http2Call>& call : telling_) EndCall(&call);
    telling_.clear();
  }
  busy_ = false;
  Flush();
}

void Http2Connection::EndCall(std::unique_ptr<Http2Call>* ended) {
  Http2Call* const call = ended->get();
  if (call->stream != nullptr) return call->stream->End(std::move(*ended));
  if (call->done == nullptr) return;
  const Done done = std::exchange(call->done, nullptr);
  done({.answer = AnswerOf(call),
        .answered = call->answered(),
        .unserved = call->unserved()});
}

void Http2Connection::FlushSoon() {
  if (busy_ || awaiting_write_ || std::exchange(flush_posted_, true)) return;
  thread_->Post([self = shared_from_this()] {
    self->flush_posted_ = false;
    self->Flush();
  });
}

void Http2Connection::Flush() {
  while (stream_ != nullptr && !awaiting_write_) {
    while (out_.size() < kSendBytes) {
      const uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      if (size <= 0) break;
      out_.append(reinterpret_cast<const char*>(bytes),
                  static_cast<size_t>(size));
    }
    if (out_.empty()) break;
    const auto sent = stream_->Write(out_);
    if (sent.outcome == rpc::ByteStream::Outcome::kWait) {
      awaiting_write_ = true;
      stream_->AwaitWrite([this] {
        awaiting_write_ = false;
        Flush();
      });
      break;
    }
    if (sent.outcome != rpc::ByteStream::Outcome::kDone) {
      return Fail(stream_->failure().WithContext(kConnectionLost));
    }
    out_.erase(0, sent.bytes);
  }
  // Notify streams that are writable again, and calls that could not start.
  if (!heard_.empty() || !ended_.empty()) RunEvents();
}

void Http2Connection::GoDown(const Status& why) {
  events_.up = nullptr;
  if (const auto down = std::exchange(events_.down, nullptr)) down(why);
}

void Http2Connection::Fail(const Status& why) {
  const auto self = shared_from_this();
  if (stream_ != nullptr) stream_->Close();
  stream_ = nullptr;
  life_.Clear();
  for (auto& [id, call] : calls_) {
    call->Broken(why);
    ended_.push_back(std::move(call));
  }
  calls_.clear();
  nghttp2_session_del(std::exchange(session_, nullptr));
  GoDown(why);
  RunEvents();
}

void Http2Connection::WatchLife() {
  if (std::exchange(watching_life_, true)) return;
  life_.Set(options_.keepalive_time);
}

void Http2Connection::CheckLife() {
  watching_life_ = false;
  if (events_.up != nullptr) {
    return Fail(UnavailableError("connected, but the server does not respond"));
  }
  // Servers treat pings without a call in progress as abuse.
  if (session_ == nullptr || calls_.empty()) return;
  if (asked_) {
    return Fail(UnavailableError("the member stopped responding"));
  }
  watching_life_ = true;
  const Duration silent = thread_->Now() - last_heard_;
  if (silent < options_.keepalive_time) {
    return life_.Set(options_.keepalive_time - silent);
  }
  asked_ = true;
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  FlushSoon();
  life_.Set(options_.keepalive_timeout);
}

}  // namespace strata::client
