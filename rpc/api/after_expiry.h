#pragma once

#include <utility>

#include "node/expirer.h"
#include "node/limits/load/call_origin.h"
#include "node/node.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Returns a function like `answer(reply)` that first waits until none of the
// keys that `*request` reads is overdue. `*request` is an argument of
// Expirer::Await, and lives until the reply. `origin` may be null.
template <typename Request, typename Answer>
auto AfterExpiry(node::Node* node, const Request* request, bool serializable,
                 node::CallOrigin* origin, Answer answer) {
  return [expirer = node->expirer(), request, serializable, origin,
          answer = std::move(answer)](const Reply& reply) {
    if (!expirer->IsBehind() || (serializable && !expirer->HoldsLocalReads())) {
      return answer(reply);
    }
    expirer->Await(*request, [origin, answer, reply](const Status& status) {
      if (!status.ok()) return reply(status);
      if (origin == nullptr) return answer(reply);
      origin->Resume([answer, reply] { answer(reply); });
    });
  };
}

}  // namespace strata::rpc
