#include "rpc/gateway/codes.h"

#include <string>

#include "base/json/writer.h"
#include "rpc/http/text.h"

namespace strata::rpc {
namespace {

JsonWriter ErrorWriter() {
  return JsonWriter(JsonWriter::Escape::kHtml, JsonWriter::Invalid::kReplaced);
}

// The error format of the gateway since etcd 3.6.
void AddCodeAndMessage(const Status& status, JsonWriter* json) {
  json->Name("code").Add(static_cast<int>(status.code()));
  json->Name("message").Add(status.message());
}

// Go's text for the status.
std::string_view HttpStatusText(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 408:
      return "Request Timeout";
    case 409:
      return "Conflict";
    case 412:
      return "Precondition Failed";
    case 429:
      return "Too Many Requests";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    default:
      return "Internal Server Error";
  }
}

}  // namespace

int HttpStatusOf(Code code) {
  switch (code) {
    case Code::kOk:
      return 200;
    case Code::kCanceled:
      return 408;
    case Code::kInvalidArgument:
    case Code::kOutOfRange:
    case Code::kFailedPrecondition:
      return 400;
    case Code::kDeadlineExceeded:
      return 504;
    case Code::kNotFound:
      return 404;
    case Code::kAlreadyExists:
    case Code::kAborted:
      return 409;
    case Code::kPermissionDenied:
      return 403;
    case Code::kUnauthenticated:
      return 401;
    case Code::kResourceExhausted:
      return 429;
    case Code::kUnimplemented:
      return 501;
    case Code::kUnavailable:
      return 503;
    case Code::kUnknown:
    case Code::kInternal:
    case Code::kDataLoss:
      break;
  }
  return 500;
}

HttpResponse GatewayError(const Status& status, Level level) {
  JsonWriter json = ErrorWriter();
  json.Begin('{');
  if (level.GatewayIsProtoJson()) {
    AddCodeAndMessage(status, &json);
  } else {
    json.Name("error").Add(status.message());
    json.Name("message").Add(status.message());
    json.Name("code").Add(static_cast<int>(status.code()));
  }
  json.End('}');
  return {.status = HttpStatusOf(status.code()),
          .headers = {{"Content-Type", "application/json"}},
          .body = json.Take()};
}

std::string StreamError(const Status& status, Level level) {
  JsonWriter json = ErrorWriter();
  json.Begin('{');
  json.Name("error").Begin('{');
  if (level.GatewayIsProtoJson()) {
    AddCodeAndMessage(status, &json);
  } else {
    const int http = HttpStatusOf(status.code());
    json.Name("grpc_code").Add(static_cast<int>(status.code()));
    json.Name("http_code").Add(http);
    json.Name("message").Add(status.message());
    json.Name("http_status").Add(HttpStatusText(http));
  }
  json.End('}');
  json.End('}');
  return json.Take() + (level.GatewayIsProtoJson() ? "\n" : "");
}

HttpResponse NoSuchPath(Level level) {
  if (!level.GatewayIsProtoJson()) return TextError(404, "Not Found");
  return GatewayError(NotFoundError("Not Found"), level);
}

HttpResponse NoSuchMethod(Level level) {
  if (!level.GatewayIsProtoJson()) {
    return TextError(405, "Method Not Allowed");
  }
  return GatewayError(UnimplementedError("Method Not Allowed"), level);
}

}  // namespace strata::rpc
