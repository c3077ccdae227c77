#include "rpc/gateway/call_terms.h"

#include <chrono>

#include "rpc/grpc/head.h"

namespace strata::rpc {
namespace {

constexpr Duration kShortestCall = std::chrono::microseconds(50);

}  // namespace

bool CallSettings::expired() const {
  return timeout && *timeout < kShortestCall;
}

StatusOr<CallSettings> ReadCallTerms(const HttpRequest& request) {
  CallSettings terms = {.peer = request.peer};
  if (const std::string* const text = request.Find("Grpc-Timeout");
      text != nullptr && !text->empty()) {
    terms.timeout = ParseAnyTimeout(*text);
    if (!terms.timeout) {
      return InvalidArgumentError("invalid grpc-timeout: " + *text);
    }
    if (*terms.timeout == Duration::zero()) terms.timeout.reset();
  }
  const std::string* const leader = request.Find("Grpc-Metadata-Hasleader");
  terms.asks_for_leader = leader != nullptr && *leader == "true";
  if (const std::string* const version =
          request.Find("Grpc-Metadata-Client-Api-Version")) {
    terms.client_version = *version;
  }
  for (const char* const name : {"Authorization", "Grpc-Metadata-Token"}) {
    const std::string* const token = request.Find(name);
    if (token != nullptr) terms.token = WithoutBearer(*token);
  }
  return terms;
}

}  // namespace strata::rpc
