#include "node/state/new_voter.h"

#include "base/json/fields.h"

namespace strata::node {
namespace {

constexpr char kField[] = "becomesVoter";

}  // namespace

// {"id":..,"peerURLs":[..],"isLearner":true,"becomesVoter":false}
std::string EncodeNewMember(const snapshot::MemberRecord& member,
                            bool among_ours) {
  std::string json = snapshot::EncodeMemberJson(member);
  if (!among_ours || member.becomes_voter) return json;
  json.pop_back();
  return json + ",\"" + kField + "\":false}";
}

bool IsAmongOurs(const raft::ConfChange& change) {
  if (change.type != raft::ConfChangeType::kAddLearnerNode) return false;
  return JsonFields(change.context).Bool(kField).has_value();
}

}  // namespace strata::node
