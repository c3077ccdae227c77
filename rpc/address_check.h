#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "rpc/net/io_thread.h"
#include "rpc/x509/identity.h"

namespace strata::rpc {

// etcd's check of a peer's certificate against the address it connects from.
// It passes if the certificate has no DNS or IP SANs, if the address is one of
// its IP SANs, if the address resolves back to one of its DNS SANs (wildcards
// included), or if one of those resolves to the address.
//
// Lookups run on a bounded number of other threads; concurrent checks of one
// certificate and address share a thread. Bound to the IoThread.
class AddressCheck {
 public:
  using Done = std::function<void(const Status&)>;

  explicit AddressCheck(IoThread* thread);
  // Does not wait for lookups; no `done` is called afterwards.
  ~AddressCheck();

  // `peer` is "host:port"; the peer of a unix socket always passes. Calls
  // `done` once: inline, unless it needs a lookup.
  void Check(const x509::Identity& identity, const std::string& peer,
             Done done);

 private:
  struct Owner;
  using Query = std::pair<std::string, std::vector<std::string>>;  // IP, SANs

  void Finish(const Query& query, const Status& status);

  // Shared with the lookup threads, which may outlive this object.
  const std::shared_ptr<Owner> owner_;
  std::map<Query, std::vector<Done>> waiting_;
};

}  // namespace strata::rpc
