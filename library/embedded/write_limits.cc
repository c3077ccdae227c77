#include "library/embedded/write_limits.h"

#include <string>

#include "base/format.h"
#include "node/common/errors.h"
#include "node/state/validate.h"

namespace strata::embed {
namespace {

Status NameLimitOf(const Status& error, uint64_t request_bytes,
                   const DbOptions& options) {
  if (error.reason() == Reason::kRequestTooLarge) {
    return error.WithHint(
        Format("it has {} bytes, and DbOptions::max_request_bytes is {}; raise "
               "the option, or write less at a time",
               request_bytes, options.max_request_bytes));
  }
  if (error.reason() == Reason::kTooManyOps) {
    if (options.max_txn_ops == DbOptions::kDefaultTxnOps) {
      return error.WithHint(
          Format("transactions nest at most {} deep", node::kMaxTxnDepth));
    }
    return error.WithHint(
        Format("DbOptions::max_txn_ops is {}, and transactions nest at most {} "
               "deep; raise the option, or write less at a time",
               options.max_txn_ops, node::kMaxTxnDepth));
  }
  // The Db's own quota has given a hint.
  if (error.reason() == Reason::kNoSpace && error.hint().empty()) {
    return error.WithHint(
        "a prefix has reached its limit, or a member its "
        "DbOptions::quota_bytes; delete keys and compact, or raise the limit");
  }
  return error;
}

}  // namespace

Status NameLimit(const Status& error,
                 const etcdserverpb::InternalRaftRequest& request,
                 const DbOptions& options) {
  return NameLimitOf(error, request.ByteSizeLong(), options);
}

Status CheckPlainLimits(uint64_t count, std::string_view ops,
                        const DbOptions& options) {
  if (count > options.max_txn_ops)
    return NameLimitOf(errors::TooManyOps(), ops.size(), options);
  if (ops.size() > options.max_request_bytes)
    return NameLimitOf(errors::RequestTooLarge(), ops.size(), options);
  return Status::Ok();
}

}  // namespace strata::embed
