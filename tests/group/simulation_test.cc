// A state machine that is not the store, under the simulator's faults. SEED and
// SEEDS in the environment choose other runs than CI's.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <span>
#include <sstream>

#include "base/check.h"
#include "base/testing/recording_logger.h"
#include "tests/correctness/plants/planted.h"
#include "tests/correctness/sim/stopped_disk.h"
#include "tests/group/simulated_host.h"

namespace strata::sim {
namespace {

using raft::SeatChange;
using std::chrono::milliseconds;
using std::chrono::seconds;

class GroupRun {
 public:
  explicit GroupRun(uint64_t seed)
      : damages_files_(seed % 4 == 0),
        random_(seed),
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
      if (damages_files_ && random_.OneIn(500)) DamageBareMajority(seconds(5));
      Supervise();
    }
    Converge();
    if (truth_.acknowledged == 0) truth_.Violate("nothing was acknowledged");
    if (truth_.violation.empty()) RestartSoleSurvivor();
    return truth_.violation;
  }

  // Makes the leader's Apply take ten seconds for each batch, and proposes more
  // commands than the leader can queue for applying. No faults are injected.
  // Returns the number of Raft terms that have passed.
  uint64_t SlowDownLeader() {
    StartAll();
    GroupHost* const host = current_[0];
    host->member()->TransferLeadership(host->name(), [](auto) {});
    world_.RunFor(seconds(5));
    const uint64_t term = host->member()->GetStatus().term;
    host->Delay(/*which=*/1, seconds(10));
    for (int i = 0; i < 24; ++i) {
      CHECK_OK(Propose(host, /*padding=*/std::string(1 << 20, ' ')));
      ++host->unanswered;
      world_.RunFor(milliseconds(200));
    }
    CHECK(world_.RunUntil([&] { return host->unanswered == 0; }, seconds(900)));
    return host->member()->GetStatus().term - term;
  }

  // Damages one file, with no other faults. Returns the first violation, or "".
  std::string RunWithOneDamagedFile() {
    StartAll();
    // This is longer than a member with a torn end withholds its vote.
    const std::string fault = DamageBareMajority(seconds(40));
    Converge();
    return truth_.violation.empty() ? "" : fault + "; then " + truth_.violation;
  }

  // Commits commands on a bare majority, and then replaces the whole directory
  // of its first member with an older copy, which no member can detect. Returns
  // another member of that majority, after it has met the others' leader.
  GroupHost* RollBackBareMajority() {
    StartAll();
    GroupHost* const victim = current_.front();
    GroupHost* const holder = current_[1];
    const DirectoryImage copy = TakeImage(victim->disk(), "data").value();
    for (GroupHost* const host : Minority())
      host->Crash(PowerLoss::Everything());
    world_.RunFor(seconds(5));
    for (int i = 0; i < 10; ++i) Request(holder);
    world_.RunFor(seconds(2));
    for (GroupHost* const host : current_) host->Crash(PowerLoss::Everything());
    victim->LoseDirectory(/*joins=*/false);
    WriteFiles(victim->disk(), copy);
    CHECK_OK(victim->Start(random_.Next()));
    for (GroupHost* const host : Minority())
      CHECK_OK(host->Start(random_.Next()));
    world_.RunFor(seconds(10));
    CHECK_OK(holder->Start(random_.Next()));
    world_.RunFor(seconds(5));
    return holder;
  }

  // All members lose power in the middle of a write, and all but `missing` of
  // them start again. Returns how long they take to elect a leader.
  Duration ElectWithTornEnds(size_t missing) {
    StartAll();
    for (GroupHost* const host : current_) {
      host->Crash(PowerLoss::Everything());
      TearLog(host->disk(), "data");
    }
    world_.RunFor(seconds(1));  // the old leader's messages get lost
    for (GroupHost* const host : std::span(current_).subspan(missing))
      CHECK_OK(host->Start(random_.Next()));
    const Time start = world_.Now();
    world_.RunUntil([this] { return HasLeader(current_.back()); }, seconds(60));
    return world_.Now() - start;
  }

  size_t size() const { return current_.size(); }
  const RecordingLogger& logger() const { return logger_; }
  uint64_t refusals() const { return refusals_; }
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

  static bool HasLeader(const GroupHost* host) {
    return host->member() != nullptr &&
           !host->member()->GetStatus().leader.empty();
  }
  std::span<GroupHost* const> Minority() const {
    return std::span(current_).last((current_.size() - 1) / 2);
  }

