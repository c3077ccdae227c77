#ifndef STRATA_PROXY_MEMBERS_H_
#define STRATA_PROXY_MEMBERS_H_

#include <cstdint>
#include <memory>
#include <string>

#include "base/logger.h"
#include "client/channel.h"
#include "client/store/renewals.h"
#include "rpc/api/stream.h"

// What clients take for the members of the cluster: the proxies themselves, so
// that they stay with them. Proxies that share a --resolver-prefix find each
// other there, as keys in the format of etcd's:
//   PREFIX/ADDRESS  {"Op":0,"Addr":"ADDRESS","Metadata":"{\"name\":\"HOST\"}"}
namespace strata::proxy {

struct AdvertiseOptions {
  std::string address = {};  // --advertise-client-url
  std::string prefix = {};   // --resolver-prefix; empty: others are not known
  int64_t ttl_seconds = 0;   // --resolver-ttl
  std::string host_name = {};
};

// Cluster/MemberList: the proxies that are registered, or only this one.
// REQUIRES: options.address is not empty
rpc::StreamMethod MemberListMethod(client::Channel* channel,
                                   const AdvertiseOptions& options);

// Keeps this proxy registered, by a lease that is renewed at a third of its
// time. Bound to the channel's thread.
class Registration {
 public:
  // Begins at once.
  Registration(client::Channel* channel, AdvertiseOptions options,
               Logger* logger);
  // What is registered is gone after its TTL, or once Lease() is revoked.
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
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace strata::proxy

#endif  // STRATA_PROXY_MEMBERS_H_
