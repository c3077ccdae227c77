#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/random.h"
#include "base/testing/sim_loop.h"
#include "node/node.h"
#include "raft/shell/transport.h"

namespace strata::sim {

class UrlTransport;

// A network on which members find each other by URL, as rpc/peer does: they
// dial streams, greet, and post messages to a peer that has dialed none. Unlike
// on Network, several processes may have the same member id.
class UrlNetwork {
 public:
  // Sees each message that a node is given, if its sender still runs.
  using Observer = std::function<void(node::Node* from, node::Node* to,
                                      const raft::Message&)>;

  UrlNetwork(SimWorld* world, uint64_t seed, Observer observer);

  // For one life of the process at `url`.
  std::unique_ptr<raft::Transport> NewTransport(const std::string& url);
  std::unique_ptr<node::LeaderClient> NewLeaderClient(const std::string& url);
  void Serve(const std::string& url, node::Node* node);

  // REQUIRES: a node runs at `url`.
  raft::Handshake* HandshakeAt(const std::string& url) const;

  void Isolate(const std::string& url) { isolated_.insert(url); }
  void Heal() { isolated_.clear(); }
  // The process at `url` can dial others, but cannot be dialed, as behind NAT.
  void Hide(const std::string& url) { hidden_.insert(url); }

 private:
  friend class UrlTransport;
  friend class UrlLeaderClient;

  // Null if no process can be reached.
  UrlTransport* Reach(const std::string& from, const std::string& to) const;
  // Runs `function` after a network delay, unless `owner` is destroyed by then.
  void Later(std::weak_ptr<const void> owner, std::function<void()> function);

  Random random_;
  const Observer observer_;
  const std::unique_ptr<SimLoop> loop_;
  std::map<std::string, UrlTransport*> ports_;
  std::set<std::string> isolated_;
  std::set<std::string> hidden_;
};

}  // namespace strata::sim
