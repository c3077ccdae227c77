#include "rpc/api/keep_methods.h"

#include <string>
#include <string_view>

#include "engine/history/state/kept_state.h"
#include "engine/store/pinned_reader.h"
#include "node/keeper.h"
#include "rpc/api/keep_call.h"

namespace strata::rpc {
namespace {

// Calls `reply` unless it returns an error.
Status ServeKeep(node::Node* node, std::string_view method,
                 std::string_view bytes, const Reply& reply) {
  const auto done = [reply](const Status& status) {
    status.ok() ? reply(std::string()) : reply(status);
  };
  if (method == kListKeepRulesMethod) {
    node->ReadIndex([node, reply](const Status& read) {
      if (!read.ok()) return reply(read);
      const auto rules =
          engine::KeptState(*node->store()->Pin()->keyspace()).ListRules();
      reply(EncodeKeptPrefixes(rules));
    });
  } else if (method == kPurgeMethod) {
    ASSIGN_OR_RETURN(const PurgeRequest request, DecodePurgeRequest(bytes));
    node->keeper()->Purge(request,
                          [reply](const StatusOr<EraseResult>& result) {
                            result.ok() ? reply(EncodePurgeResult(*result))
                                        : reply(result.status());
                          });
  } else {
    ASSIGN_OR_RETURN(const KeepRule rule, DecodeKeepRule(bytes));
    method == kSetKeepRuleMethod ? node->keeper()->Set(rule, done)
                                 : node->keeper()->Remove(rule.prefix, done);
  }
  return Status::Ok();
}

}  // namespace

void AddKeepMethods(node::Node* node, std::vector<UnaryMethod>* methods) {
  for (const char* method : {kSetKeepRuleMethod, kRemoveKeepRuleMethod,
                             kListKeepRulesMethod, kPurgeMethod}) {
    const auto call = [node, method](
                          const node::Credentials&, std::string_view bytes,
                          google::protobuf::Arena*, const Reply& reply) {
      const Status status = ServeKeep(node, method, bytes, reply);
      if (!status.ok()) reply(status);
    };
    methods->push_back({.path = method, .call = call});
  }
}

}  // namespace strata::rpc
