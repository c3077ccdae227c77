#include "rpc/discovery/srv_cluster.h"

#include <map>
#include <set>
#include <utility>

#include "base/format.h"
#include "rpc/net/address.h"
#include "rpc/net/endpoint.h"

namespace strata::discovery {
namespace {

// One attempt to find the cluster in DNS.
class Finder {
 public:
  Finder(Dns* dns, const SrvRequest& request, Logger* logger)
      : dns_(dns), request_(request), logger_(logger) {}

  // Resolves this member's addresses, to recognize it among the records.
  Status ResolveSelf() {
    for (const std::string& url : request_.advertise_peer_urls) {
      ASSIGN_OR_RETURN(const rpc::Endpoint parsed,
                       rpc::ParseEndpoint(url, false));
      ASSIGN_OR_RETURN(const auto addresses, dns_->LookupHost(parsed.host));
      for (const std::string& address : addresses) {
        self_[rpc::JoinHostPort(address, std::to_string(parsed.port))] =
            parsed.tls ? "https" : "http";
      }
    }
    return Status::Ok();
  }

  // Adds the service's records. Returns an error if none is usable.
  Status Add(const std::string& scheme, const std::string& service) {
    const std::string name = "_" + service + "._tcp." + request_.domain;
    ASSIGN_OR_RETURN(const auto records, dns_->LookupSrv(name));
    Status last;
    size_t found = 0;
    for (const SrvRecord& record : records) {
      Status added = AddRecord(scheme, name, record);
      if (added.ok()) {
        ++found;
      } else {
        logger_->Warn("ignoring an SRV record",
                      {{"target", record.target}, {"error", added}});
        last = std::move(added);
      }
    }
    return found == 0 ? last : Status::Ok();
  }

  const std::string& cluster() const { return cluster_; }
  bool found_self() const { return found_self_; }

 private:
  Status AddRecord(const std::string& scheme, const std::string& service,
                   const SrvRecord& record) {
    const std::string port = std::to_string(record.port);
    ASSIGN_OR_RETURN(const auto addresses, dns_->LookupHost(record.target));
    std::string name;
    const std::string url =
        scheme + "://" + rpc::JoinHostPort(record.target, port);
    for (const std::string& address : addresses) {
      const auto self = self_.find(rpc::JoinHostPort(address, port));
      if (self == self_.end()) continue;
      if (self->second != scheme) {
        return FailedPreconditionError(
            Format("bootstrap at {} from DNS for {} has scheme mismatch with "
                   "expected peer {}://{}",
                   url, service, self->second, self->first));
      }
      name = request_.name;
      found_self_ = true;
    }
    if (name.empty()) name = std::to_string(unnamed_++);
    cluster_ += (cluster_.empty() ? "" : ",") + name + "=" + url;
    logger_->Info("got bootstrap from DNS for etcd-server",
                  {{"node", name + "=" + url}});
    return Status::Ok();
  }

  Dns* const dns_;
  const SrvRequest& request_;
  Logger* const logger_;
  std::map<std::string, std::string> self_;  // address -> scheme
  std::string cluster_;
  bool found_self_ = false;
  int unnamed_ = 0;
};

}  // namespace

StatusOr<std::string> FindSrvCluster(Dns* dns, const SrvRequest& request,
                                     Logger* logger) {
  Finder finder(dns, request, logger);
  RETURN_IF_ERROR(finder.ResolveSelf());
  const std::string suffix =
      request.service_suffix.empty() ? "" : "-" + request.service_suffix;
  const Status secure = finder.Add("https", "etcd-server-ssl" + suffix);
  const Status plain = finder.Add("http", "etcd-server" + suffix);
  if (finder.cluster().empty()) {
    return FailedPreconditionError(
        Format("error querying DNS SRV records for _etcd-server-ssl{} {}; "
               "error querying DNS SRV records for _etcd-server{} {}",
               suffix, secure.message(), suffix, plain.message()));
  }
  if (!finder.found_self()) {
    return FailedPreconditionError(Format(
        "cannot find local etcd member \"{}\" in SRV records", request.name));
  }
  return finder.cluster();
}

}  // namespace strata::discovery
