#include "rpc/channel/http2_connector.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "rpc/channel/http2_connection.h"
#include "rpc/net/tls.h"

namespace strata::client {
namespace {

// etcd disconnects clients that ping more often than every 5 s.
constexpr Duration kKeepaliveTimeMin = std::chrono::seconds(10);

class Http2Connector : public Connector {
 public:
  Http2Connector(rpc::IoThread* thread, const ClientOptions& client,
                 const Http2Options& options)
      : thread_(thread), client_(client), options_(options) {}

  // Loading the system's CA certificates takes 20 ms, so it is done on demand.
  Status PrepareTls() {
    if (tls_ != nullptr) return Status::Ok();
    ASSIGN_OR_RETURN(tls_, rpc::TlsContext::Make(ToTlsOptions(client_.tls),
                                                 client_.env, client_.logger));
    return Status::Ok();
  }

  std::shared_ptr<Connection> Connect(const rpc::Endpoint& endpoint,
                                      ConnectionEvents events) override {
    // If this fails, the handshake reports the error.
    if (endpoint.tls) PrepareTls().IgnoreError();
    auto connection = std::make_shared<Http2Connection>(
        thread_, endpoint, tls_.get(), options_, std::move(events));
    connection->Dial();
    return connection;
  }

 private:
  rpc::IoThread* const thread_;
  const ClientOptions client_;
  std::unique_ptr<rpc::TlsContext> tls_;  // null until needed
  const Http2Options options_;
};

}  // namespace

rpc::TlsOptions ToTlsOptions(const ClientTlsOptions& options) {
  return {.cert_file = options.cert_file,
          .key_file = options.key_file,
          .trusted_ca_file = options.ca_file,
          .server_name = options.server_name,
          .self_signed = options.trust_any_server,
          .client_only = true};
}

StatusOr<std::unique_ptr<Connector>> NewHttp2Connector(
    rpc::IoThread* thread, const ClientOptions& options) {
  auto connector = std::make_unique<Http2Connector>(
      thread, options,
      Http2Options{
          .dial = {.timeout = options.connect_timeout > Duration::zero()
                                  ? options.connect_timeout
                                  : Duration::max(),
                   .user_timeout = options.keepalive_timeout},
          .keepalive_time = std::max(options.keepalive_time, kKeepaliveTimeMin),
          .keepalive_timeout = options.keepalive_timeout,
          .max_message_bytes = options.max_answer_bytes});
  if (!options.tls.empty()) RETURN_IF_ERROR(connector->PrepareTls());
  return std::unique_ptr<Connector>(std::move(connector));
}

}  // namespace strata::client
