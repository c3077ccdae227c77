#include "rpc/channel/stream_opener.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "rpc/channel/refusals.h"

namespace strata::client {
namespace {

constexpr Duration kReopenPauseMin = std::chrono::milliseconds(25);
constexpr Duration kReopenPauseMax = std::chrono::milliseconds(250);
// Consecutive new tokens that may be refused before the error is reported.
constexpr int kTokenRefusalsMax = 20;

struct CallbackReader : StreamReader {
  bool OnMessage(std::string_view bytes) override { return on_message(bytes); }
  void OnEnd(const Status& status) override { on_end(status); }

  std::function<bool(std::string_view)> on_message;
  std::function<void(const Status&)> on_end;
};

}  // namespace

StreamOpener::StreamOpener(Channel* channel, std::function<void()> reopen)
    : channel_(channel), reopen_(std::move(reopen)) {}

StreamOpener::~StreamOpener() { channel_->loop()->Cancel(timer_); }

void StreamOpener::SetToken(std::string token) {
  settings_.as =
      token.empty() ? CallSettings::As::kNobody : CallSettings::As::kToken;
  settings_.token = std::move(token);
}

std::unique_ptr<Stream> StreamOpener::Open(
    std::string_view method, Duration wait,
    std::function<bool(std::string_view)> on_message,
    std::function<void(const Status&)> on_end) {
  auto reader = std::make_shared<CallbackReader>();
  reader->on_message = std::move(on_message);
  reader->on_end = std::move(on_end);
  settings_.timeout = wait;
  sent_token_ = settings_.token;
  return channel_->Open(method, settings_, std::move(reader));
}

void StreamOpener::Succeeded() {
  token_refusals_ = 0;
  backoff_ = Duration::zero();
}

bool StreamOpener::IsRetryable(const Status& error) {
  if (IsTokenRefusal(error)) {
    if (settings_.as != CallSettings::As::kUser)
      return settings_.token != sent_token_;
    return channel_->DropToken() && ++token_refusals_ % kTokenRefusalsMax != 0;
  }
  switch (error.code()) {
    case Code::kInvalidArgument:
    case Code::kNotFound:
    case Code::kPermissionDenied:
    case Code::kUnimplemented:
      return false;
    case Code::kResourceExhausted:  // otherwise a message is too large
      return error.reason() == Reason::kTooManyRequests;
    case Code::kFailedPrecondition:
      return !IsLearnerRefusal(error) || channel_->endpoints().size() > 1;
    default:
      return true;
  }
}

bool StreamOpener::Retry(const Status& error) {
  if (!IsRetryable(error)) return false;
  if (backing_off()) return true;
  backoff_ = std::clamp(2 * backoff_, kReopenPauseMin, kReopenPauseMax);
  timer_ = channel_->loop()->After(backoff_, [this] {
    timer_ = 0;
    reopen_();
  });
  return true;
}

}  // namespace strata::client
