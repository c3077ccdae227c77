#include "extras/console/rule_route.h"

#include <string>
#include <utility>

#include "base/base64.h"
#include "engine/history/state/kept_state.h"
#include "engine/store/pinned_reader.h"
#include "extras/console/answer.h"
#include "rpc/api/local_copy.h"
#include "rpc/gateway/codes.h"
#include "strata/keep.h"

namespace strata::console {
namespace {

Json DescribeRule(const KeptPrefix& kept) {
  const KeepRule& rule = kept.rule;
  Json json = {
      {"prefix", EncodeBase64(rule.prefix)},
      {"age", rule.age == Duration::max() ? Json() : Json(Seconds(rule.age))},
      {"max_bytes", rule.max_bytes == 0 ? kKeepBytesDefault : rule.max_bytes},
      {"bytes", kept.bytes},
      {"versions", kept.versions},
      {"oldest_revision", std::to_string(kept.oldest_revision.value())},
      {"cut_short", kept.cut_short},
      {"lost", kept.lost},
      {"counted", kept.counted.value_or(true)}};
  if (kept.oldest_time) json["oldest_time"] = UnixMillis(*kept.oldest_time);
  return json;
}

Json DescribeRules(const engine::Store& store) {
  const auto pinned = store.Pin();
  const engine::KeptState state(*pinned->keyspace());
  Json rules = Json::array();
  for (const KeptPrefix& kept : state.ListRules())
    rules.push_back(DescribeRule(kept));
  return {{"compacted", std::to_string(state.compacted().value())},
          {"rules", std::move(rules)}};
}

}  // namespace

rpc::HttpRoute RuleRoute(node::Node* node, Loop* worker) {
  return RoleRoute(
      "/console/rules", Role::kRoot, node,
      [node, worker](const rpc::HttpRequest&, const node::KeptCredentials&,
                     const rpc::HttpReply& reply) {
        // The oldest times may have to be read from the disk.
        worker->Post([node, reply] {
          const Status status = rpc::CheckLocalCopy(*node);
          reply(status.ok() ? JsonAnswer(DescribeRules(*node->store()))
                            : rpc::GatewayError(status, node->level()));
        });
      });
}

}  // namespace strata::console
