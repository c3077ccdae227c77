#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "rpc/http/handler.h"

// The headers that identify a member and its peer (format.md). Values.
namespace strata::rpc::peer {

struct PeerIdentity {
  MemberId member = {};
  ClusterId cluster = {};
  std::string version = {};  // the emulated etcd release: "3.5.0"
  std::vector<std::string> peer_urls = {};

  friend bool operator==(const PeerIdentity&, const PeerIdentity&) = default;
};

// The oldest release that a peer may run.
inline constexpr std::string_view kMinClusterVersion = "3.0.0";

// The headers of every request to a member. Stream requests also have `to`.
std::vector<HttpRequest::Header> RequestHeaders(
    const PeerIdentity& self, std::optional<MemberId> to = std::nullopt);

// Returns the error response for a request with the wrong method, an
// incompatible release or another cluster ID; otherwise nullopt.
std::optional<HttpResponse> CheckRequest(const PeerIdentity& self,
                                         const HttpRequest& request,
                                         std::string_view method);

// Like Go's http.Error, appends a newline to the text.
HttpResponse TextResponse(const PeerIdentity& self, int status,
                          std::string_view text);
// 204, with the cluster's id.
HttpResponse DoneResponse(const PeerIdentity& self);

// Formats nanoseconds since 1970 as "2026-11-21T18:59:07.253424854Z".
std::string UtcTime(int64_t nanoseconds);

// Parses an ID in a path or header; nullopt if it is invalid.
std::optional<uint64_t> ParseHexId(std::string_view text);
// The value of X-PeerURLs and X-Server-From, if both are present.
struct Sender {
  MemberId member;
  std::vector<std::string> urls;
};
std::optional<Sender> SenderOf(const HttpRequest& request);

}  // namespace strata::rpc::peer
