#pragma once

#include <map>
#include <memory>
#include <string>

#include "extras/proxy/cluster/callers.h"
#include "rpc/api/stream.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/renewals.h"

namespace strata::proxy {

// Serves etcdserverpb.Lease/LeaseKeepAlive. All clients of a user share one
// stream to a member.
class KeepAlives {
 public:
  // Both outlive this.
  KeepAlives(client::Channel* channel, const Callers* callers)
      : channel_(channel), callers_(callers) {}

  // REQUIRES: its calls have ended before this object is destroyed
  rpc::StreamMethod Method();

 private:
  class Call;

  // On the channel's thread. Shared by the user's calls: the last one ends it.
  std::shared_ptr<client::Renewals> RenewalsOf(const std::string& token);

  client::Channel* const channel_;
  const Callers* const callers_;
  std::map<std::string, std::weak_ptr<client::Renewals>>
      renewals_;  // by identity
};

}  // namespace strata::proxy
