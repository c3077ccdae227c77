#include "extras/console/report_routes.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/mutex.h"
#include "base/numbers.h"
#include "extras/console/answer.h"
#include "rpc/http/text.h"
#include "rpc/members/members_json.h"

namespace strata::console {
namespace {

using Report = Recorder::Report;

struct ReportPath {
  Report report = Report::kStatus;
  const char* path = "";
  Role role = Role::kUser;
};
constexpr ReportPath kReportPaths[] = {
    {Report::kStatus, "/console/status", Role::kUser},
    {Report::kPlots, "/console/plots", Role::kUser},
    {Report::kTimeline, "/console/timeline", Role::kUser},
    {Report::kClients, "/console/clients", Role::kRoot}};
constexpr char kPeerPrefix[] = "/strata";

constexpr Duration kForwardTimeout = std::chrono::seconds(2);
// To one member. Lease renewals use the same pool of connections.
constexpr int kMaxForwarded = 16;

struct ReportQuery {
  MemberId member = {};
  uint64_t from = 0;
};

StatusOr<uint64_t> QueryNumber(const rpc::HttpRequest& request,
                               const std::string& name, int base,
                               uint64_t missing) {
  const std::vector<std::string> values = rpc::QueryValues(request.query, name);
  if (values.empty()) return missing;
  const auto number = ParseInteger<uint64_t>(values[0], base);
  if (number.has_value()) return *number;
  return InvalidArgumentError(
      Format("{} is not a {}", name, base == 16 ? "hexadecimal ID" : "number"));
}

StatusOr<ReportQuery> ParseReportQuery(const rpc::HttpRequest& request,
                                       MemberId self) {
  ASSIGN_OR_RETURN(const uint64_t member,
                   QueryNumber(request, "member", 16, self.value()));
  ASSIGN_OR_RETURN(const uint64_t from, QueryNumber(request, "from", 10, 0));
  return ReportQuery{MemberId(member), from};
}

rpc::HttpResponse NotResponding() {
  return rpc::TextError(502, "the member does not respond on its peer port");
}

// Forwards neither the peer's headers nor its errors: the page would mistake a
// rejected token for a rejection by its own member.
rpc::HttpResponse Relayed(StatusOr<rpc::HttpResponse> response) {
  if (!response.ok()) return NotResponding();
  switch (response->status) {
    case 200:
      return JsonTextAnswer(std::move(response->body));
    case 401:
    case 403:
      return rpc::TextError(502, "the member refuses this login; log in again");
    case 404:
      return rpc::TextError(
          501, "the member runs etcd or an older Strata, or waits to rejoin");
    default:
      return NotResponding();
  }
}

rpc::HttpResponse StatusOfVersion(const StatusOr<rpc::HttpResponse>& response) {
  // Only a member that runs no node has a peer port without a version.
  if (response.ok() && response->status == 404) {
    return rpc::TextError(409, "the member waits to rejoin");
  }
  if (!response.ok() || response->status != 200) return NotResponding();
  const auto versions = rpc::peer::DecodeVersionsJson(response->body);
  if (!versions.ok()) return NotResponding();
  return JsonAnswer(
      {{"version", versions->server},
       {"etcd", std::ranges::count(response->headers,
                                   rpc::peer::KnowsNewVoters()) == 0}});
}

rpc::FetchRequest PeerRequest(std::string path) {
  return {.path = std::move(path),
          .connect_timeout = kForwardTimeout,
          .idle_timeout = kForwardTimeout};
}

// Fetches the reports of other members. Shared with its requests in flight,
// which may outlive the routes. Thread-safe.
class Forwarder : public std::enable_shared_from_this<Forwarder> {
 public:
  Forwarder(node::Node* node, rpc::HttpClient* client)
      : node_(node), client_(client) {}

