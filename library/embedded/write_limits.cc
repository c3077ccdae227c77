#include "library/embedded/write_limits.h"

#include <string>

#include "node/common/errors.h"
#include "node/state/validate.h"

namespace strata::embed {

Status NameLimit(const Status& error,
                 const etcdserverpb::InternalRaftRequest& request,
                 const DbOptions& options) {
  if (error.reason() == Reason::kRequestTooLarge) {
    return error.WithHint("it has " + std::to_string(request.ByteSizeLong()) +
                          " bytes, and DbOptions::max_request_bytes is " +
                          std::to_string(options.max_request_bytes) +
                          "; raise the option, or write less at a time");
  }
  if (error.reason() == Reason::kTooManyOps) {
    if (options.max_txn_ops == DbOptions::kDefaultTxnOps) {
      return error.WithHint("transactions nest at most " +
                            std::to_string(node::kMaxTxnDepth) + " deep");
    }
    return error.WithHint("DbOptions::max_txn_ops is " +
                          std::to_string(options.max_txn_ops) +
                          ", and transactions nest at most " +
                          std::to_string(node::kMaxTxnDepth) +
                          " deep; raise the option, or write less at a time");
  }
  // The Db's own quota has given a hint.
  if (error.reason() == Reason::kNoSpace && error.hint().empty()) {
    return error.WithHint(
        "a prefix has reached its limit, or a member its "
        "DbOptions::quota_bytes; delete keys and compact, or raise the limit");
  }
  return error;
}

}  // namespace strata::embed
