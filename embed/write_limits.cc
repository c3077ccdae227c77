#include "embed/write_limits.h"

#include <string>

#include "base/limits.h"
#include "server/errors.h"
#include "server/state/validate.h"

namespace strata::embed {

Status NameLimit(const Status& error,
                 const etcdserverpb::InternalRaftRequest& request,
                 const DbOptions& options) {
  if (error == errors::RequestTooLarge()) {
    return InvalidArgumentError(error.message() + ": it has " +
                                std::to_string(request.ByteSizeLong()) +
                                " bytes, and DbOptions::max_request_bytes is " +
                                std::to_string(options.max_request_bytes) +
                                "; raise the option, or write less at a time");
  }
  if (error == errors::TooManyOps()) {
    return InvalidArgumentError(
        error.message() + ": DbOptions::max_txn_ops is " +
        std::to_string(options.max_txn_ops) +
        ", and transactions nest at most " +
        std::to_string(server::kMaxTxnDepth) +
        " deep; raise the option, or write less at a time");
  }
  return error;
}

Status NameChangedLimit(const Status& error,
                        const etcdserverpb::InternalRaftRequest& request,
                        const DbOptions& options) {
  Status named = NameLimit(error, request, options);
  const bool changed =
      error == errors::TooManyOps()
          ? options.max_txn_ops != limits::kMaxTxnOps
          : options.max_request_bytes != limits::kMaxRequestBytes;
  if (changed || named == error) return named;
  options.logger->Warn("refused a write", {{"error", named}});
  return error;
}

}  // namespace strata::embed
