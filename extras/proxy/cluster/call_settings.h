#pragma once

#include <string_view>

#include "rpc/api/stream.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/refusals.h"

namespace strata::proxy {

// Options for a call with `token`; anonymous if that is empty.
inline client::CallSettings SettingsFor(std::string_view token) {
  using As = client::CallSettings::As;
  return {.as = token.empty() ? As::kNobody : As::kToken,
          .token = std::string(token)};
}

// Options that forward a client's call with its token and deadline.
inline client::CallSettings SettingsOf(const rpc::StreamSink& call) {
  client::CallSettings settings = SettingsFor(call.credentials().token);
  const rpc::CallMetadata metadata = call.metadata();
  settings.needs_leader = metadata.asks_for_leader;
  settings.timeout = metadata.timeout.value_or(Duration::zero());
  return settings;
}

// Whether the cluster's state, not the request, caused the error, so that a
// retry may succeed.
inline bool IsTransient(const Status& status) {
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
