#include "extras/proxy/discovery.h"

#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "base/format.h"
#include "rpc/net/address.h"
#include "rpc/net/dialer.h"
#include "rpc/net/endpoint.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/tls.h"

namespace strata::proxy {
namespace {

constexpr Duration kDialTimeout = std::chrono::seconds(5);

Status Add(discovery::Dns* dns, const std::string& scheme,
           const std::string& name, std::vector<FoundEndpoint>* found) {
  ASSIGN_OR_RETURN(const auto records, dns->LookupSrv(name));
  for (const discovery::SrvRecord& record : records) {
    // The final dot keeps the resolver's search list from changing the name.
    const bool numeric =
        rpc::Resolve(record.target, "", /*numeric_only=*/true).ok();
    const std::string host = record.target + (numeric ? "" : ".");
    found->push_back(
        {.url = scheme + "://" +
                rpc::JoinHostPort(host, std::to_string(record.port)),
         .share = {.priority = record.priority, .weight = record.weight}});
  }
  return Status::Ok();
}

// Checks that a TLS handshake with the endpoint succeeds.
Status Dial(rpc::IoThread* thread, const std::string& url,
            rpc::TlsContext* tls) {
  ASSIGN_OR_RETURN(const rpc::Endpoint endpoint,
                   rpc::ParseEndpoint(url, /*tls=*/true));
  if (!endpoint.tls) return InvalidArgumentError("is insecure");
  std::promise<Status> dialled;
  std::unique_ptr<rpc::Dialer> dialer;
  thread->Run([&] {
    dialer = rpc::Dialer::Start(
        thread, endpoint, tls, {.timeout = kDialTimeout},
        [&](const auto& stream) { dialled.set_value(stream.status()); });
  });
  Status status = dialled.get_future().get();
  thread->Run([&] { dialer.reset(); });
  return status;
}

}  // namespace

StatusOr<std::vector<FoundEndpoint>> FindClientEndpoints(
    discovery::Dns* dns, const std::string& domain, const std::string& suffix) {
  const std::string end =
      (suffix.empty() ? "" : "-" + suffix) + "._tcp." + domain;
  std::vector<FoundEndpoint> found;
  const Status secure = Add(dns, "https", "_etcd-client-ssl" + end, &found);
  const Status plain = Add(dns, "http", "_etcd-client" + end, &found);
  if (!secure.ok() && !plain.ok()) {
    return NotFoundError(Format("dns lookup errors: {} and {}",
                                secure.message(), plain.message()));
  }
  return found;
}

StatusOr<std::vector<FoundEndpoint>> KeepSecure(
    std::vector<FoundEndpoint> endpoints, const std::string& domain,
    const std::string& ca_file, Env* env, Logger* logger) {
  ASSIGN_OR_RETURN(const std::unique_ptr<rpc::TlsContext> tls,
                   rpc::TlsContext::Make({.trusted_ca_file = ca_file,
                                          .server_name = domain,
                                          .client_only = true},
                                         env, logger));
  rpc::IoThread thread("discovery");
  std::vector<FoundEndpoint> secure;
  for (FoundEndpoint& endpoint : endpoints) {
    const Status status = Dial(&thread, endpoint.url, tls.get());
    if (status.ok()) {
      secure.push_back(std::move(endpoint));
    } else {
      logger->Warn("ignoring a discovered endpoint",
                   {{"endpoint", endpoint.url}, {"error", status}});
    }
  }
  return secure;
}

}  // namespace strata::proxy
