#pragma once

#include <cstdint>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/random.h"
#include "node/cluster/rejoin/progress.h"
#include "node/cluster/rejoin/protocol.h"
#include "node/cluster/rejoin/record.h"
#include "node/common/options.h"
#include "node/node.h"
#include "raft/shell/transport.h"

namespace strata::node::rejoin {

// All of these outlive the Rejoin that uses them.
struct Deps {
  Env* env = nullptr;
  Loop* loop = nullptr;  // must not run posted functions on the caller's thread
  Network* network = nullptr;
  Logger* logger = nullptr;
  Progress* progress = nullptr;
  uint64_t random_seed = 0;  // must differ from start to start
};

// An open node, and the parts of its world that it does not expose.
struct OpenNode {
  Node* node = nullptr;
  const raft::Transport* transport = nullptr;
  LeaderClient* client = nullptr;
  // Computes hashes. Its tasks must end before the node is destroyed.
  Loop* worker = nullptr;
};

// The state that the parts of a Rejoin share. Bound to deps.loop.
struct Context {
  Context(const NodeOptions& node_options, const Deps& given);

  Duration Timeouts(int count) const {
    return count * options.election_timeout;
  }
  // The record for a member that has found `damage`; the caller saves it.
  Record Damaged(const Status& damage);
  uint64_t NewNonce() { return random.Between(1, UINT64_MAX - 1); }
  void Count(Step step, const std::string& detail) const {
    deps.progress->Add({deps.loop->WallNow(), step, detail});
  }
  // Logs why the member waits, unless it has just done so.
  void LogWait(const std::string& reason);

  const NodeOptions options;
  const Deps deps;
  RecordFile record;
  Random random;
  Orders orders;  // read when the node has opened

 private:
  std::string last_reason_;
  Time last_logged_ = {};
};

}  // namespace strata::node::rejoin
