#ifndef STRATA_CMD_DAEMON_FLAGS_VALUES_H_
#define STRATA_CMD_DAEMON_FLAGS_VALUES_H_

#include <string>
#include <string_view>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "cmd/text/strings.h"
#include "server/state/auto_compactor.h"

// The values that etcd's flags take, in Go's notation and with etcd's words for
// what is wrong.
namespace strata {

// "a, b," is {"a", "b"}.
std::vector<std::string> ParseList(std::string_view text);

// 8, 0x10, 0b11, 0o7 or 07, 1_000.
StatusOr<uint64_t> ParseUnsigned(std::string_view text);
// Like ParseUnsigned, with an optional sign.
StatusOr<int64_t> ParseSigned(std::string_view text);

// "5s", "1h30m", "1.5ms", "-5s", "0"; a number needs its unit.
StatusOr<Duration> ParseDuration(std::string_view text);

// Parses comma-separated URLs as etcd does: http or https with only a host and
// port, or unix or unixs with a socket path. The result is sorted and
// deduplicated, with schemes in lower case.
StatusOr<std::vector<std::string>> ParseUrls(std::string_view text);

// Normalizes --initial-cluster: UTF-8, URLs as from ParseUrls, no blanks or
// empty parts. Parts that are not NAME=URL are kept, because a member that has
// data ignores the flag.
std::string TidyInitialCluster(std::string_view text);

// A URL and the address to bind for it.
struct ListenUrl {
  std::string url;
  std::string address;  // as rpc/net/listener.h takes it
  bool tls = false;
};
// The host must be an IP address or localhost.
StatusOr<ListenUrl> ParseListenUrl(const std::string& url);
StatusOr<std::vector<ListenUrl>> ParseListenUrls(
    const std::vector<std::string>& urls);

// --auto-compaction-mode and -retention: a plain number is hours, or revisions.
// Empty ones are the defaults. Warns of a duration that counts revisions.
StatusOr<AutoCompaction> ParseCompaction(const std::string& mode,
                                         const std::string& retention,
                                         std::vector<std::string>* warnings);

}  // namespace strata

#endif  // STRATA_CMD_DAEMON_FLAGS_VALUES_H_
