#include "cmd/daemon/flags/values.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/strings.h"
#include "base/text.h"
#include "rpc/x509/identity.h"

namespace strata::daemon {
namespace {

bool IsUnix(std::string_view scheme) {
  return scheme == "unix" || scheme == "unixs";
}

bool IsScheme(std::string_view scheme) {
  return scheme == "http" || scheme == "https" || IsUnix(scheme);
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
    return InvalidArgumentError("URL is not valid UTF-8: " + ToUtf8(url));
  }
  if (host.find_first_of("/?#") != std::string_view::npos) {
    return InvalidArgumentError("URL must not contain a path: " + url);
  }
  const size_t port = host.rfind(':');
  const auto number = line::ParseUint(std::string(host.substr(port + 1)), 10);
  if (port == std::string_view::npos || port == 0 || !number.ok() ||
      *number > UINT16_MAX) {
    return InvalidArgumentError(
        "URL address does not have the form \"host:port\": " + url);
  }
  return url;
}

}  // namespace

void AddList(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags) {
  flags->AddCustom(name, "", help, line::Store(target, text::ParseList));
}

void AddUrls(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags) {
  const auto set = [target](const std::string& value) {
    ASSIGN_OR_RETURN(std::vector<std::string> urls, ParseUrls(value));
    if (!urls.empty()) *target = std::move(urls);
    return Status::Ok();
  };
  flags->AddCustom(name, target->empty() ? "" : target->front(), help, set);
}

StatusOr<std::vector<std::string>> ParseUrls(std::string_view text) {
  std::vector<std::string> urls;
  for (const std::string& part : text::ParseList(text)) {
    ASSIGN_OR_RETURN(std::string url, ParseUrl(part));
    urls.push_back(std::move(url));
  }
  std::ranges::sort(urls);
  urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
  return urls;
}

std::string TidyInitialCluster(std::string_view text) {
  std::vector<std::string> pairs = text::ParseList(ToUtf8(text));
  for (std::string& pair : pairs) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) continue;
    const auto url = ParseUrl(Trimmed(pair.substr(equals + 1)));
    if (url.ok()) pair = Trimmed(pair.substr(0, equals)) + "=" + *url;
  }
  return JoinCommas(pairs);
}

std::string HostOf(const std::string& address) {
  const std::string host = address.substr(0, address.rfind(':'));
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  return bracketed ? host.substr(1, host.size() - 2) : host;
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
  if (host != "localhost" &&
      rpc::x509::CanonicalAddress(HostOf(rest)).empty()) {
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

StatusOr<server::AutoCompaction> ParseCompaction(
    const std::string& mode, const std::string& retention,
    std::vector<std::string>* warnings) {
  if (!mode.empty() && mode != "periodic" && mode != "revision") {
    return InvalidArgumentError("unknown auto-compaction-mode " + Quoted(mode));
  }
  server::AutoCompaction keep;
  if (retention.empty()) return keep;
  const bool by_revision = mode == "revision";
  const bool plain =
      retention.find_first_not_of("0123456789") == std::string::npos;
  if (plain && by_revision) {
    const auto count = line::ParseInt(retention, 10);
    if (!count.ok()) return InvalidArgumentError("value out of range");
    keep.revisions = *count;
    return keep;
  }
  const StatusOr<Duration> period =
      line::ParseDuration(retention + (plain ? "h" : ""));
  if (!period.ok() || *period < Duration::zero()) {
    return InvalidArgumentError(
        "auto-compaction-retention " + Quoted(retention) + " is not a valid " +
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

}  // namespace strata::daemon
