#include "extras/proxy/tcp_gateway.h"

#include <map>
#include <utility>

#include "rpc/net/byte_stream.h"
#include "rpc/net/dialer.h"
#include "rpc/net/io_thread.h"
#include "rpc/net/listener.h"
#include "rpc/net/relay.h"

namespace strata::proxy {
namespace {

std::vector<EndpointShare> SharesOf(const TcpGatewayOptions& options) {
  std::vector<EndpointShare> shares;
  shares.reserve(options.endpoints.size());
  for (const GatewayEndpoint& each : options.endpoints) {
    shares.push_back(each.share);
  }
  return shares;
}

class TcpGatewayImpl : public TcpGateway {
 public:
  explicit TcpGatewayImpl(TcpGatewayOptions options)
      : options_(std::move(options)),
        picker_(SharesOf(options_), options_.random_seed),
        revivals_(options_.endpoints.size()) {}

  ~TcpGatewayImpl() override {
    thread_.Run([this] {
      listener_.reset();
      connections_.clear();
      revivals_.clear();
    });
  }

  Status Start() {
    ASSIGN_OR_RETURN(
        listener_,
        rpc::Listener::Open(options_.listen_address,
                            {.env = options_.env, .logger = options_.logger}));
    port_ = listener_->port();
    thread_.Run([this] {
      listener_->Accept(&thread_,
                        [this](int fd, const std::string&) { Accepted(fd); });
    });
    return Status::Ok();
  }

  int port() const override { return port_; }

 private:
  // A client's connection. It dials a member, and is then relayed to it.
  struct Connection {
    std::unique_ptr<rpc::ByteStream> client;
    std::vector<bool> tried;
    std::unique_ptr<rpc::Dialer> dialer;
    std::unique_ptr<rpc::Relay> relay;
  };
  // Probes an endpoint that is in backoff.
  struct Revival {
    std::unique_ptr<rpc::Deadline> retry_timer;
    std::unique_ptr<rpc::Dialer> dialer;
  };
  using Dialled = StatusOr<std::unique_ptr<rpc::ByteStream>>;

  std::unique_ptr<rpc::Dialer> Dial(size_t endpoint, rpc::Dialer::Done done) {
    rpc::Endpoint address = options_.endpoints[endpoint].address;
    address.tls = false;  // TLS is between the client and the member
    return rpc::Dialer::Start(&thread_, address,
                              /*tls=*/nullptr,
                              {.timeout = options_.connect_timeout},
                              std::move(done));
  }

  void Accepted(int fd) {
    const uint64_t id = ++last_connection_;
    Connection& connection = connections_[id];
    connection.client = rpc::NewPlainStream(&thread_, fd);
    connection.tried.resize(picker_.size());
    TryNext(id);
  }

  void TryNext(uint64_t id) {
    Connection& connection = connections_.at(id);
    const std::optional<size_t> endpoint = picker_.Pick(connection.tried);
    if (!endpoint.has_value()) {
      connections_.erase(id);
      return;
    }
    connection.tried[*endpoint] = true;
    connection.dialer = Dial(*endpoint, [this, id, endpoint](Dialled member) {
      if (!member.ok()) {
        Rest(*endpoint, member.status());
        return TryNext(id);
      }
      Revive(*endpoint);
      Join(id, std::move(*member));
    });
  }

  void Join(uint64_t id, std::unique_ptr<rpc::ByteStream> member) {
    Connection& connection = connections_.at(id);
    connection.relay = std::make_unique<rpc::Relay>(
        &thread_, std::move(connection.client), std::move(member),
        [this, id] { connections_.erase(id); });
    connection.relay->Start();
  }

  void Rest(size_t endpoint, const Status& why) {
    if (!picker_.IsAlive(endpoint)) return;
    picker_.SetAlive(endpoint, false);
    options_.logger->Warn(
        "deactivated endpoint",
        {{"address", options_.endpoints[endpoint].address.name},
         {"error", why}});
    Revival& revival = revivals_[endpoint];
    revival.retry_timer = std::make_unique<rpc::Deadline>(
        &thread_, [this, endpoint] { TryToRevive(endpoint); });
    revival.retry_timer->Set(options_.retry_delay);
  }

  void TryToRevive(size_t endpoint) {
    revivals_[endpoint].dialer =
        Dial(endpoint, [this, endpoint](Dialled member) {
          if (member.ok()) return Revive(endpoint);
          if (picker_.IsAlive(endpoint)) return;
          revivals_[endpoint].retry_timer->Set(options_.retry_delay);
        });
  }

  void Revive(size_t endpoint) {
    if (picker_.IsAlive(endpoint)) return;
    picker_.SetAlive(endpoint, true);
    revivals_[endpoint].retry_timer->Clear();
    options_.logger->Info(
        "activated", {{"address", options_.endpoints[endpoint].address.name}});
  }

  const TcpGatewayOptions options_;
  rpc::IoThread thread_{"gateway"};
  int port_ = 0;

  // Bound to the thread.
  std::unique_ptr<rpc::Listener> listener_;
  EndpointPicker picker_;
  std::vector<Revival> revivals_;  // by endpoint
  std::map<uint64_t, Connection> connections_;
  uint64_t last_connection_ = 0;
};

}  // namespace

StatusOr<std::unique_ptr<TcpGateway>> TcpGateway::Start(
    TcpGatewayOptions options) {
  auto gateway = std::make_unique<TcpGatewayImpl>(std::move(options));
  RETURN_IF_ERROR(gateway->Start());
  return gateway;
}

}  // namespace strata::proxy
