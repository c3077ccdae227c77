#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/loop/tasks.h"
#include "base/status.h"
#include "node/cluster/rejoin/context.h"
#include "node/cluster/rejoin/survey.h"
#include "node/directory/start_plan.h"

namespace strata::node::rejoin {

// The members of --initial-cluster other than this one.
StatusOr<std::vector<snapshot::MemberRecord>> ListedPeers(
    const NodeOptions& options);

// Gathers the facts for an unused --recovery-id, until DecideStart no longer
// waits. It asks only the listed peers, because the stored ones may be the
// cluster that this directory was copied from. Bound to the context's loop.
class Recovery {
 public:
  using Done = std::function<void(const StartPlan&)>;

  Recovery(Context* context, StartFacts facts, std::string id)
      : context_(context),
        facts_(std::move(facts)),
        id_(std::move(id)),
        tasks_(context->deps.loop) {}

  // Call once. Waits without limit. Returns an error, without calling `done`,
  // if the flags are wrong or the log cannot be read.
  Status Start(Done done);

  // This member's; unset if it is damaged.
  const std::optional<LogSummary>& log() const { return facts_.disk.log; }
  const std::optional<DataSummary>& data() const { return facts_.disk.data; }

 private:
  void Poll();
  void Note(const Answers& answers);
  void CountKeysIfNeeded();
  bool HasThisMember(const PeerState& peer) const;

  Context* const context_;
  StartFacts facts_;
  const std::string id_;
  Done done_;
  std::vector<Urls> urls_;  // of facts_.peers
  Time patient_until_ = {};
  bool counted_ = false;
  Tasks tasks_;
};

}  // namespace strata::node::rejoin
