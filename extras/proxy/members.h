#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/lifetime.h"
#include "base/logger.h"
#include "rpc/api/stream.h"
#include "rpc/channel/channel.h"
#include "rpc/channel/renewals.h"

// The member list that clients get names the proxies, so that clients that sync
// their endpoints keep using them. Proxies register under --resolver-prefix, in
// etcd's format:
//   PREFIX/ADDRESS  {"Op":0,"Addr":"ADDRESS","Metadata":"{\"name\":\"HOST\"}"}
namespace strata::proxy {

struct AdvertiseOptions {
  std::string address = {};  // --advertise-client-url
  std::string prefix = {};   // --resolver-prefix; empty: no registration
  int64_t ttl_seconds = 0;   // --resolver-ttl
  std::string host_name = {};
};

// Cluster/MemberList: the proxies that are registered, or only this one.
// REQUIRES: options.address is not empty
rpc::StreamMethod MemberListMethod(client::Channel* channel,
                                   const AdvertiseOptions& options);

// Keeps this proxy registered under a lease, which it renews after a third of
// the TTL. Bound to the channel's thread.
class Registration {
 public:
  // Starts registering immediately.
  Registration(client::Channel* channel, AdvertiseOptions options,
               Logger* logger);
  // The registration remains until lease() expires or is revoked.
  ~Registration();

  int64_t lease() const { return lease_; }  // 0: there is none

 private:
  void Begin();
  void Granted(const StatusOr<std::string>& answer);
  void Put();
  void Keep();
  void Failed(const Status& why);

  client::Channel* const channel_;
  const AdvertiseOptions options_;
  Logger* const logger_;
  int64_t lease_ = 0;
  std::unique_ptr<client::LeaseKeeper> keeper_;
  Loop::TimerId timer_ = 0;
  Lifetime lifetime_;
};

}  // namespace strata::proxy
