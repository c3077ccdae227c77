#include "server/peer_releases.h"

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/json/fields.h"

namespace strata::server {
namespace {

constexpr Duration kFetchTimeout = std::chrono::seconds(1);

// Returns "" if the response names no release.
std::string ReleaseIn(const StatusOr<rpc::HttpResponse>& response) {
  if (!response.ok() || response->status != 200) return "";
  return JsonFields(response->body).String("strata").value_or("");
}

bool IsTooOld(std::string_view release) {
  for (const char* const old : {"0.", "1.0.", "1.1.", "1.2.", "1.3."}) {
    if (release.starts_with(old)) return true;
  }
  return false;
}

// /version is the same in 1.3.0 and 1.4.0, but the console's status names the
// release. A member with another ID refuses this request.
std::future<std::string> AskRelease(rpc::HttpClient* client, MemberId id,
                                    std::vector<std::string> urls) {
  const auto release = std::make_shared<std::promise<std::string>>();
  std::future<std::string> result = release->get_future();
  rpc::FetchFromAny(
      client, std::move(urls),
      {.path = Format("/strata/console/status?member={}", HexId(id.value())),
       .connect_timeout = kFetchTimeout,
       .idle_timeout = kFetchTimeout},
      [release](const StatusOr<rpc::HttpResponse>& response) {
        release->set_value(ReleaseIn(response));
      });
  return result;
}

}  // namespace

Status CheckPeerReleases(const node::Node& node,
                         rpc::peer::PeerTransport* transport) {
  std::map<MemberId, std::vector<std::string>> peers;
  // The members table of a member that joins is still empty.
  for (const rpc::peer::PeerStats& peer : transport->Stats()) {
    peers[peer.member] = transport->UrlsOf(peer.member);
  }
  const snapshot::Membership membership = node.membership();
  for (const auto& [id, member] : membership.members) {
    peers[id] = member.peer_urls;
  }
  std::map<MemberId, std::future<std::string>> answers;
  for (const auto& [id, urls] : peers) {
    if (id == node.member_id() || urls.empty()) continue;
    answers[id] = AskRelease(transport->client(), id, urls);
  }
  for (auto& [id, answer] : answers) {
    if (answer.wait_for(kFetchTimeout) != std::future_status::ready) continue;
    const std::string release = answer.get();
    if (!IsTooOld(release)) continue;
    return FailedPreconditionError(Format(
        "member {} runs Strata {}, which is too old to run beside this "
        "release; upgrade all members to 1.4.0 first, or stop all members for "
        "the upgrade",
        HexId(id.value()), release));
  }
  return Status::Ok();
}

}  // namespace strata::server
