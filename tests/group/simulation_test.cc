// A state machine that is not the store, under the simulator's faults. SEED and
// SEEDS in the environment choose other runs than CI's.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <sstream>

#include "base/check.h"
#include "base/testing/recording_logger.h"
#include "tests/group/simulated_host.h"
#include "tests/plants/planted.h"

namespace strata::sim {
namespace {

using raft::SeatChange;
using std::chrono::milliseconds;
using std::chrono::seconds;

class GroupRun {
 public:
  explicit GroupRun(uint64_t seed)
      : random_(seed),
        world_({.shuffle = true, .random_seed = seed}),
        network_(&world_, seed) {
    const size_t size = random_.OneIn(4) ? 5 : 3;
    for (size_t i = 0; i < size; ++i) peers_[NameAt(i)] = NameAt(i) + ":1";
    while (hosts_.size() < size) AddHost(/*joins=*/false);
    network_.SetFaults({.delay_max = milliseconds(random_.Between(1, 30)),
                        .lost = random_.Below(3) * 10,
                        .repeated = random_.Below(3) * 10,
                        .late = 30});
  }

  // Returns the first violation, or "".
  std::string Run() {
    for (int step = 0; step < 1500 && truth_.violation.empty(); ++step) {
      world_.RunFor(milliseconds(random_.Below(40)));
      for (uint64_t i = random_.Below(4); i > 0; --i) Request(AnyHost());
      if (random_.OneIn(25)) Strike(AnyHost());
      if (random_.OneIn(120)) Heal();
      Supervise();
    }
    Heal();
    network_.SetFaults({});
    for (int step = 0; !HasConverged() && truth_.violation.empty(); ++step) {
      if (step == 1000) truth_.Violate("no recovery:" + Describe());
      world_.RunFor(milliseconds(100));
      Supervise();
    }
    if (truth_.acknowledged == 0) truth_.Violate("nothing was acknowledged");
    if (truth_.violation.empty()) RestartSoleSurvivor();
    return truth_.violation;
  }

  // Makes the leader's Apply take ten seconds for each batch, and proposes more
  // commands than the leader can queue for applying. No faults are injected.
  // Returns the number of Raft terms that have passed.
  uint64_t SlowDownLeader() {
    network_.SetFaults({});
    GroupHost* const host = current_[0];
    for (GroupHost* const each : current_)
      CHECK_OK(each->Start(random_.Next()));
    world_.RunFor(seconds(5));
    host->member()->TransferLeadership(host->name(), [](auto) {});
    world_.RunFor(seconds(5));
    const uint64_t term = host->member()->GetStatus().term;
    host->Delay(/*which=*/1, seconds(10));
    for (int i = 0; i < 24; ++i) {
      CHECK_OK(Propose(host, /*padding=*/1 << 20));
      ++host->unanswered;
      world_.RunFor(milliseconds(200));
    }
    CHECK(world_.RunUntil([&] { return host->unanswered == 0; }, seconds(900)));
    return host->member()->GetStatus().term - term;
  }

  const GroupTruth& truth() const { return truth_; }
  uint64_t snapshots_sent() const { return network_.snapshots(); }
  uint64_t replacements() const { return replacements_; }

 private:
  static std::string NameAt(size_t number) {
    return "m" + std::to_string(number);
  }

