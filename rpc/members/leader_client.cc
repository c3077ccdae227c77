#include "rpc/members/leader_client.h"

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/time_text.h"
#include "base/wire.h"
#include "node/common/errors.h"
#include "node/proto/rpc.pb.h"
#include "rpc/members/join.h"
#include "rpc/members/member_routes.h"
#include "rpc/members/members_json.h"

namespace strata::rpc::peer {
namespace {

// As long as etcd's server waits before it gives up on a request.
constexpr Duration kTimeout = std::chrono::seconds(5);

// etcd's limit. The response to LeaseTimeToLive can list all keys of a lease.
constexpr size_t kMaxLeaderResponseBytes = 100 << 20;

using Answer = std::function<void(StatusOr<HttpResponse>)>;

class HttpLeaderClient : public node::LeaderClient {
 public:
  explicit HttpLeaderClient(PeerTransport* transport) : transport_(transport) {}

  void RenewLease(MemberId leader, LeaseId id, Duration timeout,
                  std::function<void(StatusOr<int64_t>)> reply) override;
  void DescribeLease(
      MemberId leader, LeaseId id, bool with_keys, Duration timeout,
      std::function<void(StatusOr<node::LeaseDescription>)> reply) override;
  void PromoteMember(
      MemberId leader, const node::Promotion& promotion,
      std::function<void(StatusOr<snapshot::Membership>)> reply) override;
  void HashKv(MemberId member, Revision revision,
              std::function<void(StatusOr<node::MemberHash>)> reply) override {
    SlowHashKv(member, revision, Duration::zero(), std::move(reply));
  }
  void SlowHashKv(
      MemberId member, Revision revision, Duration extra,
      std::function<void(StatusOr<node::MemberHash>)> reply) override {
    const auto self = transport_->Self();
    AskHashKv(transport_->client(), self ? self->cluster : ClusterId(),
              transport_->UrlsOf(member), revision, std::move(reply), extra);
  }
  void Release(
      MemberId member,
      std::function<void(StatusOr<node::MemberRelease>)> reply) override;
  void ReadClock(
      MemberId member,
      const std::function<void(const StatusOr<int64_t>&)>& reply) override;
  void LookAt(const std::vector<std::string>& urls,
              std::function<void(const Status&)> reply) override {
    Probe(transport_->client(), urls, std::move(reply));
  }

 private:
  void Post(MemberId leader, std::string path, std::string body,
            Duration timeout, const Answer& done,
            const std::string& token = "") {
    std::vector<std::string> urls = transport_->UrlsOf(leader);
    if (urls.empty()) return done(errors::NoLeader());
    FetchRequest request;
    request.method = "POST";
    request.path = std::move(path);
    request.headers = {{"Content-Type", "application/protobuf"}};
    request.idempotent = request.path.starts_with("/leases");
    if (!token.empty()) request.headers.emplace_back("Authorization", token);
    request.body = std::move(body);
    request.max_response_bytes = kMaxLeaderResponseBytes;
    request.idle_timeout = timeout;
    FetchFromAny(transport_->client(), std::move(urls), std::move(request),
                 done);
  }

