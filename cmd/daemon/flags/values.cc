#include "cmd/daemon/flags/values.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <utility>

#include "base/strings.h"

namespace strata {
namespace {

struct Unit {
  std::string_view name;
  double nanoseconds;
};
// Longer names first: "ms" is not minutes.
constexpr std::array<Unit, 8> kUnits = {{{"ns", 1},
                                         {"us", 1e3},
                                         {"\u00b5s", 1e3},  // micro
                                         {"\u03bcs", 1e3},  // mu
                                         {"ms", 1e6},
                                         {"s", 1e9},
                                         {"m", 60e9},
                                         {"h", 3600e9}}};
constexpr double kDurationMax = 9.2e18;

Status ParseError() { return InvalidArgumentError("parse error"); }
Status RangeError() { return InvalidArgumentError("value out of range"); }

// Takes "1.5ms" off the front of `text`.
StatusOr<double> TakeTerm(std::string_view* text) {
  const size_t size =
      std::min(text->find_first_not_of("0123456789."), text->size());
  const std::string_view digits = text->substr(0, size);
  double number = 0;
  const auto [end, error] =
      std::from_chars(digits.data(), digits.data() + digits.size(), number,
                      std::chars_format::fixed);
  if (error != std::errc() || end != digits.data() + digits.size()) {
    return ParseError();
  }
  text->remove_prefix(size);
  for (const Unit& unit : kUnits) {
    if (!text->starts_with(unit.name)) continue;
    text->remove_prefix(unit.name.size());
    return number * unit.nanoseconds;
  }
  return ParseError();
}

// Strips a prefix such as "0x" and returns the base that it stands for.
int TakeBase(std::string_view* text) {
  if (text->size() < 2 || text->front() != '0') return 10;
  const char letter = text->size() > 2 ? Lower(text->substr(1, 1))[0] : '0';
  const int base = letter == 'x' ? 16 : letter == 'b' ? 2 : 8;
  text->remove_prefix(letter == 'x' || letter == 'b' || letter == 'o' ? 2 : 1);
  return base;
}

bool IsUnix(std::string_view scheme) {
  return scheme == "unix" || scheme == "unixs";
}

bool IsScheme(std::string_view scheme) {
  return scheme == "http" || scheme == "https" || IsUnix(scheme);
}

bool IsPort(std::string_view text) {
  uint16_t port = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, port);
  return error == std::errc() && parsed == end;
}

// Validates a URL by etcd's rules and returns its normalized form.
StatusOr<std::string> ParseUrl(std::string_view text) {
  const size_t colon = text.find("://");
  const std::string scheme = Lower(text.substr(0, colon));
  if (colon == std::string_view::npos || !IsScheme(scheme)) {
    return InvalidArgumentError(
        "URL scheme must be http, https, unix, or unixs: " + std::string(text));
  }
  const std::string url = scheme + std::string(text.substr(colon));
  if (IsUnix(scheme)) return url;
  const std::string_view host = text.substr(colon + 3);
  if (ToUtf8(host) != host) {
    return InvalidArgumentError("URL is not in UTF-8: " + ToUtf8(url));
  }
  if (host.find_first_of("/?#") != std::string_view::npos) {
    return InvalidArgumentError("URL must not contain a path: " + url);
  }
  const size_t port = host.rfind(':');
  if (port == std::string_view::npos || port == 0 ||
      !IsPort(host.substr(port + 1))) {
    return InvalidArgumentError(
        "URL address does not have the form \"host:port\": " + url);
  }
  return url;
}

bool IsIpAddress(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
  }
  std::array<unsigned char, sizeof(in6_addr)> address;
  return inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
         inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
}

}  // namespace

std::vector<std::string> ParseList(std::string_view text) {
  std::vector<std::string> parts;
  for (const std::string& part : SplitCommas(text)) {
    if (std::string trimmed = Trimmed(part); !trimmed.empty()) {
      parts.push_back(std::move(trimmed));
    }
  }
  return parts;
}

StatusOr<uint64_t> ParseUnsigned(std::string_view text) {
  const std::string_view whole = text;
  const int base = TakeBase(&text);
  std::string digits;
  // An underscore must follow a digit or the base prefix, and precede a digit.
  bool after_digit = text.size() < whole.size();
  for (const char c : text) {
    if (c == '_' && !after_digit) return ParseError();
    after_digit = c != '_';
    if (after_digit) digits += c;
  }
  if (!after_digit) return ParseError();
  uint64_t number = 0;
  const char* const end = digits.data() + digits.size();
  const auto [parsed, error] =
      std::from_chars(digits.data(), end, number, base);
  if (error == std::errc::result_out_of_range) return RangeError();
  if (error != std::errc() || parsed != end) return ParseError();
  return number;
}

