#include "node/directory/identity.h"

#include <openssl/sha.h>

#include <algorithm>
#include <map>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"

namespace strata::node {
namespace {

uint64_t Sha1Prefix(std::string_view bytes) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
       digest);
  return LoadBig64(reinterpret_cast<const char*>(digest));
}

// "name=url" of --initial-cluster.
Status AddPair(std::string_view pair,
               std::map<std::string, std::vector<std::string>>* urls) {
  size_t equals = pair.find('=');
  if (equals == std::string_view::npos || equals == 0 ||
      equals + 1 == pair.size()) {
    return InvalidArgumentError(
        Format("initial-cluster: \"{}\" is not NAME=URL", pair));
  }
  (*urls)[std::string(pair.substr(0, equals))].emplace_back(
      pair.substr(equals + 1));
  return Status::Ok();
}

}  // namespace

MemberId MakeMemberId(std::vector<std::string> peer_urls,
                      std::string_view cluster_token) {
  std::sort(peer_urls.begin(), peer_urls.end());
  std::string bytes;
  for (const std::string& url : peer_urls) bytes += url;
  bytes += cluster_token;
  return MemberId(Sha1Prefix(bytes));
}

ClusterId MakeClusterId(std::vector<MemberId> members) {
  std::sort(members.begin(), members.end());
  std::string bytes;
  for (MemberId id : members) AppendBig64(&bytes, id.value());
  return ClusterId(Sha1Prefix(bytes));
}

StatusOr<std::vector<snapshot::MemberRecord>> ParseInitialCluster(
    std::string_view text, std::string_view cluster_token) {
  std::map<std::string, std::vector<std::string>> urls;
  while (!text.empty()) {
    size_t comma = text.find(',');
    RETURN_IF_ERROR(AddPair(text.substr(0, comma), &urls));
    text.remove_prefix(comma == std::string_view::npos ? text.size()
                                                       : comma + 1);
  }
  std::vector<snapshot::MemberRecord> members;
  for (auto& [name, peer_urls] : urls) {
    std::sort(peer_urls.begin(), peer_urls.end());
    snapshot::MemberRecord member;
    member.id = MakeMemberId(peer_urls, cluster_token);
    member.name = name;
    member.peer_urls = std::move(peer_urls);
    for (const snapshot::MemberRecord& other : members) {
      if (other.id == member.id) {
        return InvalidArgumentError(
            Format("initial-cluster: members {} and {} have the same URLs",
                   other.name, name));
      }
    }
    members.push_back(std::move(member));
  }
  return members;
}

StatusOr<snapshot::MemberRecord> FindLocalMember(
    const std::vector<snapshot::MemberRecord>& members, std::string_view name,
    std::vector<std::string> advertise_peer_urls) {
  std::sort(advertise_peer_urls.begin(), advertise_peer_urls.end());
  for (const snapshot::MemberRecord& member : members) {
    if (member.name != name) continue;
    if (member.peer_urls == advertise_peer_urls) return member;
    return InvalidArgumentError(Format(
        "--initial-cluster has {}={} but --initial-advertise-peer-urls is {}",
        member.name, Join(member.peer_urls, ","),
        Join(advertise_peer_urls, ",")));
  }
  return InvalidArgumentError(Format(
      "couldn't find local name \"{}\" in the initial cluster configuration",
      name));
}

}  // namespace strata::node
