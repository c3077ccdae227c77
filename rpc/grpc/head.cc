#include "rpc/grpc/head.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "base/format.h"
#include "base/numbers.h"
#include "base/text.h"
#include "rpc/api/unary.h"
#include "rpc/grpc/shared.h"
#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

constexpr std::string_view kContentType = "application/grpc";
constexpr size_t kMaxTokenBytes = 8 << 10;
// More than a hundred years; longer timeouts are clamped to this.
constexpr int64_t kMaxSeconds = 4'000'000'000;

enum Pseudo : uint32_t { kMethod = 1, kScheme = 2, kPath = 4, kAuthority = 8 };

// Rejects uppercase letters in the name, and control characters.
bool IsAllowed(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<const uint8_t*>(text.data());
  };
  return nghttp2_check_header_name(bytes(name), name.size()) != 0 &&
         nghttp2_check_header_value(bytes(value), value.size()) != 0;
}

std::optional<Duration> UnitOf(char letter) {
  switch (letter) {
    case 'H':
      return std::chrono::hours(1);
    case 'M':
      return std::chrono::minutes(1);
    case 'S':
      return std::chrono::seconds(1);
    case 'm':
      return std::chrono::milliseconds(1);
    case 'u':
      return std::chrono::microseconds(1);
    case 'n':
      return std::chrono::nanoseconds(1);
    default:
      return std::nullopt;
  }
}

}  // namespace

bool IsGrpcType(std::string_view type) {
  return type.starts_with(kContentType) &&
         (type.size() == kContentType.size() ||
          type[kContentType.size()] == '+' || type[kContentType.size()] == ';');
}

void HeadReader::Begin() {
  method_.clear();
  path_.clear();
  authority_.clear();
  call_ = {};
  if (request_bytes_ > 0) request_ = {};
  request_bytes_ = 0;
  refusal_.reset();
  pseudos_ = 0;
  hosts_ = 0;
  malformed_ = regular_ = is_grpc_ = false;
}

void HeadReader::Add(std::string_view name, std::string_view value) {
  if (!IsAllowed(name, value)) {
    malformed_ = true;
    return;
  }
  if (name.front() == ':') return AddPseudo(name, value);
  if (!regular_) EndPseudos();
  if (name == "host") ++hosts_;
  AddGrpc(name, value);
  if (call_.method != nullptr) return;
  // Each header has a fixed overhead besides its bytes.
  request_bytes_ += name.size() + value.size() + sizeof(HttpRequest::Header);
  if (truncated()) return;
  request_.headers.emplace_back(std::string(name), std::string(value));
}

void HeadReader::AddPseudo(std::string_view name, std::string_view value) {
  uint32_t which = 0;
  if (name == ":path") {
    which = kPath;
    path_ = value;
  } else if (name == ":method") {
    which = kMethod;
    method_ = value;
  } else if (name == ":authority") {
    which = kAuthority;
    authority_ = value;
  } else if (name == ":scheme") {
    which = kScheme;
  }
  malformed_ |= which == 0 || (pseudos_ & which) != 0 || regular_;
  pseudos_ |= which;
}

void HeadReader::AddGrpc(std::string_view name, std::string_view value) {
  if (name == "content-type") {
    is_grpc_ |= IsGrpcType(value);
  } else if (name == "grpc-timeout") {
    call_.timeout = ParseTimeout(value);
    if (!call_.timeout.has_value()) {
      Refuse(400, InternalError(
                      Format("malformed grpc-timeout: {}", Quoted(value))));
    }
  } else if (name == "grpc-encoding") {
    call_.gzip = value == "gzip";
    if (!call_.gzip && !value.empty() && value != "identity" &&
        !refusal_.has_value()) {
      Refuse(200,
             UnimplementedError(Format(
                 "grpc: Decompressor is not installed for grpc-encoding {}",
                 Quoted(value))));
    }
  } else if (name == "hasleader") {
    call_.asks_for_leader = value == "true";
  } else if (name == "client-api-version") {
    call_.client_version = value;
  } else if (name == "token" ||
             (name == "authorization" && call_.token.empty())) {
    // No valid token is longer than this.
    call_.token = WithoutBearer(value).substr(0, kMaxTokenBytes);
  }
}

void HeadReader::EndPseudos() {
  regular_ = true;
  call_.method = shared_->Find(path_);
  // A Go server does not require the leading slash.
  if (call_.method == nullptr && !path_.starts_with('/')) {
    call_.method = shared_->Find("/" + path_);
  }
}

void HeadReader::Refuse(int http_status, Status status) {
  refusal_ = {.http_status = http_status, .status = std::move(status)};
}

HeadReader::Kind HeadReader::End() {
  if (!regular_) EndPseudos();
  if (malformed_) return Kind::kMalformed;
  if (!is_grpc_ && call_.method == nullptr) return Kind::kHttp;
  if (hosts_ > 1) {
    Refuse(400, InternalError(Format("num values of host: {}, it must only "
                                     "have 1 value as per HTTP/2 spec",
                                     hosts_)));
  } else if (!is_grpc_) {
    Refuse(415, InvalidArgumentError("invalid gRPC request content-type"));
  } else if (refusal_.has_value() && refusal_->http_status != 200) {
    return Kind::kRefused;
  } else if (method_ != "POST") {
    Refuse(405,
           InternalError(Format(
               "Received a HEADERS frame with :method {} which should be POST",
               Quoted(method_))));
  } else if (call_.method == nullptr) {
    Refuse(200, UnknownMethodError(path_));
  }
  return refusal_.has_value() ? Kind::kRefused : Kind::kCall;
}

HttpRequest HeadReader::TakeRequest() {
  request_.method = method_;
  request_.path = path_;
  if (!authority_.empty()) {
    std::erase_if(request_.headers, [](const HttpRequest::Header& header) {
      return header.first == "host";
    });
    request_.headers.emplace_back("host", authority_);
  }
  return std::exchange(request_, {});
}

std::optional<Duration> ParseAnyTimeout(std::string_view text) {
  const auto unit = text.empty() ? std::nullopt : UnitOf(text.back());
  if (!unit) return std::nullopt;
  const auto value = ParseInteger<int64_t>(text.substr(0, text.size() - 1));
  if (!value) return std::nullopt;
  const int64_t limit = Duration::max() / *unit;
  return *unit * std::clamp(*value, -limit, limit);
}

std::optional<Duration> ParseTimeout(std::string_view text) {
  const std::optional<Duration> timeout = ParseAnyTimeout(text);
  // At most eight digits.
  if (!timeout || *timeout < Duration::zero() || text.size() > 9)
    return std::nullopt;
  return std::min<Duration>(*timeout, std::chrono::seconds(kMaxSeconds));
}

std::string PercentEncoded(std::string_view message) {
  return strata::PercentEncoded(message, [](char byte) {
    return byte >= ' ' && byte <= '~' && byte != '%';
  });
}

}  // namespace strata::rpc
