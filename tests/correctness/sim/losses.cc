#include <algorithm>
#include <chrono>
#include <string>

#include "node/state/removed.h"
#include "tests/correctness/sim/nemesis.h"

// The faults of a cluster with auto_rejoin. No operator helps a member that the
// cluster can heal by itself.
namespace strata::sim {

void Nemesis::StrikeRejoin() {
  Later(Draw(50, 1500), [this] { StrikeRejoin(); });
  Member* const member = &cluster_->member(random_.Below(cluster_->size()));
  if (random_.OneIn(3)) return Wipe();
  if (member->running() && member->impaired() && random_.OneIn(2)) {
    ++counts_[static_cast<size_t>(Fault::kCrashRejoin)];
    Trace("crash in rejoin " + member->options().name);
    if (random_.OneIn(2)) return member->LosePowerAt(random_.Between(1, 40));
    Down(member, /*power_loss=*/random_.OneIn(2));
    return StartLater(member, Draw(0, 500));
  }
  if (random_.OneIn(30) && cluster_->size() < 5 &&
      cluster_->Leader() != nullptr && OperatorMayChangeMembers()) {
    ++counts_[static_cast<size_t>(Fault::kEmptyMember)];
    Trace("empty member");
    StartLater(cluster_->AddEmpty(), Draw(0, 500));
    if (random_.OneIn(2)) StartLater(cluster_->AddEmpty(), Draw(0, 500));
  }
}

void Nemesis::Wipe() {
  Member* const member = &cluster_->member(random_.Below(cluster_->size()));
  // Mostly let a rejoin finish.
  if (member->impaired() && !random_.OneIn(5)) return;
  if (!SurvivesLossOf(*member)) return;
  ++counts_[static_cast<size_t>(Fault::kWipe)];
  Trace("wipe " + member->options().name);
  Down(member, /*power_loss=*/false);
  member->Wipe();
  StartLater(member, Draw(0, 2000));
}

// Whether a quorum keeps its data, even if all learners that lost theirs are
// promoted. A member that has not yet applied the last membership change still
// counts the old voters, so it does not help.
bool Nemesis::SurvivesLossOf(const Member& victim) {
  const Member* const leader = cluster_->Leader();
  if (leader == nullptr || cluster_->world().Now() < no_wipe_until_) {
    return false;
  }
  const raft::ConfState members = seen_[leader].members;
  const auto is_intact = [&](MemberId id) {
    const Member* const member = Find(id);
    if (member == nullptr || member == &victim || member->impaired()) {
      return false;
    }
    const Seen& seen = seen_[member];
    return seen.members == members &&
           seen.until - seen.since >= std::chrono::seconds(1);
  };
  const auto intact = std::ranges::count_if(members.voters, is_intact);
  const auto lost_learners = std::ssize(members.learners) -
                             std::ranges::count_if(members.learners, is_intact);
  return intact > (std::ssize(members.voters) + lost_learners) / 2;
}

size_t Nemesis::CountImpaired() const {
  size_t impaired = 0;
  for (size_t i = 0; i < cluster_->size(); ++i) {
    impaired += cluster_->member(i).impaired() ? 1 : 0;
  }
  return impaired;
}

bool Nemesis::OperatorMayChangeMembers() {
  if (CountImpaired() > 0) return false;
  no_wipe_until_ = cluster_->world().Now() + std::chrono::seconds(10);
  return true;
}

std::string Nemesis::AttendRejoin(Member* member) {
  const std::string& name = member->options().name;
  const Time now = cluster_->world().Now();
  const auto restart = [&](const std::string& why) {
    Trace(name + " " + why);
    Down(member, member->powered_off());
    StartLater(member, Draw(0, 1000));
    return "";
  };
  if (std::ranges::count(starting_, member) > 0 && !member->running())
    return "";
  if (member->powered_off()) return restart("has lost power");
  if (const Status fatal = member->fatal(); !fatal.ok()) {
    if (fatal.code() == Code::kResourceExhausted)
      return restart("has no space");
    if (member->running() && node::rejoin::MayHeal(fatal)) return "";
    if (node::IsMemberRemoved(fatal) && WasRemoved(member->id())) return "";
    return name + " stops: " + fatal.message();
  }
  if (member->up()) {
    Seen& seen = seen_[member];
    const raft::ConfState members = member->node()->Applied().conf_state;
    if (members != seen.members) seen = {.members = members, .since = now};
    seen.until = now;
    if (member->ReportsDamage() &&
        !member->IsOfRot(DataLossError("the CORRUPT alarm"))) {
      return name + " raises the CORRUPT alarm, but its database is sound";
    }
  }
  if (!member->impaired()) {
    impaired_since_.erase(member);
    return "";
  }
  // Bits flip regardless of the quorum, so the cluster may be unable to heal.
  const Time since = impaired_since_.try_emplace(member, now).first->second;
  const bool may_be_stuck =
      CountImpaired() > 1 || seen_[member].members.voters.size() < 3;
  if (may_be_stuck && now > since + std::chrono::seconds(10) &&
      member->Repair()) {
    return restart("is repaired");
  }
  return "";
}

}  // namespace strata::sim
