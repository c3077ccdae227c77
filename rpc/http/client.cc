#include "rpc/http/client.h"

#include <array>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/http.hpp>
#include <charconv>
#include <future>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "rpc/http/connection_pool.h"
#include "rpc/net/dialer.h"

namespace strata::rpc {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

// The limit on unsent bytes of a streamed body.
constexpr size_t kMaxUnsentBytes = 1 << 20;
// A longer body is sent from the request, without a copy.
constexpr size_t kMaxCopiedBodyBytes = 64 << 10;

class Exchange;

// The state that the requests of one client share. Bound to the thread.
struct ClientState {
  IoThread* const thread;
  TlsContext* const tls;
  std::map<std::string, ConnectionPool> pools = {};  // by URL
  std::set<std::shared_ptr<Exchange>> in_flight = {};
};

// Bound to the IoThread, except for the fields that the writer of a streamed
// body uses.
class Exchange : public Fetch, public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(ClientState* client, FetchRequest request,
           std::shared_ptr<FetchHandler> handler)
      : client_(client),
        thread_(client->thread),
        request_(std::move(request)),
        handler_(std::move(handler)) {
    // Streams have no end. ("None" refuses a Content-Length in Boost 1.74.)
    parser_.body_limit(std::numeric_limits<uint64_t>::max());
  }

  void Begin();
  // Closes the connection and drops the handler without calling it.
  void Abandon();

  void Cancel() override;
  Status Write(std::string_view bytes) override;
  void EndBody() override;

 private:
  void Connect();
  void Dial();
  void Talk();
  void QueueHead();
  void Flush();
  // Moves more of the body to out_. Returns false if there is none.
  bool TakeUnsent();
  void Read();
  // Returns false if the exchange has ended.
  bool Parse(std::string_view bytes);
  void Broken(const Status& status);
  void Finish(const Status& status);
  void WakeWriter();
  // Runs `step` on the thread, unless the request has ended by then.
  void Post(void (Exchange::*step)());

  ClientState* const client_;
  IoThread* const thread_;
  const FetchRequest request_;
  Endpoint endpoint_;
  std::shared_ptr<FetchHandler> handler_;  // null: done
  std::optional<Deadline> deadline_;
  ConnectionPool* pool_ = nullptr;  // set while it holds a permit
  std::unique_ptr<Dialer> dialer_;
  std::unique_ptr<ClientConnection> connection_;  // null until TLS is complete
  bool reused_ = false;    // connection_ is from the pool, and has been silent
  std::string buffer_;     // the headers, or a chunk of a streamed body
  std::string_view out_;   // the unwritten part of buffer_ or the body
  std::string_view next_;  // a long body, sent after the headers
  bool awaiting_write_ = false;
  std::string in_;  // input that the parser has not consumed
  http::response_parser<http::string_body> parser_;
  bool head_given_ = false;

  Mutex mutex_;
  CondVar room_;
  std::string unsent_ GUARDED_BY(mutex_);
  bool body_ended_ GUARDED_BY(mutex_) = false;
  bool end_sent_ GUARDED_BY(mutex_) = false;
  bool broken_ GUARDED_BY(mutex_) = false;
};

void Exchange::Begin() {
  if (handler_ == nullptr) return;
  client_->in_flight.insert(shared_from_this());
  const auto endpoint = ParseEndpoint(request_.url, /*tls=*/false);
  if (!endpoint.ok()) return Finish(endpoint.status());
  endpoint_ = *endpoint;
  deadline_.emplace(thread_, [this] {
    // If the server has vanished, its other connections are dead too.
    if (pool_ != nullptr) pool_->CloseIdle();
    Finish(Status(Code::kDeadlineExceeded, "timed out"));
  });
  if (request_.own_connection || request_.streams_body) return Dial();
  deadline_->Set(request_.idle_timeout);
  ConnectionPool* const pool =
      &client_->pools.try_emplace(request_.url, thread_).first->second;
  pool->Enter([self = shared_from_this(), pool] {
    if (self->handler_ == nullptr) return false;
    self->pool_ = pool;
    self->Post(&Exchange::Connect);
    return true;
  });
}

void Exchange::Connect() {
  connection_ = pool_->Take();
  reused_ = connection_ != nullptr;
  reused_ ? Talk() : Dial();
}

void Exchange::Dial() {
  deadline_->Clear();
  // A busy member accepts immediately but is slow to complete the handshake.
  // Giving up early would only add more handshakes, none of which would finish
  // in time.
  const DialOptions options = {.timeout = request_.connect_timeout,
                               .handshake_timeout = request_.idle_timeout,
                               .protocols = {.http_1_1 = false, .h2 = false}};
  dialer_ = Dialer::Start(
      thread_, endpoint_, client_->tls, options, [this](auto stream) {
        if (dialer_->refused()) {
          return Finish(NotFoundError(stream.status().message()));
        }
        if (!stream.ok()) return Finish(stream.status());
        connection_ = std::make_unique<ClientConnection>(std::move(*stream));
        Talk();
      });
}

void Exchange::Talk() {
  deadline_->Set(request_.idle_timeout);
  QueueHead();
  connection_->AwaitRead([this] { Read(); });
  Flush();
}

