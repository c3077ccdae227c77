#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "node/node.h"

namespace strata::server {

// Whether a member that listens can serve all calls: it knows a leader, the
// cluster knows where clients find it, and it votes if it was added as a voter.
bool IsReady(const node::Node& node,
             const std::vector<std::string>& client_urls);

// Whether the node has every write from before its first start, also after a
// restart. It has once it has applied the entry that publishes its client URLs.
// Unlike rpc::HasJoined, this is also false for a founder that starts late.
bool HasCopy(const node::Node& node);

// Waits until IsReady.
class Readiness {
 public:
  // `ready` is called once, on `loop`. `node`, `loop` and whatever `ready` uses
  // must outlive this object.
  Readiness(const node::Node* node, std::vector<std::string> client_urls,
            Loop* loop, std::function<void()> ready);
  // `ready` is not called after this returns. Must not run on the loop.
  ~Readiness();

 private:
  struct State;

  const std::shared_ptr<State> state_;
};

}  // namespace strata::server
