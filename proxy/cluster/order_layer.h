#ifndef STRATA_PROXY_CLUSTER_ORDER_LAYER_H_
#define STRATA_PROXY_CLUSTER_ORDER_LAYER_H_

#include <atomic>
#include <cstdint>
#include <string>

#include "proxy/cluster/channel_layer.h"

namespace strata::proxy {

// --experimental-serializable-ordering: no serializable read answers from
// before what another read or a change has shown already, as members that are
// behind would. One that does is made again, linearizable.
class OrderLayer : public ChannelLayer {
 public:
  explicit OrderLayer(client::Channel* below) : ChannelLayer(below) {}

  void Call(std::string_view method, std::string request,
            const client::CallTerms& terms, Done done) override;

 private:
  // False: it is older than what was seen.
  bool See(const std::string& answer);

  std::atomic<int64_t> seen_ = 0;  // the highest revision
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_CLUSTER_ORDER_LAYER_H_
