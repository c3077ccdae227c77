#pragma once

#include <memory>
#include <string>
#include <utility>

#include "extras/proxy/cluster/channel_layer.h"
#include "extras/proxy/cluster/key_prefix.h"

namespace strata::proxy {

// Exposes only the keys that have a prefix, with that prefix stripped.
class PrefixLayer : public ChannelLayer {
 public:
  PrefixLayer(client::Channel* below, std::string prefix)
      : ChannelLayer(below), prefix_(std::move(prefix)) {}

  void Call(std::string_view method, std::string request,
            const client::CallSettings& settings, Done done) override;
  std::unique_ptr<client::Stream> Open(
      std::string_view method, const client::CallSettings& settings,
      std::shared_ptr<client::StreamReader> reader) override;

 private:
  const KeyPrefix prefix_;
};

}  // namespace strata::proxy
