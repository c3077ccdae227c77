#include "member/waiting_ports.h"

#include <algorithm>
#include <utility>

#include "rpc/http/access.h"

namespace strata::member {
namespace {

rpc::HttpRoute TextRoute(std::string path, int status,
                         std::function<std::string()> text) {
  return rpc::WholeBodyRoute(
      std::move(path), 0,
      [status, text = std::move(text)](const rpc::HttpRequest&,
                                       const std::string&,
                                       const rpc::HttpReply& reply) {
        reply({.status = status,
               .headers = {{"Content-Type", "text/plain; charset=utf-8"}},
               .body = text()});
      });
}

}  // namespace

WaitingPorts::WaitingPorts(const ServerOptions* options,
                           const std::function<std::string()>& reason,
                           std::function<std::string()> metrics)
    : options_(options),
      server_(rpc::HttpServer::New(
          &thread_,
          rpc::WithAccess(options->http.access,
                          {TextRoute("/livez", 200, [] { return "ok\n"; }),
                           TextRoute("/readyz", 503, reason),
                           TextRoute("/health", 503, reason),
                           TextRoute("/metrics", 200, std::move(metrics))}))) {}

WaitingPorts::~WaitingPorts() {
  if (front_ != nullptr) front_->Shutdown();
  server_->Shutdown(Duration::zero());
}

Status WaitingPorts::Listen(const std::vector<ListenUrl>& urls,
                            rpc::TlsContext* tls, Logger* logger) {
  std::vector<rpc::FrontAddress> addresses;
  for (const ListenUrl& url : urls) {
    auto at =
        std::ranges::find(addresses, url.address, &rpc::FrontAddress::address);
    if (at == addresses.end()) {
      at = addresses.insert(
          at, {.address = url.address, .http = server_.get(), .plain = false});
    }
    at->plain |= !url.tls;
    if (url.tls) at->tls = tls;
  }
  if (addresses.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(front_, rpc::Front::Start(
                               &thread_,
                               {.listen = {.env = Env::Posix(),
                                           .logger = logger,
                                           .reuse_port = options_->reuse_port}},
                               addresses));
  return Status::Ok();
}

}  // namespace strata::member
