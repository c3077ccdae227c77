#include "server/waiting_ports.h"

#include <algorithm>
#include <utility>

#include "rpc/api/all_methods.h"
#include "rpc/gateway/codes.h"
#include "rpc/http/access.h"
#include "rpc/http/text.h"

namespace strata::server {
namespace {

rpc::HttpRoute TextRoute(std::string path, int status,
                         std::function<std::string()> text) {
  return rpc::WholeBodyRoute(
      std::move(path), 0,
      [status, text = std::move(text)](const rpc::HttpRequest&,
                                       const std::string&,
                                       const rpc::HttpReply& reply) {
        reply(
            {.status = status, .headers = {rpc::PlainText()}, .body = text()});
      });
}

std::vector<rpc::HttpRoute> WaitingRoutes(
    const ServerOptions& options, const std::function<std::string()>& reason,
    std::function<std::string()> metrics) {
  const auto refuse = [reason](const rpc::HttpRequest&, const std::string&,
                               const rpc::HttpReply& reply) {
    reply(rpc::GatewayError(UnavailableError(reason()), Level::V3_5()));
  };
  return rpc::WithAccess(
      options.http.access,
      {TextRoute("/livez", 200, [] { return "ok\n"; }),
       TextRoute("/metrics", 200, std::move(metrics)),
       rpc::WholeBodyRoute("/v3/", options.grpc.max_request_bytes, refuse),
       TextRoute("/", 503, [reason] { return reason() + "\n"; })});
}

}  // namespace

WaitingPorts::WaitingPorts(const ServerOptions* options,
                           std::function<std::string()> reason,
                           std::function<std::string()> metrics)
    : options_(options),
      reason_(std::move(reason)),
      server_(rpc::HttpServer::New(
          &thread_, WaitingRoutes(*options, reason_, std::move(metrics)))) {}

WaitingPorts::~WaitingPorts() {
  if (mux_ != nullptr) mux_->Shutdown();
  if (grpc_ != nullptr) grpc_->Shutdown(Duration::zero());
  server_->Shutdown(Duration::zero());
}

Status WaitingPorts::Listen(const std::vector<ListenUrl>& urls, Grpc grpc,
                            rpc::TlsContext* tls, Logger* logger) {
  if (grpc == Grpc::kUnavailable) {
    const auto refusal = [this] { return UnavailableError(reason_()); };
    ASSIGN_OR_RETURN(grpc_,
                     rpc::GrpcServer::Start(options_->grpc, {},
                                            rpc::RefuseAllMethods(refusal)));
  }
  std::vector<rpc::PortMuxAddress> addresses;
  for (const ListenUrl& url : urls) {
    auto at = std::ranges::find(addresses, url.address,
                                &rpc::PortMuxAddress::address);
    if (at == addresses.end()) {
      at = addresses.insert(
          at, {.address = url.address, .http = server_.get(), .plain = false});
    }
    at->plain |= !url.tls;
    if (url.tls) at->tls = tls;
    if (std::ranges::count(options_->client_urls, url.address,
                           &ListenUrl::address) > 0) {
      at->grpc = grpc_.get();
    }
  }
  if (addresses.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(mux_, rpc::PortMux::Start(
                             &thread_,
                             {.listen = {.env = Env::Posix(),
                                         .logger = logger,
                                         .reuse_port = options_->reuse_port}},
                             addresses));
  return Status::Ok();
}

}  // namespace strata::server