void Exchange::QueueHead() {
  const std::string& body = request_.body;
  buffer_ =
      Format("{} {} HTTP/1.1\r\nHost: {}\r\n", request_.method, request_.path,
             request_.host.empty() ? endpoint_.authority : request_.host);
  for (const auto& [name, value] : request_.headers) {
    buffer_ += Format("{}: {}\r\n", name, value);
  }
  if (request_.streams_body) {
    buffer_ += "Transfer-Encoding: chunked\r\n";
  } else if (request_.method == "POST" || request_.method == "PUT" ||
             !body.empty()) {
    buffer_ += Format("Content-Length: {}\r\n", body.size());
  }
  buffer_ += "\r\n";
  if (body.size() > kMaxCopiedBodyBytes) {
    next_ = body;
  } else {
    buffer_ += body;
  }
  out_ = buffer_;
}

bool Exchange::TakeUnsent() {
  out_ = std::exchange(next_, {});
  if (!out_.empty() || !request_.streams_body) return !out_.empty();
  const MutexLock lock(&mutex_);
  buffer_.clear();
  if (!unsent_.empty()) {
    std::array<char, 16> length;
    const auto digits = std::to_chars(
        length.data(), length.data() + length.size(), unsent_.size(), 16);
    buffer_.assign(length.data(), digits.ptr);
    buffer_ += "\r\n" + unsent_ + "\r\n";
    unsent_.clear();
    room_.NotifyAll();
  }
  if (body_ended_ && !std::exchange(end_sent_, true)) buffer_ += "0\r\n\r\n";
  out_ = buffer_;
  return !out_.empty();
}

void Exchange::Flush() {
  if (connection_ == nullptr || awaiting_write_) return;
  ByteStream* const stream = connection_->stream();
  while (!out_.empty() || TakeUnsent()) {
    const auto sent = stream->Write(out_);
    if (sent.outcome == ByteStream::Outcome::kWait) {
      awaiting_write_ = true;
      return stream->AwaitWrite([this] {
        awaiting_write_ = false;
        Flush();
      });
    }
    if (sent.outcome != ByteStream::Outcome::kDone) {
      return Broken(stream->failure());
    }
    deadline_->Set(request_.idle_timeout);
    out_.remove_prefix(sent.bytes);
  }
}

// Reads once and then yields: a stream of appends must not starve the one with
// heartbeats.
void Exchange::Read() {
  const auto self = shared_from_this();
  char* const scratch = thread_->scratch();
  const auto got =
      connection_->stream()->Read(scratch, IoThread::kScratchBytes);
  switch (got.outcome) {
    case ByteStream::Outcome::kWait:
      break;
    case ByteStream::Outcome::kEnd: {
      error_code error;
      if (head_given_) parser_.put_eof(error);
      if (head_given_ && !error) return Finish(Status::Ok());
      return Broken(connection_->stream()->failure());
    }
    case ByteStream::Outcome::kFailed:
      return Broken(connection_->stream()->failure());
    case ByteStream::Outcome::kDone:
      reused_ = false;  // the server has seen the request
      deadline_->Set(request_.idle_timeout);
      if (!Parse({scratch, got.bytes})) return;
      if (got.bytes == IoThread::kScratchBytes) return Post(&Exchange::Read);
  }
  connection_->AwaitRead([this] { Read(); });
}

// A server may close an idle connection just as it is reused.
void Exchange::Broken(const Status& status) {
  const bool repeatable = request_.idempotent || request_.method == "GET";
  if (!std::exchange(reused_, false) || !repeatable) return Finish(status);
  connection_ = nullptr;
  awaiting_write_ = false;
  Dial();
}

bool Exchange::Parse(std::string_view bytes) {
  const auto canceled = [this] {
    Finish(Status(Code::kCanceled, "canceled"));
    return false;
  };
  if (!in_.empty()) bytes = in_.append(bytes);
  while (!bytes.empty() && !parser_.is_done()) {
    error_code error;
    const size_t used =
        parser_.put(asio::buffer(bytes.data(), bytes.size()), error);
    bytes.remove_prefix(used);
    if (error && error != http::error::need_more) {
      Finish(UnavailableError(
          Format("malformed HTTP response: {}", error.message())));
      return false;
    }
    if (parser_.is_header_done() && !head_given_) {
      head_given_ = true;
      HttpResponse head;
      head.status = static_cast<int>(parser_.get().result_int());
      for (const auto& field : parser_.get()) {
        head.headers.emplace_back(std::string(field.name_string()),
                                  std::string(field.value()));
      }
      if (!handler_->OnHead(head)) return canceled();
    }
    std::string& body = parser_.get().body();
    if (!body.empty() && !handler_->OnBody(body)) return canceled();
    body.clear();
    if (error == http::error::need_more) break;
  }
  in_ = std::string(bytes);
  if (!parser_.is_done()) return true;
  if (pool_ != nullptr && parser_.keep_alive() && in_.empty() && out_.empty() &&
      next_.empty()) {
    pool_->Put(std::move(connection_));
  }
  Finish(Status::Ok());
  return false;
}

