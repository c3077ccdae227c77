#include "rpc/gateway/call_terms.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace strata {
namespace {

constexpr Duration kShortestCall = std::chrono::microseconds(50);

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

// "3S"; what would be longer than a Duration can tell is as long as that.
std::optional<Duration> ParseTimeoutHeader(std::string_view text) {
  const std::optional<Duration> unit =
      text.empty() ? std::nullopt : UnitOf(text.back());
  if (!unit) return std::nullopt;
  text.remove_suffix(1);
  int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || parsed != end) return std::nullopt;
  return *unit * std::min(value, Duration::max() / *unit);
}

}  // namespace

bool CallTerms::expired() const { return timeout && *timeout < kShortestCall; }

StatusOr<CallTerms> ReadCallTerms(const HttpRequest& request) {
  CallTerms terms;
  if (const std::string* const text = request.Find("Grpc-Timeout");
      text != nullptr && !text->empty()) {
    terms.timeout = ParseTimeoutHeader(*text);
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

}  // namespace strata
