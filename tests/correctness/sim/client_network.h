#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "rpc/channel/connection.h"
#include "rpc/services.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {

// The network between clients and a simulated cluster. Members serve the real
// services, and the endpoint "http://m1:1" is the member named m1, as is the
// URL that m1 advertises. Connections break at random: before, while or after a
// member handles a call.
class ClientNetwork {
 public:
  ClientNetwork(Cluster* cluster, uint64_t seed);
  ~ClientNetwork();

  // For one client, on its loop.
  std::unique_ptr<client::Connector> NewConnector(Loop* loop);
  // Call before a member is killed.
  void GoesDown(Member* member);
  // One in `one_in` calls breaks its connection; 0: none.
  void SetBreaks(uint64_t one_in) { breaks_ = one_in; }

  // Whether a member still works on a call, even one whose client has given up.
  bool HasUnansweredCalls() const;

  uint64_t broken() const { return broken_; }

 private:
  class Connector;
  class Connection;
  class ServerStream;
  friend class ServerStream;

  // A member's services, from one start until it stops.
  struct Served {
    explicit Served(SimWorld* world, node::Node* node);

    std::unique_ptr<SimLoop> worker, claims;
    std::unique_ptr<rpc::Services> services;
    // Shared with the replies, which may outlive the services.
    const std::shared_ptr<int> unanswered = std::make_shared<int>(0);
    std::map<std::string, rpc::UnaryMethod, std::less<>> methods;
    std::map<std::string, rpc::StreamMethod, std::less<>> streams;
  };

  Member* Find(const std::string& name);
  // Null: it is down.
  Served* At(Member* member);
  Duration Delay() {
    return std::chrono::microseconds(random_.Between(50, 2000));
  }
  bool BreaksNow() { return breaks_ > 0 && random_.OneIn(breaks_); }

  Cluster* const cluster_;
  Random random_;
  std::unique_ptr<SimLoop> loop_;  // where members' ports are
  std::map<Member*, std::unique_ptr<Served>> served_;
  // In the order of their creation, because addresses differ between runs.
  std::vector<Connection*> connections_;
  // The streams that members serve, including those of closed connections.
  std::map<Member*, std::vector<std::weak_ptr<ServerStream>>> streams_;
  uint64_t breaks_ = 0;
  uint64_t broken_ = 0;
};

}  // namespace strata::sim
