#ifndef STRATA_PROXY_CLUSTER_PREFIX_LAYER_H_
#define STRATA_PROXY_CLUSTER_PREFIX_LAYER_H_

#include <memory>
#include <string>
#include <utility>

#include "proxy/cluster/channel_layer.h"
#include "proxy/cluster/key_prefix.h"

namespace strata::proxy {

// Shows above it nothing but the keys with a prefix, and those without it.
class PrefixLayer : public ChannelLayer {
 public:
  PrefixLayer(client::Channel* below, std::string prefix)
      : ChannelLayer(below), prefix_(std::move(prefix)) {}

  void Call(std::string_view method, std::string request,
            const client::CallTerms& terms, Done done) override;
  std::unique_ptr<client::Stream> Open(
      std::string_view method, const client::CallTerms& terms,
      std::shared_ptr<client::StreamReader> reader) override;

 private:
  const KeyPrefix prefix_;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_CLUSTER_PREFIX_LAYER_H_
