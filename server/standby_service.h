#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "node/common/options.h"
#include "node/common/promote_call.h"
#include "node/node.h"
#include "node/replication/entry_source.h"
#include "rpc/api/unary.h"
#include "server/options.h"
#include "server/server.h"

namespace strata::server {

// The features that --standby-of adds to one start of a member, before or after
// promotion. With the defaults it adds only metrics, which are all 0. The
// fields must not change while the member runs, and their pointees must outlive
// it.
struct StandbyService final : ServerExtension {
  // Points the node at its source and its own directory.
  void Configure(node::NodeOptions* node, node::NodeDeps* world) const override;
  // Adds the method that promotes, and a line to the errors of Status.
  void Extend(node::Node* node,
              std::vector<rpc::UnaryMethod>* methods) const override;
  std::function<Status()> StandbyCheck() const override;
  std::string MetricsText() const override;

  // REQUIRES: active()
  Status CheckReady() const;
  // The time since the standby last had all archived entries; nullopt if it has
  // not read the archive since its start. REQUIRES: active()
  std::optional<Duration> Lag() const;

  bool active() const { return source != nullptr; }

  StandbyOptions options = {};
  node::EntrySource* source = nullptr;  // null once promoted
  Loop* reader = nullptr;               // calls `source`; also the clock
  std::string node_dir = {};
  // Called for root only. Must not block.
  std::function<void(const node::PromoteRequest&, rpc::Reply)> promote =
      nullptr;
};

}  // namespace strata::server
