#pragma once

#include <memory>
#include <string>

#include "extras/proxy/cluster/answer_cache.h"
#include "extras/proxy/cluster/channel_layer.h"
#include "node/proto/rpc.pb.h"

namespace strata::proxy {

// Serves serializable reads from the same caller's recent responses. A write
// through this layer invalidates the responses that it affects.
class CacheLayer : public ChannelLayer {
 public:
  CacheLayer(client::Channel* below, AnswerCache* cache)
      : ChannelLayer(below), cache_(cache) {}

  void Call(std::string_view method, std::string request,
            const client::CallSettings& settings, Done done) override;
  // For locks and elections, which also write keys.
  std::unique_ptr<client::Stream> Open(
      std::string_view method, const client::CallSettings& settings,
      std::shared_ptr<client::StreamReader> reader) override;

 private:
  void Read(const etcdserverpb::RangeRequest& request, std::string bytes,
            const client::CallSettings& settings, const Done& done);

  AnswerCache* const cache_;
};

}  // namespace strata::proxy
