// The calls of node/cluster/rejoin/protocol.h in the simulated network. They
// pass through their encoding, as on a real one.

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "tests/correctness/sim/network.h"

namespace strata::sim {

class SimRejoinNetwork final : public node::rejoin::Network {
 public:
  using Rejoin = node::rejoin::Rejoin;
  using Urls = node::rejoin::Urls;

  SimRejoinNetwork(sim::Network* network, MemberId self)
      : network_(network), self_(self) {}

  void Describe(
      const Urls& member,
      std::function<void(StatusOr<node::rejoin::PeerState>)> done) override {
    Call(
        member.front(), std::chrono::seconds(2),
        [](Rejoin* rejoin, const Reply& reply) {
          rejoin->Describe(
              [reply](const auto& state) { reply(Encode(state)); });
        },
        [done](const StatusOr<std::string>& text) {
          if (!text.ok()) return done(text.status());
          done(node::rejoin::DecodePeerState(*text));
        });
  }

  void Apply(
      const Urls& leader, const node::rejoin::Application& application,
      std::function<void(StatusOr<node::rejoin::Admission>)> done) override {
    Call(
        leader.front(), std::chrono::seconds(8),
        [text = Encode(application)](Rejoin* rejoin, const Reply& reply) {
          rejoin->Apply(node::rejoin::DecodeApplication(text).value(),
                        /*certified=*/true, [reply](const auto& admission) {
                          reply(node::rejoin::Encode(admission));
                        });
        },
        [done](const StatusOr<std::string>& text) {
          if (!text.ok()) return done(text.status());
          done(node::rejoin::DecodeAdmission(*text));
        });
  }

 private:
  using Reply = std::function<void(const StatusOr<std::string>&)>;

  // The caller may be destroyed when the request arrives, so nothing captures
  // it.
  void Call(const std::string& url, Duration timeout,
            const std::function<void(Rejoin*, const Reply&)>& serve,
            Reply done) {
    sim::Network* const network = network_;
    const Reply once = [pending = std::make_shared<Reply>(std::move(done))](
                           const StatusOr<std::string>& result) {
      if (const Reply first = std::exchange(*pending, nullptr)) first(result);
    };
    network->loop_->After(timeout,
                          [once] { once(UnavailableError("timed out")); });
    const auto arrive = [network, self = self_, url, serve, once] {
      const auto port = network->rejoin_ports_[url];
      if (network->IsCut(self, port.host) || network->Lost()) return;
      const Reply reply = [=](const StatusOr<std::string>& result) {
        if (network->IsCut(port.host, self) || network->Lost()) return;
        network->loop_->After(network->DrawDelay(), [=] { once(result); });
      };
      if (port.rejoin == nullptr) return reply(NotFoundError("refused"));
      serve(port.rejoin, reply);
    };
    network->loop_->After(network->DrawDelay(), arrive);
    if (network->random_.Below(1000) < network->faults_.repeated) {
      // Late enough to meet the caller's successor.
      network->loop_->After(
          std::chrono::milliseconds(network->random_.Below(10'000)), arrive);
    }
  }

  sim::Network* const network_;
  const MemberId self_;
};

std::unique_ptr<node::rejoin::Network> Network::NewRejoinNetwork(
    MemberId self) {
  return std::make_unique<SimRejoinNetwork>(this, self);
}

void Network::SetRejoin(const std::string& url, MemberId member,
                        node::rejoin::Rejoin* rejoin) {
  rejoin_ports_[url] = {.host = HostOf(member), .rejoin = rejoin};
}

void Network::ReportCaller(MemberId from, MemberId to) {
  node::rejoin::Urls caller;
  node::rejoin::Rejoin* called = nullptr;
  for (const auto& [url, port] : rejoin_ports_) {
    if (port.host == HostOf(from)) caller = {url};
    if (port.host == HostOf(to)) called = port.rejoin;
  }
  if (called != nullptr) called->Dialed(caller);
}

}  // namespace strata::sim