StatusOr<int64_t> ParseSigned(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  ASSIGN_OR_RETURN(const uint64_t magnitude, ParseUnsigned(text));
  constexpr uint64_t kMax = std::numeric_limits<int64_t>::max();
  if (magnitude > kMax + (negative ? 1 : 0)) return RangeError();
  return static_cast<int64_t>(negative ? -magnitude : magnitude);
}

StatusOr<Duration> ParseDuration(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return Duration::zero();
  double nanoseconds = 0;
  do {
    ASSIGN_OR_RETURN(const double term, TakeTerm(&text));
    nanoseconds += term;
  } while (!text.empty());
  if (nanoseconds > kDurationMax) return ParseError();
  return Duration(static_cast<int64_t>(negative ? -nanoseconds : nanoseconds));
}

StatusOr<std::vector<std::string>> ParseUrls(std::string_view text) {
  std::vector<std::string> urls;
  for (const std::string& part : ParseList(text)) {
    ASSIGN_OR_RETURN(std::string url, ParseUrl(part));
    urls.push_back(std::move(url));
  }
  std::ranges::sort(urls);
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  return urls;
}

std::string TidyInitialCluster(std::string_view text) {
  std::vector<std::string> pairs = ParseList(ToUtf8(text));
  for (std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) continue;
    const auto url = ParseUrl(Trimmed(pair.substr(equals + 1)));
    if (url.ok()) pair = Trimmed(pair.substr(0, equals)) + "=" + *url;
  }
  return JoinCommas(pairs);
}

StatusOr<ListenUrl> ParseListenUrl(const std::string& url) {
  const size_t end = url.find("://");
  const std::string scheme = url.substr(0, end);
  const std::string rest = url.substr(end + 3);
  const bool tls = scheme == "https" || scheme == "unixs";
  if (IsUnix(scheme)) {
    return ListenUrl{.url = url, .address = "unix:" + rest, .tls = tls};
  }
  const size_t colon = rest.rfind(':');
  const std::string host = rest.substr(0, colon);
  if (host != "localhost" && !IsIpAddress(host)) {
    return InvalidArgumentError("expected IP in URL for binding (" + url + ")");
  }
  return ListenUrl{.url = url,
                   .address = (host == "localhost" ? "127.0.0.1" : host) +
                              rest.substr(colon),
                   .tls = tls};
}

StatusOr<std::vector<ListenUrl>> ParseListenUrls(
    const std::vector<std::string>& urls) {
  std::vector<ListenUrl> parsed;
  for (const std::string& url : urls) {
    ASSIGN_OR_RETURN(ListenUrl one, ParseListenUrl(url));
    parsed.push_back(std::move(one));
  }
  return parsed;
}

StatusOr<AutoCompaction> ParseCompaction(const std::string& mode,
                                         const std::string& retention,
                                         std::vector<std::string>* warnings) {
  if (!mode.empty() && mode != "periodic" && mode != "revision") {
    return InvalidArgumentError("unknown auto-compaction-mode " + Quoted(mode));
  }
  AutoCompaction keep;
  if (retention.empty()) return keep;
  const bool by_revision = mode == "revision";
  const bool plain =
      retention.find_first_not_of("0123456789") == std::string::npos;
  if (plain && by_revision) {
    const char* const end = retention.data() + retention.size();
    if (std::from_chars(retention.data(), end, keep.revisions).ec !=
        std::errc()) {
      return RangeError();
    }
    return keep;
  }
  const StatusOr<Duration> period =
      ParseDuration(retention + (plain ? "h" : ""));
  if (!period.ok() || *period < Duration::zero()) {
    return InvalidArgumentError(
        "auto-compaction-retention " + Quoted(retention) + " is no " +
        (by_revision ? "number of revisions" : "duration"));
  }
  if (!by_revision) {
    keep.period = *period;
    return keep;
  }
  // etcd counts as many revisions as the duration has nanoseconds.
  keep.revisions = period->count();
  warnings->push_back("auto-compaction-retention " + Quoted(retention) +
                      " keeps " + std::to_string(keep.revisions) +
                      " revisions, so nothing is compacted: a duration needs "
                      "--auto-compaction-mode=periodic");
  return keep;
}

}  // namespace strata