  PeerTransport* const transport_;
};

// Ok if the leader has responded.
Status LeaseError(const StatusOr<HttpResponse>& response) {
  if (!response.ok()) return errors::TimedOut();
  if (response->status == 404) {
    return NotFoundError("etcdserver: requested lease not found")
        .WithReason(Reason::kLeaseNotFound);
  }
  return response->status == 200 ? Status::Ok() : errors::TimedOut();
}

void HttpLeaderClient::RenewLease(
    MemberId leader, LeaseId id, Duration timeout,
    std::function<void(StatusOr<int64_t>)> reply) {
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(id.value());
  Post(leader, "/leases", request.SerializeAsString(), timeout,
       [reply = std::move(reply)](const StatusOr<HttpResponse>& response) {
         if (Status error = LeaseError(response); !error.ok()) {
           return reply(error);
         }
         etcdserverpb::LeaseKeepAliveResponse answer;
         if (!answer.ParseFromString(response->body)) {
           return reply(errors::TimedOut());
         }
         reply(answer.ttl());
       });
}

void HttpLeaderClient::DescribeLease(
    MemberId leader, LeaseId id, bool with_keys, Duration timeout,
    std::function<void(StatusOr<node::LeaseDescription>)> reply) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(id.value());
  request.set_keys(with_keys);
  std::string wrapped;
  wire::AppendBytes(&wrapped, kTimeToLiveField, request.SerializeAsString());
  Post(leader, "/leases/internal", wrapped, timeout,
       [reply = std::move(reply)](const StatusOr<HttpResponse>& response) {
         if (Status error = LeaseError(response); !error.ok()) {
           return reply(error);
         }
         etcdserverpb::LeaseTimeToLiveResponse answer;
         wire::Reader reader(response->body);
         wire::Field field;
         while (reader.Next(&field)) {
           if (field.number == kTimeToLiveField &&
               answer.ParseFromArray(field.bytes.data(),
                                     static_cast<int>(field.bytes.size()))) {
             return reply(node::LeaseDescription{
                 .left_seconds = answer.ttl(),
                 .ttl_seconds = answer.grantedttl(),
                 .keys = {answer.keys().begin(), answer.keys().end()}});
           }
         }
         reply(errors::TimedOut());
       });
}

Status PromoteError(const HttpResponse& response) {
  if (response.status == 404) return errors::MemberNotFound();
  if (response.status == 412) {
    return response.body.contains("in sync") ? errors::LearnerNotReady()
                                             : errors::NotLearner();
  }
  std::string text = response.body;
  while (text.ends_with('\n')) text.pop_back();
  // A token expires on each member separately. Clients log in again when they
  // get InvalidAuthToken.
  const Reason reason = ReceivedError(Code::kUnknown, text).reason();
  for (const Reason known :
       {Reason::kNotEnoughStarted, Reason::kInvalidAuthToken,
        Reason::kPermissionDenied, Reason::kUserNotFound}) {
    if (reason == known) return EtcdError(known);
  }
  return Status(Code::kUnknown,
                Format("member promote: unknown error({})", text));
}

// A leader that has the path names its cluster in every response.
bool LacksPath(const HttpResponse& response) {
  return response.status == 404 &&
         std::ranges::none_of(response.headers, [](const auto& header) {
           return header.first == "X-Etcd-Cluster-ID";
         });
}

void HttpLeaderClient::PromoteMember(
    MemberId leader, const node::Promotion& promotion,
    std::function<void(StatusOr<snapshot::Membership>)> reply) {
  const bool check_only = promotion.check_only;
  Post(
      leader,
      std::string(check_only ? kCheckPromotionPath : kPromotePath) +
          std::to_string(promotion.id.value()),
      "", kTimeout,
      [check_only,
       reply = std::move(reply)](const StatusOr<HttpResponse>& response) {
        if (!response.ok()) return reply(errors::TimedOut());
        if (check_only && LacksPath(*response)) {
          return reply(UnimplementedError(
              "the leader does not support checking a promotion"));
        }
        if (response->status != 200) return reply(PromoteError(*response));
        reply(DecodeMembersJson(response->body));
      },
      promotion.token);
}

// The prefix of etcd's errors for a compacted and for a future revision.
constexpr std::string_view kRevisionRefused = "mvcc: required revision ";

// Bodies are Go's JSON of the messages of Maintenance.HashKV.
StatusOr<node::MemberHash> DecodeHash(const HttpResponse& response) {
  if (response.status != 200) {
    std::string text = response.body;
    while (text.ends_with('\n')) text.pop_back();
    if (response.status == 412) return FailedPreconditionError(text);
    return response.status == 400 && text.starts_with(kRevisionRefused)
               ? OutOfRangeError(text)
               : UnavailableError(text);
  }
  const auto json = JsonFromText(response.body);
  if (!json.is_object())
    return DataLossError(Format("invalid JSON: {}", response.body));
  const auto number = [](const nlohmann::json& object, const char* name) {
    const auto at = object.find(name);
    return at != object.end() && at->is_number_integer() ? at->get<int64_t>()
                                                         : int64_t{0};
  };
  node::MemberHash hash;
  hash.hash = static_cast<uint32_t>(number(json, "hash"));
  hash.compact_revision = Revision(number(json, "compact_revision"));
  if (const auto header = json.find("header");
      header != json.end() && header->is_object()) {
    hash.current = Revision(number(*header, "revision"));
  }
  return hash;
}

// etcd and every release of Strata report their clocks to probes.
void HttpLeaderClient::ReadClock(
    MemberId member,
    const std::function<void(const StatusOr<int64_t>&)>& reply) {
  FetchRequest request;
  request.path = "/raft/probing";
  request.idle_timeout = kTimeout;
  FetchFromAny(
      transport_->client(), transport_->UrlsOf(member), std::move(request),
      [reply](const auto& response) {
        if (!response.ok()) return reply(response.status());
        if (response->status != 200) return reply(errors::TimedOut());
        const nlohmann::json probe = JsonFromText(response->body);
        const auto now = probe.find("Now");
        if (now == probe.end() || !now->is_string()) return reply(0);
        reply(ParseTimestamp(now->template get<std::string>()).value_or(0));
      });
}

void HttpLeaderClient::Release(
    MemberId member, std::function<void(StatusOr<node::MemberRelease>)> reply) {
  std::vector<std::string> urls = transport_->UrlsOf(member);
  FetchRequest request;
  request.path = "/version";
  request.idle_timeout = kTimeout;
  FetchFromAny(
      transport_->client(), std::move(urls), std::move(request),
      [reply = std::move(reply)](const auto& response) {
        if (!response.ok()) return reply(response.status());
        const auto versions = DecodeVersionsJson(response->body);
        if (!versions.ok()) return reply(versions.status());
        std::string kept;
        for (const auto& [name, value] : response->headers) {
          if (name != kKeptDigestHeader) continue;
          if (auto bytes = DecodeBase64(value); bytes.ok())
            kept = *std::move(bytes);
        }
        reply(node::MemberRelease{
            .version = versions->server,
            .knows_new_voters =
                std::ranges::count(response->headers, KnowsNewVoters()) > 0,
            .has_cluster_version = !versions->cluster.empty(),
            .keeps_deadlines =
                std::ranges::count(response->headers, KeepsDeadlines()) > 0,
            .keeps_history =
                std::ranges::count(response->headers, KeepsHistory()) > 0,
            .kept = std::move(kept)});
      });
}

}  // namespace

