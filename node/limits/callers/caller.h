#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/loop.h"

// The values that describe a caller: its name, its limits and its usage.
namespace strata::node {

// A caller is named "user:NAME" if it is authenticated, else "cert:NAME" after
// its certificate, else "host:ADDRESS". NAME is the client's text: escape it.
inline constexpr std::string_view kUserCaller = "user:";
inline constexpr std::string_view kCertificateCaller = "cert:";
inline constexpr std::string_view kHostCaller = "host:";
// In usage, the sum of the callers that are not listed.
inline constexpr std::string_view kOtherCallers = "others";
// In limits, each caller that has none of its own.
inline constexpr std::string_view kEveryCaller = "*";

// What one member allows a caller; 0 is no limit. A rate allows a burst of one
// second's worth, and delays further requests.
struct CallerLimits {
  uint64_t requests_per_second = 0;
  uint64_t written_bytes_per_second = 0;
  uint64_t watchers = 0;
  uint64_t leases = 0;
  uint64_t read_bytes_per_second = 0;  // of responses, without watch events
  // Requests over a limit are counted and logged, but served.
  bool report_only = false;

  bool operator==(const CallerLimits&) const = default;
};

// By the caller's name, or kEveryCaller.
using LimitsByCaller = std::map<std::string, CallerLimits, std::less<>>;

// What a caller has used of one member.
struct CallerUsage {
  std::string caller = {};
  std::string address = {};  // the host of a recent call

  // Totals since the member started, or since the caller last entered the list.
  uint64_t requests = 0;  // calls, and messages sent on streams
  uint64_t received_bytes = 0;
  uint64_t written_bytes = 0;  // part of the received bytes
  uint64_t sent_bytes = 0;
  Duration time = {};       // from request to response, of unary calls
  uint64_t refused = 0;     // for one of its limits, or under overload
  uint64_t over_limit = 0;  // served, because the limit only reports
  uint64_t delayed = 0;     // served after waiting for a rate

  // Averages over about the last ten seconds.
  double requests_per_second = 0;
  double written_bytes_per_second = 0;
  double sent_bytes_per_second = 0;
  double seconds_per_second = 0;  // the mean number of calls in flight

  // Held now.
  uint64_t watchers = 0;
  uint64_t leases = 0;
};

}  // namespace strata::node
