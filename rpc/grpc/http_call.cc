#include "rpc/grpc/http_call.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "rpc/grpc/connection.h"
#include "rpc/grpc/worker.h"
#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

// A handler is assumed to keep the body if its route's limit is at most this.
// Streaming routes, which keep nothing, have higher limits.
constexpr uint64_t kMaxKeptBodyBytes = 1 << 30;

// curl misses a response that arrives before it has finished sending, so up to
// this many excess bytes of an oversized body are read and dropped.
constexpr uint64_t kDroppedBytes = 16 << 20;

bool IsOfConnection(std::string_view name) {
  return name == "connection" || name == "keep-alive" ||
         name == "transfer-encoding" || name == "upgrade";
}

}  // namespace

HttpCall::HttpCall(GrpcWorker* worker,
                   std::shared_ptr<GrpcConnection> connection, int32_t stream,
                   const HttpSite* site, HttpRequest request, bool truncated)
    : GrpcCall(std::move(connection), stream),
      worker_(worker),
      site_(site),
      head_only_(request.method == "HEAD"),
      truncated_(truncated),
      request_(std::move(request)) {}

std::shared_ptr<HttpCall> HttpCall::Self() {
  return std::static_pointer_cast<HttpCall>(shared_from_this());
}

void HttpCall::Happened(Event event, std::string bytes) {
  // End() posts kAnswered when the handler is done.
  if (event == Event::kAnswered) return worker_->Closed(this);
  if (event == Event::kOpened) worker_->Opened(shared_from_this());
  site_->thread->Post(
      [self = Self(), event, bytes = std::move(bytes)]() mutable {
        self->Handle(event, std::move(bytes));
      });
}

void HttpCall::Handle(Event event, std::string bytes) {
  switch (event) {
    case Event::kOpened:
      return Open();
    case Event::kMessage:
      pieces_.push_back(std::move(bytes));
      return Deliver();
    case Event::kReadsDone:
      reads_done_ = true;
      return Deliver();
    case Event::kReadMore:
      if (!paused_ || !more_) return;
      paused_ = false;
      connection()->TookMessage(this, let_go_bytes_);
      return Deliver();
    case Event::kWritable:
      if (handler_ != nullptr) handler_->OnWritable();
      return;
    case Event::kOver:
      return End();
    case Event::kAnswered:
    case Event::kExpired:
    case Event::kTooLarge:
      return;
  }
}

void HttpCall::Open() {
  // Skip a request that the client has already cancelled.
  if (connection()->IsOver(this)) return;
  if (truncated_) return Refuse(431, "request header fields too large");
  const std::string target = std::exchange(request_.path, {});
  if (!SplitTarget(target, &request_)) return Refuse(400, "bad request");
  route_ = FindRoute(*site_->routes, request_.path);
  if (route_ == nullptr) return Refuse(404, "404 page not found");
  const std::shared_ptr<HttpCall> self = Self();
  handler_ = route_->open(
      std::move(request_),
      std::shared_ptr<HttpSink>(self, static_cast<HttpSink*>(this)));
}

void HttpCall::Deliver() {
  while (!paused_ && !pieces_.empty()) {
    const std::string piece = std::move(pieces_.front());
    pieces_.pop_front();
    body_bytes_ += piece.size();
    if (handler_ != nullptr && body_bytes_ > route_->max_body_bytes) {
      handler_->OnTooLarge();
      DropHandler();
      too_long_ = true;
    }
    more_ = false;
    const bool keeps =
        handler_ != nullptr && route_->max_body_bytes <= kMaxKeptBodyBytes;
    const bool go_on = handler_ == nullptr || handler_->OnBody(piece);
    let_go_bytes_ = keeps ? 0 : piece.size();
    paused_ = !go_on && !more_;
    if (!paused_) connection()->TookMessage(this, let_go_bytes_);
  }
  if (too_long_ &&
      (reads_done_ || body_bytes_ > route_->max_body_bytes + kDroppedBytes)) {
    too_long_ = false;
    return Refuse(413, "request body too large");
  }
  if (paused_ || !std::exchange(reads_done_, false)) return;
  if (handler_ != nullptr) handler_->OnBodyEnd();
}

void HttpCall::Refuse(int status, std::string_view text) {
  DropHandler();
  Reply(TextError(status, text));
}

void HttpCall::DropHandler() {
  if (const auto handler = std::exchange(handler_, nullptr)) handler->OnDone();
}

void HttpCall::End() {
  pieces_.clear();
  DropHandler();
  connection()->Forget(this);
  worker_->Post({{shared_from_this(), Event::kAnswered}});
}

std::vector<HttpRequest::Header> HttpCall::Lines(
    const std::vector<HttpRequest::Header>& headers) const {
  std::vector<HttpRequest::Header> lines;
  for (const auto& [name, value] : headers) {
    std::string lower = Lower(name);
    if (!IsOfConnection(lower)) lines.emplace_back(std::move(lower), value);
  }
  lines.emplace_back("date", HttpDate(site_->thread->WallNow()));
  return lines;
}

void HttpCall::Reply(HttpResponse response) {
  std::vector<HttpRequest::Header> lines = Lines(response.headers);
  const bool no_body = HasNoBody(response.status);
  const bool has_length = std::ranges::any_of(
      lines, [](const auto& line) { return line.first == "content-length"; });
  if (!no_body && !has_length) {
    lines.emplace_back("content-length", std::to_string(response.body.size()));
  }
  if (no_body || head_only_) response.body.clear();
  connection()->Respond(this, response.status, lines, std::move(response.body),
                        response.prepaid);
}

void HttpCall::Begin(int status, std::vector<HttpRequest::Header> headers) {
  std::optional<std::string> body;
  if (head_only_ || HasNoBody(status)) body.emplace();
  connection()->Respond(this, status, Lines(headers), std::move(body));
}

bool HttpCall::Writable() const { return connection()->HasRoom(this); }

void HttpCall::Write(std::string bytes) {
  if (bytes.empty()) return;
  connection()->Send(this, StreamMessage(std::move(bytes)));
}

void HttpCall::Finish() { connection()->End(this, Status::Ok()); }

void HttpCall::Abort() { connection()->Reset(this); }

void HttpCall::ReadMore() {
  more_ = true;
  site_->thread->Post([self = Self()] { self->Handle(Event::kReadMore, {}); });
}

}  // namespace strata::rpc