  GroupHost* AddHost(bool joins) {
    const std::string name = NameAt(hosts_.size());
    peers_[name] = name + ":1";
    GroupHost& host = hosts_.emplace_back(
        GroupHost::World{&world_, &network_, &handshakes_, &truth_},
        RaftGroupOptions{.name = name,
                         .peers = peers_,
                         .join = joins,
                         .request_timeout = seconds(random_.Between(1, 6)),
                         .snapshot_bytes = random_.Between(500, 20'000),
                         .logger = &logger_},
        /*has_own_files=*/random_.OneIn(3));
    host.clock()->rate = 0.9 + 0.2 * random_.Fraction();
    current_.push_back(&host);
    return &host;
  }
  GroupHost* AnyHost() { return current_[random_.Below(current_.size())]; }

  void Request(GroupHost* host) {
    if (host->member() == nullptr) return;
    const Status status = random_.OneIn(4) ? Read(host) : Propose(host);
    if (status.ok()) ++host->unanswered;
  }
  Status Read(GroupHost* host) {
    return host->member()->ReadBarrier(
        [this, host, least = truth_.acknowledged](const Status& status) {
          --host->unanswered;
          if (status.ok() && host->ledger().size() < least)
            truth_.Violate("a read misses an acknowledged command");
        },
        /*counted=*/true);
  }
  Status Propose(GroupHost* host, size_t padding = 0) {
    const uint64_t command = ++last_command_;
    const auto done = [this, host,
                       command](const StatusOr<std::string>& result) {
      --host->unanswered;
      if (result.ok()) {
        const size_t position = std::stoull(*result);
        if (truth_.order.at(position) != command)
          truth_.Violate("a proposer has the result of another command");
        truth_.acknowledged = std::max(truth_.acknowledged, position + 1);
      } else if (result.status().code() != Code::kUnknown) {
        truth_.refused.insert(command);
        if (truth_.applied.contains(command))
          truth_.Violate("an applied command is refused: " + result.ToString());
      }
    };
    return host->member()->Propose(
        std::to_string(command) + std::string(padding, ' '), done,
        /*counted=*/true);
  }

  void Strike(GroupHost* host) {
    const MemberId other = AnyHost()->id();
    switch (random_.Below(11)) {
      case 0:
        return host->Crash(PowerLoss::Random(random_.Next()));
      case 1:
        return host->disk()->PowerOffAt(random_.Between(1, 30));
      case 2:
        return host->SetPaused(!host->clock()->paused);
      case 3:
        return host->Delay(random_.Next(), milliseconds(random_.Below(60)));
      case 4:
        return network_.Cut(host->id(), other);
      case 5:
        for (const GroupHost* const peer : current_)
          network_.Cut({{host->id(), peer->id()}, {peer->id(), host->id()}});
        return;
      case 6:
        return network_.Hold(host->id(), other);
      case 7:
        return host->disk()->SetCapacity(host->disk()->UsedBytes());
      case 8:
        return Replace(host);
      default:
        if (host->member() == nullptr) return;
        host->member()->TransferLeadership(AnyHost()->name(), [](auto) {});
    }
  }
  // Begins to replace the member on `host`. The old member keeps running, often
  // with an empty directory.
  void Replace(GroupHost* host) {
    if (leaving_ != nullptr || !host->ledger().size()) return;
    leaving_ = host;
    if (random_.OneIn(2)) host->LoseDirectory(/*joins=*/random_.OneIn(2));
    coming_ = AddHost(/*joins=*/true);
  }
  void Heal() {
    network_.Heal();
    network_.ReleaseHeld(milliseconds(100));
    for (GroupHost* const host : current_) {
      host->SetPaused(false);
      host->EndDelays();
      host->disk()->SetCapacity(UINT64_MAX);
    }
  }

  // Restarts the members that are down, and continues a replacement.
  void Supervise() {
    for (GroupHost* const host : current_) {
      if (host->disk()->powered_off() && random_.OneIn(5))
        host->Crash(PowerLoss::Random(random_.Next()));
      const bool is_up = host->member() != nullptr;
      if (!is_up && !random_.OneIn(20)) continue;
      const Status error = is_up ? host->member()->GetStatus().error
                                 : host->Start(random_.Next());
      if (error.ok()) continue;
      const Reason expected = host->has_lost_directory()
                                  ? Reason::kForeignHistory
                                  : Reason::kMemberRemoved;
      if (host == leaving_ && error.reason() == Reason::kMemberRemoved)
        continue;
      if (!host->disk()->powered_off() && error.reason() != Reason::kDiskFull &&
          (host != leaving_ || error.reason() != expected)) {
        truth_.Violate(host->name() + " stops: " + error.ToString());
      }
      host->Crash(PowerLoss::Random(random_.Next()));
    }
    if (leaving_ != nullptr && random_.OneIn(10))
      ContinueReplacement(AnyHost());
  }
  void ContinueReplacement(const GroupHost* asked) {
    if (asked->member() == nullptr || asked->has_lost_directory()) return;
    const auto members = asked->member()->GetStatus().members;
    const auto find = [&](const GroupHost* host) {
      return std::ranges::find(members, host->name(),
                               &RaftStatus::Member::name);
    };
    SeatChange change = {SeatChange::Kind::kRemove, leaving_->name()};
    if (find(leaving_) == members.end()) {
      const bool is_added = find(coming_) != members.end();
      if (is_added && find(coming_)->is_voter) return EndReplacement();
      change = {is_added ? SeatChange::Kind::kPromote : SeatChange::Kind::kAdd,
                coming_->name(), coming_->name() + ":1"};
    }
    asked->member()->Change(change, [](auto) {});
  }
  void EndReplacement() {
    leaving_->Crash(PowerLoss::Everything());
    peers_.erase(leaving_->name());
    std::erase(current_, std::exchange(leaving_, nullptr));
    ++replacements_;
  }

  // All members of the idle group lose power, and one starts again. Without a
  // quorum it must still rebuild its state, from which a user founds a new
  // group.
  void RestartSoleSurvivor() {
    const size_t applied = truth_.order.size();
    world_.RunFor(seconds(2));
    GroupHost* const survivor = AnyHost();
    if (survivor->disk()->powered_off()) return;
    for (GroupHost* const host : current_) host->Crash(PowerLoss::Everything());
    if (!survivor->Start(random_.Next()).ok()) return;  // a pending power loss
    world_.RunFor(seconds(2));
    if (!survivor->disk()->powered_off() && survivor->ledger().size() < applied)
      truth_.Violate("a sole survivor lacks commands that it had applied");
  }

  bool HasConverged() const {
    return leaving_ == nullptr &&
           std::ranges::all_of(current_, [this](const GroupHost* host) {
             return host->member() != nullptr && host->unanswered == 0 &&
                    !host->member()->GetStatus().leader.empty() &&
                    host->ledger().size() == truth_.order.size();
           });
  }

  std::string Describe() const {
    std::ostringstream text;
    for (const GroupHost* const host : current_) {
      text << "\n"
           << host->name() << (host == leaving_ ? ", leaving," : "") << " has "
           << host->ledger().size() << " of " << truth_.order.size();
      if (host->member() == nullptr) continue;
      const RaftStatus status = host->member()->GetStatus();
      text << ", owes " << host->unanswered << ", " << status.error << ", term "
           << status.term << " of '" << status.leader << "', members";
      for (const RaftStatus::Member& member : status.members)
        text << " " << member.name << (member.is_voter ? "" : "?");
    }
    return text.str();
  }

  Random random_;
  SimWorld world_;
  Network network_;
  RecordingLogger logger_{LogLevel::kError};
  GroupTruth truth_;
  GroupHost::Handshakes handshakes_;
  std::map<std::string, std::string> peers_;
  std::deque<GroupHost> hosts_;
  std::vector<GroupHost*> current_;  // not yet replaced
  GroupHost* leaving_ = nullptr;
  GroupHost* coming_ = nullptr;
  uint64_t last_command_ = 0;
  uint64_t replacements_ = 0;
};

uint64_t Setting(const char* variable, uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::stoull(text);
}

TEST(GroupSimulationTest, EachCommandIsAppliedOnceAndInOneOrder) {
  const uint64_t first = Setting("SEED", 1);
  uint64_t snapshots = 0;
  uint64_t replacements = 0;
  for (uint64_t seed = first; seed < first + Setting("SEEDS", 60); ++seed) {
    GroupRun run(seed);
    ASSERT_EQ(run.Run(), "") << "SEED=" << seed << " SEEDS=1";
    snapshots += run.snapshots_sent();
    replacements += run.replacements();
  }
  EXPECT_GT(snapshots, 0u);
  EXPECT_GT(replacements, 0u);
}

// In this run the leader restarts with a state machine that is ahead of its
// commit index. Only a follower that needs a snapshot can complete its quorum.
TEST(GroupSimulationTest, ALeaderThatStillReplaysItsLogSendsItsSavedSnapshot) {
  EXPECT_EQ(GroupRun(200546427).Run(), "");
}

TEST(GroupSimulationTest, ASlowApplyCostsNeitherTheLeadershipNorACommand) {
  GroupRun run(1);
  EXPECT_EQ(run.SlowDownLeader(), 0u);
  EXPECT_EQ(run.truth().acknowledged, 24u);
}

TEST(GroupSimulationTest, ASeedDeterminesTheRun) {
  GroupRun one(1);
  GroupRun other(1);
  EXPECT_EQ(one.Run(), other.Run());
  EXPECT_EQ(one.truth().order, other.truth().order);
}

TEST(GroupSimulationTest, PlantedMistakesAreFound) {
  ASSERT_FALSE(planted::All().empty());
  for (const planted::Mistake& mistake : planted::All()) {
    const planted::Scope scope(mistake.name);
    std::string violation;
    uint64_t seed = 0;
    while (violation.empty() && seed < 300) violation = GroupRun(++seed).Run();
    EXPECT_NE(violation, "") << mistake.name;
    std::cout << mistake.name << ", seed " << seed << ": " << violation << "\n";
  }
}

}  // namespace
}  // namespace strata::sim
