#ifndef STRATA_PROXY_CLUSTER_TERMS_H_
#define STRATA_PROXY_CLUSTER_TERMS_H_

#include <string_view>

#include "client/channel.h"
#include "client/refusals.h"
#include "rpc/api/stream.h"

namespace strata::proxy {

// For a call in the name of whoever `token` is; empty: of nobody.
inline client::CallTerms TermsFor(std::string_view token) {
  using As = client::CallTerms::As;
  return {.as = token.empty() ? As::kNobody : As::kToken,
          .token = std::string(token)};
}

// For passing on a client's call: as itself, and with its own time.
inline client::CallTerms TermsOf(const rpc::StreamSink& call) {
  client::CallTerms terms = TermsFor(call.credentials().token);
  const rpc::CallMetadata metadata = call.metadata();
  terms.needs_leader = metadata.asks_for_leader;
  terms.timeout = metadata.timeout.value_or(Duration::zero());
  return terms;
}

// Whether it is about the cluster, and not about what was asked of it: the
// same may be answered later.
inline bool IsPassing(const Status& status) {
  switch (status.code()) {
    case Code::kUnavailable:
    case Code::kDeadlineExceeded:
    case Code::kCanceled:
    case Code::kResourceExhausted:
    case Code::kAborted:
      return true;
    default:
      return client::IsLearnerRefusal(status);
  }
}

}  // namespace strata::proxy

#endif  // STRATA_PROXY_CLUSTER_TERMS_H_
