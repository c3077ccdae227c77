#include "node/cluster/members/event_log.h"

#include <string>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/state/cluster.h"

namespace strata::node {
namespace {

// "3.5" of "3.5.0".
std::string MajorMinor(const std::string& version) {
  return version.substr(0, version.rfind('.'));
}

}  // namespace

void LogLeaderChange(const MemberContext& member, MemberId before, MemberId now,
                     Term term) {
  if (before == now) return;
  Logger* const logger = member.world.logger;
  const std::string self = HexId(member.self.value());
  const std::string from = HexId(before.value());
  const std::string to = HexId(now.value());
  const std::string at_term = Format(" at term {}", term);
  if (now == member.self)
    logger->Info(Format("{} became leader{}", self, at_term));
  std::string event = Format(" changed leader from {} to {}", from, to);
  if (before == MemberId()) event = Format(" elected leader {}", to);
  if (now == MemberId()) event = Format(" lost leader {}", from);
  logger->Info(Format("raft.node: {}{}{}", self, event, at_term));
}

void LogVersionChange(const MemberContext& member, const std::string& before) {
  const std::string now = member.cluster.membership().cluster_version;
  if (now == before) return;
  if (before.empty()) {
    return member.world.logger->Info("set initial cluster version",
                                     {{"cluster-version", MajorMinor(now)}});
  }
  member.world.logger->Info(
      "updated cluster version",
      {{"from", MajorMinor(before)}, {"to", MajorMinor(now)}});
}

void LogMemberChange(const MemberContext& member,
                     const raft::ConfChange& change) {
  Logger* const logger = member.world.logger;
  const std::string id = HexId(change.node.value());
  const auto record = member.cluster.Find(change.node);
  if (!record) {
    logger->Info("removed member", {{"removed-remote-peer-id", id}});
  } else if (change.type == raft::ConfChangeType::kUpdateNode) {
    logger->Info("updated member",
                 {{"updated-remote-peer-id", id},
                  {"updated-remote-peer-urls", Join(record->peer_urls, ",")}});
  } else if (IsPromotion(change)) {
    logger->Info("promote member", {{"promoted-member-id", id}});
  } else {
    logger->Info(
        "added member",
        {{"added-peer-id", id},
         {"added-peer-peer-urls", Join(record->peer_urls, ",")},
         {"added-peer-is-learner", member.cluster.IsLearner(change.node)}});
  }
}

}  // namespace strata::node
