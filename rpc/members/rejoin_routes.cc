#include "rpc/members/rejoin_routes.h"

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "rpc/http/text.h"
#include "rpc/peer/identity.h"

namespace strata::rpc::peer {
namespace {

using node::rejoin::Admission;
using node::rejoin::Application;
using node::rejoin::PeerState;

constexpr uint64_t kMaxApplicationBytes = 64 << 10;
constexpr Duration kDescribeTimeout = std::chrono::seconds(2);
// The leader first polls all members, and then commits two changes.
constexpr Duration kApplyTimeout = std::chrono::seconds(20);

HttpRoute MakeRejoinRoute(
    std::function<void(const HttpReply&)> describe,
    std::function<void(const Application&, bool tls, const HttpReply&)> apply) {
  return WholeBodyRoute(
      std::string(kRejoinPath), kMaxApplicationBytes,
      [describe = std::move(describe), apply = std::move(apply)](
          const HttpRequest& request, const std::string& body,
          const HttpReply& reply) {
        if (request.method == "GET") return describe(reply);
        if (request.method != "POST") {
          return reply({.status = 405, .headers = {{"Allow", "GET, POST"}}});
        }
        const auto application = node::rejoin::DecodeApplication(body);
        if (application.ok()) return apply(*application, request.tls, reply);
        reply({.status = 400, .body = application.status().message() + "\n"});
      });
}

Status UnexpectedResponse(const HttpResponse& response) {
  return UnavailableError(
      Format("HTTP status {}: {}", response.status, Printable(response.body)));
}

class HttpRejoinNetwork final : public node::rejoin::Network {
 public:
  explicit HttpRejoinNetwork(HttpClient* client) : client_(client) {}

  void Describe(const node::rejoin::Urls& member,
                std::function<void(StatusOr<PeerState>)> done) override {
    FetchFromAny(
        client_, member,
        {.path = std::string(kRejoinPath), .idle_timeout = kDescribeTimeout},
        [done = std::move(done)](const StatusOr<HttpResponse>& response) {
          if (!response.ok()) return done(response.status());
          if (response->status == 404) return done(PeerState());
          if (response->status != 200) {
            return done(UnexpectedResponse(*response));
          }
          done(node::rejoin::DecodePeerState(response->body));
        });
  }

  void Apply(const node::rejoin::Urls& leader, const Application& application,
             std::function<void(StatusOr<Admission>)> done) override {
    FetchFromAny(
        client_, leader,
        {.method = "POST",
         .path = std::string(kRejoinPath),
         .headers = {{"Content-Type", "application/json"}},
         .body = Encode(application),
         .idempotent = true,
         .idle_timeout = kApplyTimeout},
        [done = std::move(done)](const StatusOr<HttpResponse>& response) {
          if (!response.ok()) return done(response.status());
          if (response->status == 404) {
            return done(UnimplementedError(
                "the leader runs etcd, or a release without --auto-rejoin; "
                "move the leadership to a member that has that flag"));
          }
          if (response->status != 200) {
            return done(UnexpectedResponse(*response));
          }
          done(node::rejoin::DecodeAdmission(response->body));
        });
  }

 private:
  HttpClient* const client_;
};

}  // namespace

HttpRoute RejoinRoute(node::rejoin::Rejoin* rejoin, bool tls_verifies_peers) {
  return MakeRejoinRoute(
      [rejoin](const HttpReply& reply) {
        rejoin->Describe([reply](const PeerState& state) {
          reply(JsonResponse(Encode(state)));
        });
      },
      [rejoin, tls_verifies_peers](const Application& application, bool tls,
                                   const HttpReply& reply) {
        rejoin->Apply(application, tls && tls_verifies_peers,
                      [reply](const StatusOr<Admission>& admission) {
                        reply(JsonResponse(Encode(admission)));
                      });
      });
}

HttpRoute RejoinDisabledRoute(node::Node* node) {
  return MakeRejoinRoute(
      [node](const HttpReply& reply) {
        reply(JsonResponse(Encode(node::rejoin::DescribeNode(*node))));
      },
      [](const Application&, bool, const HttpReply& reply) {
        reply(JsonResponse(
            Encode(StatusOr<Admission>(node::rejoin::RejoinDisabledError()))));
      });
}

std::vector<HttpRoute> WaitingRoutes(node::rejoin::Rejoin* rejoin) {
  const auto dialed = [rejoin](const HttpRequest& request,
                               const std::shared_ptr<HttpSink>& sink) {
    const auto sender = SenderOf(request);
    if (sender || request.Find("X-Server-From") != nullptr) {
      rejoin->Dialed(sender ? sender->urls : node::rejoin::Urls());
    }
    return ReplyNow(sink, {.status = 503, .body = "waiting to rejoin\n"});
  };
  return {RejoinRoute(rejoin, /*tls_verifies_peers=*/false),
          {.path = "/raft", .max_body_bytes = UINT64_MAX, .open = dialed},
          {.path = "/raft/", .max_body_bytes = UINT64_MAX, .open = dialed}};
}

std::unique_ptr<node::rejoin::Network> NewRejoinNetwork(HttpClient* client) {
  return std::make_unique<HttpRejoinNetwork>(client);
}

}  // namespace strata::rpc::peer
