#include "rpc/channel/http2_call.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/bytes.h"
#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"

namespace strata::client {
namespace {

// gRPC's mapping of the HTTP status of a non-gRPC response.
Code CodeOfHttp(int status) {
  switch (status) {
    case 400:
      return Code::kInternal;
    case 401:
      return Code::kUnauthenticated;
    case 403:
      return Code::kPermissionDenied;
    case 404:
      return Code::kUnimplemented;
    case 429:
    case 502:
    case 503:
    case 504:
      return Code::kUnavailable;
    default:
      return Code::kUnknown;
  }
}

}  // namespace

void Outgoing::Add(Message message) {
  const size_t size = message.body().size();
  for (size_t i = 1; i < message.head.size(); ++i) {
    message.head[i] = static_cast<char>(size >> (8 * (4 - i)));
  }
  bytes_ += message.head.size() + size;
  if (next_ == messages_.size()) {
    messages_.clear();
    next_ = 0;
  }
  messages_.push_back(std::move(message));
}

void Outgoing::PushBorrowed(std::string_view message) {
  Add({.borrowed = message});
}

void Outgoing::Push(std::string message) { Add({.own = std::move(message)}); }

void Outgoing::Clear() {
  messages_.clear();
  next_ = offset_ = bytes_ = 0;
}

size_t Outgoing::Take(char* into, size_t size) {
  size_t taken = 0;
  const auto copy = [&](std::string_view from) {
    const size_t count = std::min(size - taken, from.size());
    from.copy(into + taken, count);
    taken += count;
    offset_ += count;
  };
  while (taken < size && next_ < messages_.size()) {
    Message& message = messages_[next_];
    const std::string_view head(message.head.data(), message.head.size());
    if (offset_ < head.size()) copy(head.substr(offset_));
    if (offset_ >= head.size()) {
      copy(message.body().substr(offset_ - head.size()));
    }
    if (offset_ < head.size() + message.body().size()) break;
    std::string().swap(message.own);  // an assignment would keep its memory
    offset_ = 0;
    ++next_;
  }
  bytes_ -= taken;
  return taken;
}

void Http2Call::Header(std::string_view name, std::string_view value) {
  if (name == ":status") {
    http_status_ = ParseInteger<int>(value).value_or(-1);
  } else if (name == "content-type") {
    is_grpc_ = value.starts_with("application/grpc");
  } else if (name == "grpc-status") {
    grpc_status_ = ParseInteger<int>(value).value_or(-1);
  } else if (name == "grpc-message") {
    grpc_message_ = PercentDecoded(value);
  }
}

void Http2Call::Data(std::string_view bytes) {
  // Ignore a non-gRPC body, such as a proxy's error page.
  if (!is_grpc_ || !wrong_.ok()) return;
  wrong_ = reader_.Add(bytes, &complete_);
  for (std::string& message : complete_) {
    messages_.push_back(std::move(message));
  }
  complete_.clear();
}

Status Http2Call::StatusOfHttp() const {
  return Status(CodeOfHttp(http_status_),
                Format("expected a gRPC response, got HTTP status {}; is this "
                       "a client port?",
                       http_status_));
}

void Http2Call::Closed(uint32_t error_code) {
  answered_ = grpc_status_ >= 0;
  if (!wrong_.ok()) {
    const bool too_large = wrong_.code() == Code::kResourceExhausted;
    status_ = too_large ? wrong_.WithReason(Reason::kResponseTooLarge) : wrong_;
  } else if (answered_) {
    if (grpc_status_ > 0) {
      status_ =
          ReceivedError(grpc_status_ <= static_cast<int>(Code::kUnauthenticated)
                            ? static_cast<Code>(grpc_status_)
                            : Code::kUnknown,
                        std::move(grpc_message_));
    }
  } else if (error_code == NGHTTP2_REFUSED_STREAM) {
    unserved_ = true;
    status_ = UnavailableError("the member accepts no more requests");
  } else if (http_status_ > 0 && (http_status_ != 200 || !is_grpc_)) {
    status_ = StatusOfHttp();
  } else {
    status_ = UnavailableError(Format("the member reset the stream: {}",
                                      nghttp2_http2_strerror(error_code)));
  }
}

void Http2Call::Unsendable() {
  status_ = InvalidArgumentError(
      "the request's headers are too large to be sent; check the token");
}

void Http2Call::Broken(const Status& why) {
  status_ = why;
  unserved_ = !sent;
}

}  // namespace strata::client