void Exchange::Finish(const Status& status) {
  const auto self = shared_from_this();
  const auto handler = handler_;
  if (handler == nullptr) return;
  Abandon();
  client_->in_flight.erase(self);
  if (pool_ != nullptr) pool_->Leave();
  handler->OnDone(status);
}

void Exchange::Abandon() {
  WakeWriter();
  handler_ = nullptr;
  deadline_.reset();
  dialer_ = nullptr;
  connection_ = nullptr;
}

void Exchange::WakeWriter() {
  const MutexLock lock(&mutex_);
  broken_ = true;
  room_.NotifyAll();
}

void Exchange::Cancel() {
  WakeWriter();
  thread_->Post([self = shared_from_this()] {
    self->Finish(Status(Code::kCanceled, "canceled"));
  });
}

void Exchange::Post(void (Exchange::*step)()) {
  thread_->Post([self = shared_from_this(), step] {
    if (self->handler_ != nullptr) (*self.*step)();
  });
}

Status Exchange::Write(std::string_view bytes) {
  const MutexLock lock(&mutex_);
  while (!broken_ && unsent_.size() >= kMaxUnsentBytes) room_.Wait(&mutex_);
  if (broken_) return UnavailableError("the connection was closed");
  const bool waits = !unsent_.empty();
  unsent_.append(bytes);
  if (!waits) Post(&Exchange::Flush);
  return Status::Ok();
}

void Exchange::EndBody() {
  {
    const MutexLock lock(&mutex_);
    body_ended_ = true;
  }
  Post(&Exchange::Flush);
}

class Client : public HttpClient {
 public:
  Client(const std::string& name, TlsContext* tls, ThreadPriority priority)
      : thread_(name, priority), state_{.thread = &thread_, .tls = tls} {}
  ~Client() override { Stop(); }

  std::shared_ptr<Fetch> Start(FetchRequest request,
                               std::shared_ptr<FetchHandler> handler) override {
    auto exchange = std::make_shared<Exchange>(&state_, std::move(request),
                                               std::move(handler));
    thread_.Post([exchange] { exchange->Begin(); });
    return exchange;
  }
  void Post(std::function<void()> function) override {
    thread_.Post(std::move(function));
  }
  void After(Duration delay, std::function<void()> function) override {
    auto timer =
        std::make_shared<asio::steady_timer>(*thread_.context(), delay);
    timer->async_wait(
        [timer, function = std::move(function)](const error_code& error) {
          if (!error) function();
        });
  }
  Time Now() const override { return thread_.Now(); }
  void Stop() override {
    if (stopped_.exchange(true)) return;
    // Nothing runs on the thread after this function.
    thread_.Run([this] {
      for (const auto& each : std::exchange(state_.in_flight, {})) {
        each->Abandon();
      }
      state_.pools.clear();
      thread_.context()->stop();
    });
  }

 private:
  std::atomic<bool> stopped_ = false;
  IoThread thread_;
  ClientState state_;
};

class WholeResponse : public FetchHandler {
 public:
  WholeResponse(size_t max_bytes,
                std::function<void(StatusOr<HttpResponse>)> done)
      : max_bytes_(max_bytes), done_(std::move(done)) {}

  bool OnHead(const HttpResponse& head) override {
    response_ = head;
    return true;
  }
  bool OnBody(std::string_view bytes) override {
    response_.body.append(bytes);
    return response_.body.size() <= max_bytes_;
  }
  void OnDone(const Status& status) override {
    if (!status.ok()) return done_(status);
    done_(std::move(response_));
  }

 private:
  const size_t max_bytes_;
  const std::function<void(StatusOr<HttpResponse>)> done_;
  HttpResponse response_;
};

}  // namespace

std::unique_ptr<HttpClient> HttpClient::New(const std::string& name,
                                            TlsContext* tls,
                                            ThreadPriority priority) {
  return std::make_unique<Client>(name, tls, priority);
}

std::shared_ptr<Fetch> FetchWhole(
    HttpClient* client, FetchRequest request,
    std::function<void(StatusOr<HttpResponse>)> done) {
  auto handler = std::make_shared<WholeResponse>(request.max_response_bytes,
                                                 std::move(done));
  return client->Start(std::move(request), std::move(handler));
}

void FetchFromAny(HttpClient* client, std::vector<std::string> urls,
                  FetchRequest request,
                  const std::function<void(StatusOr<HttpResponse>)>& done) {
  if (urls.empty()) return done(UnavailableError("no URL"));
  request.url = urls.front();
  urls.erase(urls.begin());
  FetchWhole(client, request, [=](StatusOr<HttpResponse> response) {
    if (response.ok() || urls.empty()) return done(std::move(response));
    FetchFromAny(client, urls, request, done);
  });
}

StatusOr<HttpResponse> FetchAndWait(HttpClient* client, FetchRequest request) {
  auto answer = std::make_shared<std::promise<StatusOr<HttpResponse>>>();
  FetchWhole(client, std::move(request), [answer](auto response) {
    answer->set_value(std::move(response));
  });
  return answer->get_future().get();
}

}  // namespace strata::rpc
