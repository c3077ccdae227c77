#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/testing/sim_loop.h"
#include "node/node.h"
#include "node/proto/raft_internal.pb.h"

namespace strata::node {

// Runs `world` until the response arrives. Returns Unavailable "no answer" if
// that takes longer than `patience`.
StatusOr<ApplyResult> ProposeAndWait(SimWorld* world, Node* node,
                                     etcdserverpb::InternalRaftRequest request,
                                     Duration patience);
// Reads `key` from the node's local store; nullopt if it is missing.
std::optional<std::string> ReadValue(Node* node, std::string_view key,
                                     Revision revision = Revision());

// A whole node in the caller's thread, on simulated loops and any Env: for
// tests. Each request runs the loops until its response arrives.
class SimNode {
 public:
  // Uses the directory "data" and small log segments, so that tests cross them.
  explicit SimNode(Env* env);
  ~SimNode();

  NodeOptions& options() { return options_; }
  // Sets the transport to the other members; takes effect at the next Open.
  void set_transport(raft::Transport* transport) { transport_ = transport; }
  // Makes the node a standby; takes effect at the next Open.
  void set_source(EntrySource* source) { source_ = source; }
  Status Open();
  // As a kill -9: what was posted is dropped, nothing is flushed.
  void Kill();

  // Returns the result, or Unavailable "no answer" after a simulated timeout.
  StatusOr<ApplyResult> Propose(etcdserverpb::InternalRaftRequest request);
  StatusOr<Revision> Put(std::string_view key, std::string_view value);
  // The value; nullopt if there is none.
  std::optional<std::string> Get(std::string_view key,
                                 Revision revision = Revision()) {
    return ReadValue(node_.get(), key, revision);
  }
  // Runs background work.
  void RunFor(Duration duration) { world_.RunFor(duration); }

  Node* operator->() { return node_.get(); }
  const Status& fatal() const { return fatal_; }

 private:
  Env* const env_;
  NodeOptions options_;
  SimWorld world_;
  raft::Transport* transport_ = nullptr;
  EntrySource* source_ = nullptr;
  std::unique_ptr<SimLoop> loop_, log_, flusher_, background_;
  Status fatal_;
  std::unique_ptr<Node> node_;
};

}  // namespace strata::node