void AskHashKv(HttpClient* client, ClusterId cluster,
               std::vector<std::string> urls, Revision revision,
               std::function<void(StatusOr<node::MemberHash>)> reply,
               Duration extra_time) {
  FetchRequest request;
  request.path = "/members/hashkv";
  request.headers = {{"Content-Type", "application/json"},
                     {"X-Etcd-Cluster-ID", HexId(cluster.value())}};
  request.body = R"({"revision":)" + std::to_string(revision.value()) + "}";
  request.idle_timeout = kTimeout + extra_time;
  FetchFromAny(client, std::move(urls), std::move(request),
               [reply = std::move(reply)](const auto& response) {
                 if (!response.ok()) return reply(response.status());
                 reply(DecodeHash(*response));
               });
}

Status CheckInitialHashes(node::Node* node, HttpClient* client,
                          Logger* logger) {
  ASSIGN_OR_RETURN(const engine::HashKvResult own,
                   node->store()->HashKv(Revision()));
  size_t checked = 0;
  for (const auto& [id, member] : node->membership().members) {
    if (id == node->member_id()) continue;
    std::promise<StatusOr<node::MemberHash>> answer;
    AskHashKv(client, node->cluster_id(), member.peer_urls, own.hash_revision,
              [&answer](StatusOr<node::MemberHash> hash) {
                answer.set_value(std::move(hash));
              });
    const StatusOr<node::MemberHash> hash = answer.get_future().get();
    const Status comparable =
        hash.ok() && hash->compact_revision != own.compact_revision
            ? FailedPreconditionError(
                  "the member has a different compact revision")
            : hash.status();
    if (!comparable.ok()) {
      logger->Warn("cannot compare the key hash with a peer",
                   {{"member", HexId(id.value())}, {"error", comparable}});
      continue;
    }
    ++checked;
    if (hash->hash != own.hash) {
      return FailedPreconditionError(
          Format("{} found data inconsistency with peers",
                 HexId(node->member_id().value())));
    }
  }
  logger->Info("compared the key hash with peers",
               {{"revision", own.hash_revision.value()},
                {"members", static_cast<uint64_t>(checked)}});
  return Status::Ok();
}

std::unique_ptr<node::LeaderClient> NewLeaderClient(PeerTransport* transport) {
  return std::make_unique<HttpLeaderClient>(transport);
}

}  // namespace strata::rpc::peer
