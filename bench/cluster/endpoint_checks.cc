#include "bench/cluster/endpoint_checks.h"

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "base/wire.h"
#include "bench/cluster/messages.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr std::string_view kMemberListMethod =
    "/etcdserverpb.Cluster/MemberList";

struct ClusterIdentity {
  int64_t id = 0;
  std::set<int64_t> members = {};
};

// Nothing if the endpoint does not serve the list to this user.
std::optional<ClusterIdentity> IdentityAt(client::Channel* channel,
                                          const std::string& endpoint) {
  std::string request;
  wire::AppendUint(&request, 1, 1);  // linearizable
  const auto list =
      channel->CallAndWait(kMemberListMethod, request, {.endpoint = endpoint});
  if (!list.ok()) return std::nullopt;
  ClusterIdentity identity{.id =
                               client::NumberIn(client::BytesIn(*list, 1), 1)};
  const Status read = ForEachField(*list, 2, [&](std::string_view member) {
    identity.members.insert(client::NumberIn(member, 1));
    return Status::Ok();
  });
  if (!read.ok()) return std::nullopt;
  return identity;
}

Status DifferentClusters(const std::string& first, const std::string& other,
                         std::string_view evidence) {
  std::string message = "--endpoints: ";
  message.append(first).append(" and ").append(other);
  message.append(" belong to different clusters: ").append(evidence);
  return InvalidArgumentError(
      message.append("; name the members of one cluster"));
}

Status CompareIdentities(client::Channel* channel,
                         const std::vector<std::string>& endpoints) {
  const auto first = IdentityAt(channel, endpoints[0]);
  if (!first) return Status::Ok();
  for (size_t i = 1; i < endpoints.size(); ++i) {
    const auto other = IdentityAt(channel, endpoints[i]);
    if (!other) continue;
    if (other->id != first->id) {
      return DifferentClusters(endpoints[0], endpoints[i],
                               "their cluster IDs differ");
    }
    if (other->members != first->members) {
      return DifferentClusters(endpoints[0], endpoints[i],
                               "their member lists differ");
    }
  }
  return Status::Ok();
}

Status WriteAndReadEverywhere(client::Channel* channel,
                              const std::vector<std::string>& endpoints,
                              const std::string& key) {
  const auto put = channel->CallAndWait(kPutMethod, EncodePut({.key = key}),
                                        {.endpoint = endpoints[0]});
  RETURN_IF_ERROR(
      put.status().WithContext(Format("cannot write at {}", endpoints[0])));
  for (size_t i = 1; i < endpoints.size(); ++i) {
    const auto found = channel->CallAndWait(kRangeMethod, EncodeRange(key),
                                            {.endpoint = endpoints[i]});
    RETURN_IF_ERROR(
        found.status().WithContext(Format("cannot read at {}", endpoints[i])));
    if (client::BytesIn(*found, kRowsField).empty()) {
      return DifferentClusters(
          endpoints[0], endpoints[i],
          "a key written through the first is missing at the second");
    }
  }
  return Status::Ok();
}

}  // namespace

Status CheckConnects(client::Channel* channel, const std::string& endpoint) {
  const Status status =
      channel
          ->CallAndWait(kMemberListMethod, "",
                        {.timeout = std::chrono::seconds(1),
                         .endpoint = endpoint,
                         .as = client::CallSettings::As::kNobody})
          .status();
  // The channel's message continues with ": ENDPOINT: CAUSE".
  const std::string& message = status.message();
  const size_t cause = message.find(": ");
  if (status.reason() != Reason::kNoMemberAvailable ||
      cause == std::string::npos || message.ends_with("no response")) {
    return Status::Ok();
  }
  std::string text = "cannot connect to ";
  text.append(message, cause + 2).append("; check --endpoints");
  return UnavailableError(std::move(text));
}

Status CheckOneCluster(client::Channel* channel,
                       const std::vector<std::string>& endpoints,
                       const std::string& key) {
  if (endpoints.size() < 2) return Status::Ok();
  RETURN_IF_ERROR(CompareIdentities(channel, endpoints));
  Status shared = WriteAndReadEverywhere(channel, endpoints, key);
  // To delete twice does no harm, so it may be retried like a read.
  const auto deleted =
      channel->CallAndWait(kDeleteMethod, EncodeRange(key),
                           {.retry = true, .endpoint = endpoints[0]});
  if (deleted.ok()) return shared;
  const Status left = deleted.status().WithContext(
      Format("cannot delete the key {}", Quoted(key)));
  return shared.ok() ? left : left.WithContext(shared.message());
}

}  // namespace strata::bench
