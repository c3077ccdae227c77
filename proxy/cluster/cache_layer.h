#ifndef STRATA_PROXY_CLUSTER_CACHE_LAYER_H_
#define STRATA_PROXY_CLUSTER_CACHE_LAYER_H_

#include <memory>
#include <string>

#include "proto/rpc.pb.h"
#include "proxy/cluster/answer_cache.h"
#include "proxy/cluster/channel_layer.h"

namespace strata::proxy {

// Answers serializable reads from what the same caller was answered a moment
// ago. Whoever has changed something through here reads it from then on.
class CacheLayer : public ChannelLayer {
 public:
  CacheLayer(client::Channel* below, AnswerCache* cache)
      : ChannelLayer(below), cache_(cache) {}

  void Call(std::string_view method, std::string request,
            const client::CallTerms& terms, Done done) override;
  // Of locks and elections, which write keys too.
  std::unique_ptr<client::Stream> Open(
      std::string_view method, const client::CallTerms& terms,
      std::shared_ptr<client::StreamReader> reader) override;

 private:
  void Read(const etcdserverpb::RangeRequest& request, std::string bytes,
            const client::CallTerms& terms, const Done& done);

  AnswerCache* const cache_;
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_CLUSTER_CACHE_LAYER_H_
