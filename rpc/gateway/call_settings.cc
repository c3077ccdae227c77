#include "rpc/gateway/call_settings.h"

#include <chrono>

#include "base/format.h"
#include "rpc/grpc/head.h"

namespace strata::rpc {
namespace {

constexpr Duration kShortestCall = std::chrono::microseconds(50);

}  // namespace

bool CallSettings::expired() const {
  return timeout && *timeout < kShortestCall;
}

StatusOr<CallSettings> ReadCallSettings(const HttpRequest& request) {
  CallSettings settings = {.peer = request.peer,
                           .peer_certificate = request.certificate_name};
  if (const std::string* const text = request.Find("Grpc-Timeout");
      text != nullptr && !text->empty()) {
    settings.timeout = ParseAnyTimeout(*text);
    if (!settings.timeout) {
      return InvalidArgumentError(Format("invalid grpc-timeout: {}", *text));
    }
    if (*settings.timeout == Duration::zero()) settings.timeout.reset();
  }
  const std::string* const leader = request.Find("Grpc-Metadata-Hasleader");
  settings.asks_for_leader = leader != nullptr && *leader == "true";
  if (const std::string* const version =
          request.Find("Grpc-Metadata-Client-Api-Version")) {
    settings.client_version = *version;
  }
  for (const char* const name : {"Authorization", "Grpc-Metadata-Token"}) {
    const std::string* const token = request.Find(name);
    if (token != nullptr) settings.token = WithoutBearer(*token);
  }
  return settings;
}

}  // namespace strata::rpc
