#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "extras/proxy/cluster/channel_layer.h"

namespace strata::proxy {

// Implements --experimental-serializable-ordering. If a lagging member serves a
// serializable read at a revision below one that the proxy has already seen,
// the read is repeated as a linearizable one.
class OrderLayer : public ChannelLayer {
 public:
  explicit OrderLayer(client::Channel* below) : ChannelLayer(below) {}

  void Call(std::string_view method, std::string request,
            const client::CallSettings& settings, Done done) override;

 private:
  // Records the response's revision. Returns false if it is stale.
  bool See(const std::string& answer);

  std::atomic<int64_t> seen_ = 0;  // the highest revision
};

}  // namespace strata::proxy
