#include "extras/proxy/watch/watch_proxy.h"

#include <utility>

#include "base/limits.h"
#include "extras/proxy/watch/watch_call.h"

namespace strata::proxy {

WatchProxy::WatchProxy(client::Channel* channel, const Callers* callers,
                       uint64_t max_request_bytes, Logger* logger)
    : callers_(callers),
      deps_{
          .channel = channel,
          .logger = logger,
          .max_message_bytes = max_request_bytes + limits::kGrpcOverheadBytes},
      authorizer_(channel) {}

WatchProxy::~WatchProxy() = default;

rpc::StreamMethod WatchProxy::Watch() {
  return {"/etcdserverpb.Watch/Watch",
          [this](std::shared_ptr<rpc::StreamSink> sink) {
            return std::make_shared<WatchCall>(this, std::move(sink));
          }};
}

std::shared_ptr<Upstream> WatchProxy::UpstreamOf(const std::string& token) {
  std::erase_if(upstreams_,
                [](const auto& entry) { return entry.second.expired(); });
  std::weak_ptr<Upstream>& known = upstreams_[callers_->IdentityOf(token)];
  std::shared_ptr<Upstream> upstream = known.lock();
  if (upstream == nullptr) {
    upstream = std::make_shared<Upstream>(&deps_);
    known = upstream;
  }
  return upstream;
}

}  // namespace strata::proxy