  void Forward(const ReportPath& path, const ReportQuery& query,
               const std::string& token, const rpc::HttpReply& reply) {
    const snapshot::Membership membership = node_->membership();
    const auto member = membership.members.find(query.member);
    if (client_ == nullptr || member == membership.members.end()) {
      return reply(rpc::TextError(404, "the cluster has no such member"));
    }
    if (!Enter(query.member)) {
      return reply(
          rpc::TextError(429, "too many requests wait for the member"));
    }
    const rpc::HttpReply done = [self = shared_from_this(), id = query.member,
                                 reply](rpc::HttpResponse response) {
      self->Leave(id);
      reply(std::move(response));
    };
    rpc::FetchRequest request =
        PeerRequest(kPeerPrefix + std::string(path.path) +
                    "?member=" + IdText(query.member) +
                    "&from=" + std::to_string(query.from));
    // With auth on, the token has been verified, so it is safe in a header.
    if (path.role == Role::kRoot && node_->auth()->store().enabled()) {
      request.headers.emplace_back("Authorization", token);
    }
    rpc::FetchFromAny(
        client_, member->second.peer_urls, std::move(request),
        [client = client_, urls = member->second.peer_urls, done,
         is_status = path.report ==
                     Report::kStatus](StatusOr<rpc::HttpResponse> response) {
          if (!is_status || !response.ok() || response->status != 404) {
            return done(Relayed(std::move(response)));
          }
          rpc::FetchFromAny(client, urls, PeerRequest("/version"),
                            [done](const StatusOr<rpc::HttpResponse>& version) {
                              done(StatusOfVersion(version));
                            });
        });
  }

 private:
  bool Enter(MemberId member) {
    const MutexLock lock(&mutex_);
    if (in_flight_[member] == kMaxForwarded) return false;
    ++in_flight_[member];
    return true;
  }
  void Leave(MemberId member) {
    const MutexLock lock(&mutex_);
    if (--in_flight_[member] == 0) in_flight_.erase(member);
  }

  node::Node* const node_;
  rpc::HttpClient* const client_;
  Mutex mutex_;
  std::map<MemberId, int> in_flight_ GUARDED_BY(mutex_);
};

// Without a `forwarder`, only this member's report is served.
rpc::HttpRoute ReportRoute(const std::string& prefix, const ReportPath& path,
                           Role role, node::Node* node, Recorder* recorder,
                           const std::shared_ptr<Forwarder>& forwarder) {
  return RoleRoute(
      prefix + path.path, role, node,
      [=](const rpc::HttpRequest& request, const node::KeptCredentials& caller,
          const rpc::HttpReply& reply) {
        const auto query = ParseReportQuery(request, node->member_id());
        if (!query.ok()) {
          reply(rpc::TextError(400, query.status().message()));
        } else if (query->member == node->member_id()) {
          recorder->Describe(path.report, query->from, reply);
        } else if (forwarder != nullptr) {
          forwarder->Forward(path, *query, caller.token, reply);
        } else {
          reply(rpc::TextError(410, "another member listens at this URL"));
        }
      });
}

}  // namespace

std::vector<rpc::HttpRoute> ReportRoutes(node::Node* node, Recorder* recorder,
                                         rpc::HttpClient* peer_client) {
  const auto forwarder = std::make_shared<Forwarder>(node, peer_client);
  std::vector<rpc::HttpRoute> routes;
  for (const ReportPath& path : kReportPaths) {
    routes.push_back(
        ReportRoute("", path, path.role, node, recorder, forwarder));
  }
  return routes;
}

std::vector<rpc::HttpRoute> PeerReportRoutes(node::Node* node,
                                             Recorder* recorder) {
  std::vector<rpc::HttpRoute> routes;
  for (const ReportPath& path : kReportPaths) {
    // The rest is no more than /metrics and /members show without a login.
    const Role role = path.role == Role::kRoot ? Role::kRoot : Role::kAnyone;
    routes.push_back(
        ReportRoute(kPeerPrefix, path, role, node, recorder, nullptr));
  }
  return routes;
}

}  // namespace strata::console
