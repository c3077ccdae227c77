#include "node/cluster/members/divergence_check.h"

#include <chrono>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"

namespace strata::node {
namespace {

// Followers report every second. Waiting for all identifies the minority.
constexpr Duration kBlameDelay = std::chrono::milliseconds(1500);
constexpr Duration kReportLifetime = std::chrono::seconds(2);
constexpr Duration kBlameInterval = std::chrono::seconds(5);
// The time to catch up after a start. It grows with each attempt that finds no
// peer to compare with.
constexpr Duration kKeyCheckDelay = std::chrono::seconds(3);
constexpr int kKeyCheckAttempts = 5;

// A mark restarts the checksum, but its epoch keeps the value before.
bool DifferedEarlier(const History& a, const History& b) {
  for (const Epoch& one : a.epochs) {
    for (const Epoch& other : b.epochs) {
      if (one.first == other.first && one.checksum_before != 0 &&
          other.checksum_before != 0 &&
          one.checksum_before != other.checksum_before) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

void DivergenceCheck::ScheduleKeyCheck() {
  key_checks_left_ = kKeyCheckAttempts;
}

void DivergenceCheck::Report(MemberId follower, const History& history) {
  if (history.checksum == 0 || !member_->cluster.Find(follower)) return;
  Follower& state = followers_[follower];
  if (!state.report) state.report = history;
  Compare(&state);
}

void DivergenceCheck::Compare(Follower* follower) {
  if (!follower->report || follower->report->applied > store_->applied())
    return;
  const History theirs = *std::exchange(follower->report, std::nullopt);
  const uint64_t own = member_->history.ChecksumAt(theirs.applied);
  if (own == 0) return;
  follower->differs = own != theirs.checksum ||
                      DifferedEarlier(theirs, member_->history.history());
  follower->compared = member_->world.loop->Now();
}

void DivergenceCheck::Tick(MemberId leader) {
  const bool enabled = member_->options.corruption_check.divergence;
  if (leader != member_->self || !enabled) followers_.clear();
  CheckChecksums();
  if (enabled && leader != MemberId()) CheckKeys();
}

void DivergenceCheck::CheckChecksums() {
  std::erase_if(followers_, [this](const auto& follower) {
    return member_->cluster.IsRemoved(follower.first);
  });
  const Time now = member_->world.loop->Now();
  Agreement agreement;
  for (auto& [id, follower] : followers_) {
    Compare(&follower);
    if (!follower.compared ||
        now - *follower.compared >
            kReportLifetime + member_->options.heartbeat_interval) {
      continue;
    }
    (follower.differs ? agreement.different : agreement.equal).push_back(id);
  }
  if (agreement.different.empty()) return blame_at_.reset();
  if (!blame_at_) blame_at_ = now + kBlameDelay;
  if (now < *blame_at_) return;
  blame_at_ = now + kBlameInterval;
  Blame(agreement, "running checksum");
}

void DivergenceCheck::CheckKeys() {
  if (key_checks_left_ == 0 || checking_keys_) return;
  const Time now = member_->world.loop->Now();
  if (!check_keys_at_) {
    check_keys_at_ =
        now +
        kKeyCheckDelay * (1 << 2 * (kKeyCheckAttempts - key_checks_left_));
  }
  if (now < *check_keys_at_) return;
  // Any process at a peer's URL returns a hash, even one of another history.
  const auto unverified = [this](MemberId id) {
    return !member_->world.transport->Reaches(id) || gate_->Refuses(id);
  };
  std::vector<MemberId> peers = gate_->Admitted();
  std::erase_if(peers, unverified);
  if (peers.empty()) return;
  checking_keys_ = true;
  CompareKeys(
      member_, store_, peers, Revision(),
      [this, unverified](Agreement agreement) {
        std::erase_if(agreement.different, unverified);
        checking_keys_ = false;
        check_keys_at_.reset();
        const bool first = key_checks_left_-- == kKeyCheckAttempts;
        // The connection to a replaced peer may take seconds to time out.
        if (first && !agreement.equal.empty() && !agreement.different.empty())
          return;
        if (!agreement.different.empty()) {
          Blame(agreement,
                "key hash");  // and again, in case the proposal is lost
        } else if (!agreement.equal.empty()) {
          key_checks_left_ = 0;
        } else if (key_checks_left_ == 0) {
          member_->world.logger->Warn(
              "could not compare the key hash with any peer since the "
              "start; use `stratactl endpoint hashkv --cluster`");
        }
      });
}

void DivergenceCheck::Blame(const Agreement& agreement, std::string_view what) {
  const size_t majority = member_->cluster.membership().members.size() / 2 + 1;
  const std::vector<MemberId> wrong =
      agreement.different.size() >= majority   ? std::vector{member_->self}
      : agreement.equal.size() + 1 >= majority ? agreement.different
                                               : std::vector{MemberId()};
  for (const MemberId id : wrong) {
    if (member_->cluster.IsRemoved(id)) continue;
    const std::string why =
        id == MemberId() ? Format("no {} has a majority", what)
                         : Format("its {} differs from the majority's", what);
    member_->world.logger->Error(
        "found data inconsistency; raising the CORRUPT alarm",
        {{"member-id", HexId(id.value())},
         {"why", why},
         {"advice",
          "confirm with `stratactl endpoint hashkv --cluster`, replace the "
          "member that differs, then run `stratactl alarm disarm`; "
          "see docs/recovery.md"}});
    raise_(id);
  }
}

}  // namespace strata::node
