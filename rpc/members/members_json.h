#pragma once

#include <string>
#include <string_view>

#include "base/status.h"
#include "rpc/http/handler.h"
#include "snapshot/snap_file.h"

namespace strata::rpc::peer {

// The body of /members: a JSON list of the members. The rest of Membership is
// omitted.
std::string EncodeMembersJson(const snapshot::Membership& membership);
StatusOr<snapshot::Membership> DecodeMembersJson(std::string_view json);

// The response of /version: {"etcdserver":"3.5.0","etcdcluster":"3.5.0"}; a
// cluster version that is not known yet is "not_decided".
struct Versions {
  std::string server;
  std::string cluster;  // empty: not decided
};
// The header that Strata adds to its /version response to say that it supports
// new voters without a vote (node/state/new_voter.h).
inline HttpRequest::Header KnowsNewVoters() {
  return {"X-Strata-Accept", "new-voters"};
}
// The same for puts with a TTL.
inline HttpRequest::Header KeepsDeadlines() {
  return {"X-Strata-Keeps", "deadlines"};
}
// And for rules that keep history.
inline HttpRequest::Header KeepsHistory() {
  return {"X-Strata-Keeps-History", "rules"};
}
// Its value is MemberRelease::kept in Base64.
inline constexpr char kKeptDigestHeader[] = "X-Strata-Kept";
std::string EncodeVersionsJson(const Versions& versions);
StatusOr<Versions> DecodeVersionsJson(std::string_view json);

}  // namespace strata::rpc::peer