  void StartAll() {
    network_.SetFaults({});
    for (GroupHost* const host : current_)
      CHECK_OK(host->Start(random_.Next()));
    world_.RunFor(seconds(5));
  }
  void Converge() {
    Heal();
    network_.SetFaults({});
    for (int step = 0; !HasConverged() && truth_.violation.empty(); ++step) {
      if (step == 1000) truth_.Violate("no recovery:" + Describe());
      world_.RunFor(milliseconds(100));
      Supervise();
    }
  }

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
  Status Propose(GroupHost* host, const std::string& padding = "") {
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
    return host->member()->Propose(std::to_string(command) + padding, done,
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
        return Isolate(host);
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
  void Isolate(const GroupHost* host) {
    for (const GroupHost* const peer : current_)
      network_.Cut({{host->id(), peer->id()}, {peer->id(), host->id()}});
  }
  void Kill(GroupHost* host) {
    host->Crash(host->disk()->powered_off() ? PowerLoss::Random(random_.Next())
                                            : PowerLoss::Everything());
  }

  // Commits commands while a minority lags, kills the majority, and damages one
  // file of one of its members. That victim and the minority then get
  // `patience` to elect a leader. A victim that refuses to start gets its file
  // back. Supervise starts the others. Returns a description of the fault.
  std::string DamageBareMajority(Duration patience) {
    if (leaving_ != nullptr) return "";
    Heal();
    std::ranges::rotate(current_, current_.begin() + random_.Below(size()));
    GroupHost* const victim = current_.front();
    std::vector<DirectoryImage> images;
    WriteLikeALog(victim, &images);
    for (GroupHost* const host : Minority())
      random_.OneIn(2) ? Kill(host) : Isolate(host);
    world_.RunFor(seconds(3));
    WriteLikeALog(victim, &images);
    // An idle member has logged its commit index.
    if (random_.OneIn(2)) world_.RunFor(seconds(1));
    if (victim->member() == nullptr || victim->disk()->powered_off()) return "";
    for (GroupHost* const host : current_) {
      if (!std::ranges::contains(Minority(), host)) Kill(host);
    }
    const FileFault fault =
        DamageOneFile(victim->disk(), "data", images, &random_);
    const bool refuses = !victim->Start(random_.Next()).ok();
    if (refuses) Kill(victim);
    network_.Heal();
    for (GroupHost* const host : Minority()) {
      // Supervise judges a start that fails again.
      if (host->member() == nullptr && !host->Start(random_.Next()).ok())
        Kill(host);
    }
    world_.RunUntil([&] { return HasLeader(victim); }, patience);
    for (int i = 0; i < 10; ++i) Request(current_.back());
    world_.RunFor(seconds(1));
    if (refuses) {
      ++refusals_;
      CHECK_OK(UndoFileFault(victim->disk(), fault));
    }
    return victim->name() + ": " + fault.description;
  }
  // Proposes commands with sectors of zeros and pieces of the member's log, and
  // adds some copies of its directory to *images.
  void WriteLikeALog(GroupHost* host, std::vector<DirectoryImage>* images) {
    const uint64_t commands = random_.Between(1, 40);
    for (uint64_t i = 0; i < commands; ++i) {
      if (host->member() == nullptr || host->disk()->powered_off()) return;
      if (i % 8 == 0)
        images->push_back(TakeImage(host->disk(), "data").value());
      if (Propose(host, " " + ValueLikeALog(images->back(), &random_)).ok())
        ++host->unanswered;
      world_.RunFor(milliseconds(random_.Between(5, 50)));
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
             return HasLeader(host) && host->unanswered == 0 &&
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

  const bool damages_files_;  // not drawn, so that old seeds keep their runs
  Random random_;
  SimWorld world_;
  Network network_;
  RecordingLogger logger_{LogLevel::kWarn};
  GroupTruth truth_;
  GroupHost::Handshakes handshakes_;
  std::map<std::string, std::string> peers_;
  std::deque<GroupHost> hosts_;
  std::vector<GroupHost*> current_;  // not yet replaced
  GroupHost* leaving_ = nullptr;
  GroupHost* coming_ = nullptr;
  uint64_t last_command_ = 0;
  uint64_t replacements_ = 0;
  uint64_t refusals_ = 0;  // to start with a damaged file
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

TEST(GroupSimulationTest, OneDamagedFileLosesNoAcknowledgedCommand) {
  const uint64_t first = Setting("SEED", 1);
  const uint64_t seeds = Setting("SEEDS", 120);
  uint64_t refusals = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    GroupRun run(seed);
    EXPECT_EQ(run.RunWithOneDamagedFile(), "") << "SEED=" << seed << " SEEDS=1";
    refusals += run.refusals();
  }
  if (seeds < 20) return;
  EXPECT_GT(refusals, 0u);
  EXPECT_LT(refusals, seeds);
}

TEST(GroupSimulationTest, AMemberStopsIfItsLeaderLacksCommittedEntries) {
  GroupRun run(1);
  raft::GroupMember* const holder = run.RollBackBareMajority()->member();
  const Status error = holder->GetStatus().error;
  EXPECT_EQ(error.code(), Code::kFailedPrecondition);
  EXPECT_EQ(error.reason(), Reason::kLogContradicted);
  EXPECT_THAT(error.ToString(),
              testing::AllOf(testing::HasSubstr("the leader lacks entries"),
                             testing::HasSubstr("keep this member's directory"),
                             testing::Not(testing::HasSubstr("remove"))));
  EXPECT_EQ(holder->ReadBarrier([](auto) {}, /*counted=*/true).reason(),
            Reason::kLogContradicted);
}

TEST(GroupSimulationTest, MembersThatAllHaveTornEndsElectALeaderSoon) {
  for (uint64_t seed = 1; seed <= 20; ++seed)
    EXPECT_LT(GroupRun(seed).ElectWithTornEnds(/*missing=*/0), seconds(6));
}

TEST(GroupSimulationTest, MembersWithTornEndsWaitForAMissingOneButNotForever) {
  GroupRun run(1);
  const Duration time = run.ElectWithTornEnds(/*missing=*/1);
  EXPECT_GT(time, seconds(27));  // the clocks differ by up to a tenth
  EXPECT_LT(time, seconds(38));
  EXPECT_EQ(run.logger().Count("withholding this member's vote"),
            static_cast<int64_t>(run.size()) - 1);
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
