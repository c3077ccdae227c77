
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "tests/correctness/sim/nemesis.h"

// Targeted combinations of faults, timed to expose bugs in the protocol or the
// log. Random faults coincide too rarely for that.
namespace strata::sim {

Member* Nemesis::Find(MemberId id) {
  for (size_t i = 0; i < cluster_->size(); ++i) {
    if (cluster_->member(i).id() == id) return &cluster_->member(i);
  }
  return nullptr;
}

Member* Nemesis::AnyUpBut(const Member* member) {
  const size_t first = random_.Below(cluster_->size());
  for (size_t i = 0; i < cluster_->size(); ++i) {
    Member& other = cluster_->member((first + i) % cluster_->size());
    if (other.up() && &other != member) return &other;
  }
  return nullptr;
}

void Nemesis::BringAimed(Fault fault) {
  Trace(std::string(FaultName(fault)));
  switch (fault) {
    case Fault::kLongCut:
      return CutLong(/*power_loss_at_install=*/false);
    case Fault::kInstall:
      return CutLong(/*power_loss_at_install=*/true);
    case Fault::kElections:
      return Elections(8);
    case Fault::kOldMail:
      return OldMail();
    case Fault::kOldLeases:
      return OldLeases();
    case Fault::kLoseLeader:
      return LoseLeader();
    default: {
      Member* const member = AnyUp();
      if (member == nullptr || crash_loops_[member] > 0) return;
      // Entries that queue up behind a slow disk are written in one batch.
      member->SetDiskDelay(Draw(1, 50), {});
      crash_loops_[member] = static_cast<int>(random_.Between(3, 10));
      CrashLoop(member);
    }
  }
}

void Nemesis::CutLong(bool power_loss_at_install) {
  Member* const member = AnyUp();
  if (member == nullptr) return;
  if (power_loss_at_install) crash_at_install_ = true;
  CutFor(cluster_->AllWays(*member), Draw(4000, 15000));
}

void Nemesis::SnapshotComes(MemberId to) {
  Member* const member = Find(to);
  if (recovering_ || !crash_at_install_ || member == nullptr) return;
  if (random_.OneIn(4)) crash_at_install_ = false;
  Trace("power will go off while " + member->options().name + " installs");
  // The log is behind the database.
  if (random_.OneIn(2)) {
    member->SetDiskDelay(Draw(20, 300), {});
    Later(std::chrono::seconds(1), [member] { member->SetDiskDelay({}, {}); });
  }
  member->LosePowerAt(random_.Between(1, 30));
}

// Two candidates' vote requests are in flight concurrently, and between them a
// voter loses its unsynced state.
void Nemesis::Elections(int times) {
  Network& network = cluster_->network();
  killing_voters_ = times > 0;
  if (times == 0) return network.SetFaults({});
  network.SetFaults({.vote_delay_max = Draw(100, 900)});
  Member* const leader = cluster_->Leader();
  if (leader != nullptr && leader->up()) {
    Trace("kill the leader " + leader->options().name);
    Down(leader, random_.OneIn(2));
    StartLater(leader, Draw(10, 900));
  }
  Later(Draw(800, 2200), [this, times] { Elections(times - 1); });
}

void Nemesis::Heard(const raft::Message& message) {
  if (!killing_voters_ || recovering_ || message.reject ||
      message.type != raft::MessageType::kVoteResponse || random_.OneIn(3)) {
    return;
  }
  Member* const voter = Find(message.from);
  if (voter == nullptr) return;
  Later(Duration::zero(), [this, voter] {
    if (!voter->up() || CountUp() <= 1) return;
    Trace("power " + voter->options().name + ", which has voted");
    Down(voter, /*power_loss=*/true);
    StartLater(voter, Draw(1, 50));
  });
}

// A paused leader does not notice that it is deposed. When it resumes, it gets
// the messages that were sent earlier, but not the later ones.
void Nemesis::OldMail() {
  Member* const leader = cluster_->Leader();
  Member* const other = AnyUpBut(leader);
  if (leader == nullptr || other == nullptr || leader->paused()) return;
  Network& network = cluster_->network();
  network.Hold(other->id(), leader->id());
  const Ways ways = cluster_->AllWays(*leader);
  const Duration still = Draw(50, 400);
  const Duration resume = still + Draw(1300, 5000);
  // Sometimes the network heals before it resumes.
  const Duration heal =
      random_.OneIn(3) ? resume - Draw(10, 200) : resume + Draw(500, 9000);
  Later(still, [this, leader, ways] {
    cluster_->network().Cut(ways);
    leader->Pause();
  });
  Later(resume, [this, leader] {
    Trace(leader->options().name + " goes on");
    leader->Resume(random_.OneIn(2));
  });
  Later(resume + Draw(10, 200),
        [this] { cluster_->network().ReleaseHeld(Draw(100, 1200)); });
  Later(heal, [this, ways] {
    Trace("healed");
    cluster_->network().Mend(ways);
  });
}

// A leader is paused until, by its clock, leases have expired that the next
// leader has renewed. When it resumes, it sees both the expiries and that it
// has been deposed.
void Nemesis::OldLeases() {
  Member* const leader = cluster_->Leader();
  if (leader == nullptr || leader->paused()) return;
  const Ways ways = cluster_->AllWays(*leader);
  cluster_->network().Cut(ways);
  leader->Pause();
  const Duration still = Draw(2500, 8000);
  Later(still - Draw(50, 500), [this, ways] {
    Trace("healed");
    cluster_->network().Mend(ways);
  });
  Later(still, [this, leader] {
    Trace(leader->options().name + " goes on");
    leader->Resume(!random_.OneIn(4));
  });
}

// Crashes the member after each start, until its count is used up.
void Nemesis::CrashLoop(Member* member) {
  int& times = crash_loops_[member];
  if (times == 0) return;
  if (--times == 0) return member->SetDiskDelay({}, {});
  member->LosePowerAt(random_.Between(1, 12));
}

// An entry commits on the leader and one follower before the leader's own disk
// has it. Then the leader loses power and that follower is partitioned.
// Acknowledged writes must survive.
void Nemesis::LoseLeader() {
  Member* const leader = cluster_->Leader();
  Member* const behind = AnyUpBut(leader);
  if (leader == nullptr || behind == nullptr || cluster_->size() < 3) return;
  const Ways late = {{leader->id(), behind->id()}};
  cluster_->network().Cut(late);
  leader->SetDiskDelay(Draw(50, 400), {});
  Later(Draw(300, 900), [this, leader, behind, late] {
    leader->SetDiskDelay({}, {});
    cluster_->network().Mend(late);
    if (!leader->up()) return;
    for (size_t i = 0; i < cluster_->size(); ++i) {
      Member& member = cluster_->member(i);
      if (&member == leader || &member == behind) continue;
      if (cluster_->size() < 4 || random_.OneIn(2)) {
        CutFor(cluster_->AllWays(member), Draw(1500, 4000));
      }
    }
    Down(leader, /*power_loss=*/true);
    StartLater(leader, Draw(1, 100));
  });
}

// A minority is partitioned, so each write is stored on a bare majority.
void Nemesis::LagMinorityLater() {
  using std::chrono::milliseconds;
  Later(milliseconds(files_.Between(5000, 15000)), [this] {
    LagMinorityLater();
    const size_t size = cluster_->size();
    const size_t first = files_.Below(size);
    Member* const victim = &cluster_->member(first);
    if (size < 3 || !victim->up()) return;
    const Duration time = milliseconds(files_.Between(500, 4000));
    std::vector<Member*> lagging;
    for (size_t i = 1; i <= (size - 1) / 2; ++i) {
      lagging.push_back(&cluster_->member((first + i) % size));
      Trace(lagging.back()->options().name + " lags");
      CutFor(cluster_->AllWays(*lagging.back()), time);
    }
    Later(time, [this, victim, older = victim->ImageOfLog(), lagging] {
      DamageBareMajority(victim, older, lagging);
    });
  });
}

// The victim returns first, and has a quorum with the lagging members.
void Nemesis::DamageBareMajority(Member* victim, const DirectoryImage& older,
                                 const std::vector<Member*>& lagging) {
  using std::chrono::milliseconds;
  if (!victim->up()) return;
  ++counts_[static_cast<size_t>(Fault::kBareMajority)];
  for (size_t i = 0; i < cluster_->size(); ++i) {
    Member* const member = &cluster_->member(i);
    if (!member->up() || std::ranges::contains(lagging, member)) continue;
    Trace("kill " + member->options().name);
    Down(member, /*power_loss=*/false);
    StartLater(member,
               milliseconds(member == victim ? files_.Below(500)
                                             : files_.Between(3000, 6000)));
  }
  const std::string fault = victim->DamageLog(older, &files_);
  if (!fault.empty()) Trace(victim->options().name + " " + fault);
}

}  // namespace strata::sim
