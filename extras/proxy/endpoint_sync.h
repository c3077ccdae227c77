#pragma once

#include <string>

#include "base/lifetime.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "rpc/channel/channel.h"

namespace strata::proxy {

// Periodically sets a channel's endpoints to the client URLs of the voting
// members. Lists them as the channel's user, if it has one. Bound to the
// channel's thread.
class EndpointSync {
 public:
  EndpointSync(client::Channel* channel, Duration interval, Logger* logger);
  ~EndpointSync();

 private:
  void AskLater();
  void Ask();
  Status Take(const StatusOr<std::string>& answer);

  client::Channel* const channel_;
  const Duration interval_;
  Logger* const logger_;
  Loop::TimerId timer_ = 0;
  Lifetime lifetime_;
};

}  // namespace strata::proxy
