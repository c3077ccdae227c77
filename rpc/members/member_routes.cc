#include "rpc/members/member_routes.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/numbers.h"
#include "base/wire.h"
#include "node/common/errors.h"
#include "node/keeper.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/admission.h"
#include "rpc/http/text.h"
#include "rpc/members/members_json.h"

namespace strata::rpc::peer {
namespace {

constexpr uint64_t kMaxBodyBytes = 64 << 10;

HttpResponse WithCluster(const node::Node& node, HttpResponse response) {
  response.headers.emplace_back("X-Etcd-Cluster-ID",
                                HexId(node.cluster_id().value()));
  return response;
}

HttpResponse Protobuf(std::string body) {
  return ContentResponse("application/protobuf", std::move(body));
}

HttpResponse PromoteRefusal(const Status& status) {
  const std::string reason = errors::PromotionReason(status);
  if (status.reason() == Reason::kMemberNotFound) return TextError(404, reason);
  const bool is_refused = status.reason() == Reason::kNotLearner ||
                          status.reason() == Reason::kLearnerNotReady;
  return TextError(is_refused ? 412 : 500, reason);
}

// The sender believes that this member leads. A follower must not forward the
// request, which could then circulate forever.
bool Leads(const node::Node& node) {
  return node.replication().leader == node.member_id();
}

HttpResponse AuthRefusal(const Status& status) {
  if (status.reason() == Reason::kUserEmpty) {
    return TextError(401, Format("{}: the promotion was forwarded without a "
                                 "token; send it to the leader's client port",
                                 status.message()));
  }
  return TextError(status.reason() == Reason::kInvalidAuthToken ? 401 : 403,
                   status.message());
}

void RunPromotion(node::Node* node, const node::Promotion& promotion,
                  const HttpReply& reply) {
  if (!Leads(*node)) return reply(PromoteRefusal(errors::NotLeader()));
  node->Promote(promotion,
                [reply](const StatusOr<snapshot::Membership>& members) {
                  reply(members.ok() ? JsonResponse(EncodeMembersJson(*members))
                                     : PromoteRefusal(members.status()));
                });
}

// The follower may have applied a login or a grant before this member, so a
// token is refused only after catching up.
void PromoteForRoot(node::Node* node, const node::Promotion& promotion,
                    const HttpReply& reply) {
  const Status allowed = node->auth()->CheckRoot({.token = promotion.token});
  if (allowed.ok()) return RunPromotion(node, promotion, reply);
  if (promotion.token.empty()) return reply(AuthRefusal(allowed));
  node->ReadIndex([node, promotion, reply](const Status& read) {
    if (!read.ok()) return reply(PromoteRefusal(read));
    const Status now = node->auth()->CheckRoot({.token = promotion.token});
    if (!now.ok()) return reply(AuthRefusal(now));
    RunPromotion(node, promotion, reply);
  });
}

void Promote(node::Node* node, std::string_view prefix,
             const HttpRequest& request, const HttpReply& send) {
  if (request.method != "POST") return send(MethodNotAllowed("POST"));
  const HttpReply reply = [node, send](HttpResponse response) {
    send(WithCluster(*node, std::move(response)));
  };
  const std::string_view text =
      std::string_view(request.path).substr(prefix.size());
  const auto id = ParseInteger<uint64_t>(text);
  if (!id.has_value()) {
    return reply(
        TextError(404, Format("member {} not found in cluster", text)));
  }
  if (prefix == kCheckPromotionPath) {
    return RunPromotion(node, {.id = MemberId(*id), .check_only = true}, reply);
  }
  node::Promotion promotion = {.id = MemberId(*id)};
  if (const std::string* const token = request.Find("Authorization")) {
    promotion.token = WithoutBearer(*token);
  }
  PromoteForRoot(node, promotion, reply);
}

HttpRoute PromoteRoute(node::Node* node, std::string_view prefix) {
  return WholeBodyRoute(
      std::string(prefix), kMaxBodyBytes,
      [node, prefix](const HttpRequest& request, const std::string&,
                     const HttpReply& reply) {
        Promote(node, prefix, request, reply);
      });
}

HttpResponse LeaseRefusal(const Status& status) {
  if (status.code() == Code::kNotFound) {
    return TextError(404, "lease not found");
  }
  if (status.reason() == Reason::kTimedOut) {
    return TextError(
        408, "waiting for node to catch up its applied index has timed out");
  }
  return TextError(400, status.message());
}

void RenewLease(node::Node* node, const HttpRequest& request,
                std::string_view body, const HttpReply& reply) {
  etcdserverpb::LeaseKeepAliveRequest message;
  if (request.method != "POST") return reply(MethodNotAllowed("POST"));
  if (!message.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return reply(TextError(400, "error unmarshalling request"));
  }
  if (!Leads(*node)) return reply(LeaseRefusal(errors::NotLeader()));
  const int64_t id = message.id();
  node->RenewLease(LeaseId(id), [id, reply](const StatusOr<int64_t>& ttl) {
    if (!ttl.ok()) return reply(LeaseRefusal(ttl.status()));
    etcdserverpb::LeaseKeepAliveResponse response;
    response.set_id(id);
    response.set_ttl(*ttl);
    reply(Protobuf(response.SerializeAsString()));
  });
}

// Parses the request out of its wrapper message.
bool ParseTimeToLive(std::string_view body,
                     etcdserverpb::LeaseTimeToLiveRequest* request) {
  wire::Reader reader(body);
  wire::Field field;
  bool found = false;
  while (reader.Next(&field)) {
    if (field.number != kTimeToLiveField) continue;
    found = request->ParseFromArray(field.bytes.data(),
                                    static_cast<int>(field.bytes.size()));
  }
  return found && reader.ok();
}

HttpResponse TimeToLiveAnswer(int64_t id, const node::LeaseDescription& lease) {
  etcdserverpb::LeaseTimeToLiveResponse response;
  response.mutable_header();
  response.set_id(id);
  response.set_ttl(lease.left_seconds);
  response.set_grantedttl(lease.ttl_seconds);
  for (const std::string& key : lease.keys) response.add_keys(key);
  std::string wrapped;
  wire::AppendBytes(&wrapped, kTimeToLiveField, response.SerializeAsString());
  return Protobuf(std::move(wrapped));
}

void LeaseTimeToLive(node::Node* node, const HttpRequest& request,
                     std::string_view body, const HttpReply& reply) {
  etcdserverpb::LeaseTimeToLiveRequest message;
  if (request.method != "POST") return reply(MethodNotAllowed("POST"));
  if (!ParseTimeToLive(body, &message)) {
    return reply(TextError(400, "error unmarshalling request"));
  }
  if (!Leads(*node)) return reply(LeaseRefusal(errors::NotLeader()));
  const int64_t id = message.id();
  node->DescribeLease(
      LeaseId(id), message.keys(),
      [id, reply](const StatusOr<node::LeaseDescription>& lease) {
        reply(lease.ok() ? TimeToLiveAnswer(id, *lease)
                         : LeaseRefusal(lease.status()));
      });
}

// Encodes `result` as Go encodes a HashKVResponse in JSON.
std::string EncodeHash(const node::Node& node,
                       const engine::HashKvResult& result) {
  std::string json =
      R"({"header":{"cluster_id":)" +
      std::to_string(node.cluster_id().value()) + R"(,"member_id":)" +
      std::to_string(node.member_id().value()) + R"(,"revision":)" +
      std::to_string(result.current.value()) + R"(,"raft_term":)" +
      std::to_string(node.replication().term.value()) + R"(},"hash":)" +
      std::to_string(result.hash);
  // Go omits zero fields.
  if (result.compact_revision != Revision()) {
    json += R"(,"compact_revision":)" +
            std::to_string(result.compact_revision.value());
  }
  return json + "}";
}

void HashKv(node::Node* node, Loop* worker, const HttpRequest& request,
            std::string_view body, const HttpReply& reply) {
  if (request.method != "GET") return reply(MethodNotAllowed("GET"));
  // Members before 3.4.28 and 3.5.10 do not send their cluster's id.
  const std::string* const cluster = request.Find("X-Etcd-Cluster-ID");
  if (cluster != nullptr && !cluster->empty() &&
      *cluster != HexId(node->cluster_id().value())) {
    return reply(TextError(412, "cluster ID mismatch"));
  }
  const auto json = JsonFromText(body);
  const auto wanted = json.is_object() ? json.find("revision") : json.end();
  if (!json.is_object() ||
      (wanted != json.end() && !wanted->is_number_integer())) {
    return reply(TextError(400, "error unmarshalling request"));
  }
  const Revision revision(wanted != json.end() ? wanted->get<int64_t>() : 0);
  worker->Post([node, revision, reply] {
    const StatusOr<engine::HashKvResult> result =
        node->store()->HashKv(revision);
    if (result.ok()) {
      return reply(
          WithCluster(*node, JsonResponse(EncodeHash(*node, *result))));
    }
    // Between members the text is the store's, without its prefix.
    constexpr std::string_view kPrefix = "etcdserver: ";
    std::string_view text = result.status().message();
    if (text.starts_with(kPrefix)) text.remove_prefix(kPrefix.size());
    reply(TextError(400, text));
  });
}

// Unlike GetRoute, this accepts no request body.
HttpRoute BodilessGetRoute(std::string path,
                           std::function<HttpResponse()> get) {
  return WholeBodyRoute(
      std::move(path), 0,
      [get = std::move(get)](const HttpRequest& request, const std::string&,
                             const HttpReply& reply) {
        reply(request.method == "GET" ? get() : MethodNotAllowed("GET"));
      });
}

// etcd 3.4 does not have this path. The read is linearizable.
void DowngradeEnabled(node::Node* node, const HttpRequest& request,
                      const HttpReply& reply) {
  if (node->level() < Level::V3_5()) {
    return reply(PageNotFound());
  }
  if (request.method != "GET") return reply(MethodNotAllowed("GET"));
  node->ReadIndex([node, reply](const Status& read) {
    if (!read.ok()) {
      return reply(
          WithCluster(*node, TextError(500, Format("failed linearized read: {}",
                                                   read.message()))));
    }
    reply(WithCluster(
        *node, ContentResponse("text/plain",
                               node->downgrade().enabled ? "true" : "false")));
  });
}

}  // namespace

std::vector<HttpRoute> MemberRoutes(node::Node* node, Loop* worker) {
  return {
      WholeBodyRoute("/downgrade/enabled", kMaxBodyBytes,
                     [node](const HttpRequest& request, const std::string&,
                            const HttpReply& reply) {
                       DowngradeEnabled(node, request, reply);
                     }),
      WholeBodyRoute(
          "/members/hashkv", kMaxBodyBytes,
          [node, worker](const HttpRequest& request, const std::string& body,
                         const HttpReply& reply) {
            HashKv(node, worker, request, body, reply);
          }),
      BodilessGetRoute("/version",
                       [node] {
                         HttpResponse versions =
                             JsonResponse(EncodeVersionsJson(
                                 {node->level().ServerVersion(),
                                  node->membership().cluster_version}));
                         versions.headers.push_back(KnowsNewVoters());
                         versions.headers.push_back(KeepsDeadlines());
                         versions.headers.push_back(KeepsHistory());
                         versions.headers.emplace_back(
                             kKeptDigestHeader,
                             EncodeBase64(node->keeper()->EncodedDigest()));
                         return versions;
                       }),
      BodilessGetRoute(
          "/members",
          [node] {
            return WithCluster(
                *node, JsonResponse(EncodeMembersJson(node->membership())));
          }),
      PromoteRoute(node, kPromotePath),
      PromoteRoute(node, kCheckPromotionPath),
      WholeBodyRoute("/leases", kMaxBodyBytes,
                     [node](const HttpRequest& request, const std::string& body,
                            const HttpReply& reply) {
                       RenewLease(node, request, body, reply);
                     }),
      WholeBodyRoute("/leases/internal", kMaxBodyBytes,
                     [node](const HttpRequest& request, const std::string& body,
                            const HttpReply& reply) {
                       LeaseTimeToLive(node, request, body, reply);
                     })};
}

}  // namespace strata::rpc::peer
