#include "node/cluster/rejoin/context.h"

#include <chrono>

#include "node/common/layout.h"

namespace strata::node::rejoin {

Context::Context(const NodeOptions& node_options, const Deps& given)
    : options(node_options),
      deps(given),
      record(given.env,
             layout::InMember(node_options.data_dir, layout::kRejoin)),
      random(given.random_seed) {}

Record Context::Damaged(const Status& damage) {
  Record damaged = record.get();
  if (damaged.phase != Record::Phase::kDamaged) {
    damaged.phase = Record::Phase::kDamaged;
    damaged.nonce = NewNonce();
    damaged.damage = damage.message();
  }
  if (damage.reason() == Reason::kLogContradicted) damaged.forgetful = true;
  return damaged;
}

void Context::LogWait(const std::string& reason) {
  const Time now = deps.loop->Now();
  if (reason == last_reason_ && now < last_logged_ + std::chrono::seconds(10)) {
    return;
  }
  last_reason_ = reason;
  last_logged_ = now;
  deps.logger->Warn("auto-rejoin: waiting", {{"reason", reason}});
}

}  // namespace strata::node::rejoin
