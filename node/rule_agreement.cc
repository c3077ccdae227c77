#include "node/rule_agreement.h"

#include <algorithm>
#include <chrono>

#include "base/bytes.h"
#include "engine/history/coding.h"

namespace strata::node {
namespace {

// Members differ for a moment after every change.
constexpr Duration kDisagreementMin = std::chrono::milliseconds(500);
constexpr Duration kDisagreementWarning = std::chrono::seconds(10);
// A member that applies nothing must not fill the log.
constexpr Duration kAdoptionPauseMax = std::chrono::minutes(1);

}  // namespace

std::optional<RuleAgreement::Digest> RuleAgreement::FindStale(
    const Digest& own, const Releases& others, const raft::ConfState& members,
    Time now) {
  peers_.clear();
  for (const auto& [id, release] : others) {
    const auto digest =
        engine::keep::DecodeRow<Digest>("", release.ok() ? release->kept : "");
    if (digest.ok()) peers_[id] = *digest;
  }
  const auto differs = std::ranges::find_if(peers_, [&](const auto& peer) {
    return peer.second.rules != own.rules || peer.second.purges < own.purges;
  });
  if (differs == peers_.end()) {
    since_.reset();
    return std::nullopt;
  }
  if (!since_) due_ = now + kDisagreementMin;
  const Duration lasted = now - since_.emplace(since_.value_or(now));
  if (now < due_) return std::nullopt;
  due_ = now + std::min(lasted, kAdoptionPauseMax);

  const auto votes = std::ranges::count_if(members.voters, [&](MemberId id) {
    const auto peer = peers_.find(id);
    return id == self_ || (peer != peers_.end() && peer->second.changes > 0 &&
                           peer->second.rules == own.rules);
  });
  for (const auto& [id, peer] : peers_) {
    if (own.changes >= peer.changes && peer.rules != own.rules &&
        (peer.changes == 0 || 2 * votes > std::ssize(members.voters)))
      return peer;
    if (peer.purges < own.purges) return Digest();
  }
  if (lasted >= kDisagreementWarning) {
    logger_->Warn(
        "another member has different rules for kept history, and no majority "
        "decides",
        {{"member-id", HexId(differs->first.value())},
         {"advice",
          "start and upgrade all members, or set and remove the rules in which "
          "their `keep list` differs"}});
  }
  return std::nullopt;
}

}  // namespace strata::node
