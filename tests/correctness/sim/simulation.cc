#include "tests/correctness/sim/simulation.h"

#include <algorithm>
#include <map>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/read/stamps.h"
#include "engine/store/pinned_reader.h"
#include "tests/correctness/sim/promises.h"

namespace strata::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kStep = milliseconds(50);
// Once all faults are healed, a cluster must recover within this time.
constexpr Duration kRecovery = seconds(60);
// Members rejoin in turn, and one that never starts delays them by a minute.
constexpr Duration kRejoinRecovery = seconds(180);
// The longest TTL, plus a new leader's extension and a margin.
constexpr Duration kLeaseEnd = seconds(9);
// More functions than this in one step indicate a livelock.
constexpr uint64_t kMaxStepFunctions = 1'000'000;

class Simulation {
 public:
  explicit Simulation(const SimulationOptions& options)
      : options_(options),
        random_(options.seed),
        cluster_(MakeClusterOptions()),
        truth_(&cluster_.world()),
        workload_(&cluster_, &truth_, random_.Next(), MakeWorkloadOptions()),
        nemesis_(&cluster_, random_.Next(),
                 [this](Member* member) { workload_.GoesDown(member); }) {
    cluster_.network().SetObserver([this](const raft::Message& message,
                                          Time sent) { Watch(message, sent); });
    cluster_.network().SetSnapshotObserver(
        [this](MemberId to) { nemesis_.SnapshotComes(to); });
    if (options_.timeline != nullptr) WriteDown();
  }

  Outcome Run() {
    const Status started = cluster_.StartAll();
    if (!started.ok()) truth_.Violated(started.ToString());
    SetClocks();
    workload_.Start();
    if (options_.faults) nemesis_.Start();
    RunFor(options_.duration);
    nemesis_.Recover();
    if (truth_.violation().empty()) Recover();
    if (truth_.violation().empty()) CheckEnd();
    if (truth_.violation().empty() && options_.auto_rejoin) LoseMajority();
    return Finish();
  }

 private:
  ClusterOptions MakeClusterOptions() {
    ClusterOptions options{.members = options_.members, .seed = options_.seed};
    node::NodeOptions& node = options.node;
    node.wal_segment_bytes = 64 << 10;
    node.snapshot_count = random_.Between(100, 1000);
    node.snapshot_catch_up_entries = random_.Between(1, 50);
    node.auto_rejoin = options_.auto_rejoin;
    if (options_.compression) node.compression = Compression::kZstd;
    node.max_wals = 2;
    node.max_snapshots = 2;
    node.pre_vote = !random_.OneIn(4);
    node.batch_interval = milliseconds(random_.Between(20, 300));
    node.watch_progress_interval = seconds(1);
    // Not drawn from random_, so that old seeds keep their runs.
    node.index_file = {
        .changes = 10 + options_.seed % 100,
        .piece_bytes = 2000,
        .pause = milliseconds(100),
        .rest = 1,
        .resident_bytes = options_.seed % 2 == 0 ? 0 : UINT64_MAX};
    // Without values in the index, each get meets the damage of the database.
    if (options_.seed % 4 < 2) node.index_file.value_bytes = 0;
    return options;
  }

  WorkloadOptions MakeWorkloadOptions() {
    WorkloadOptions options = options_.workload;
    skew_ = options_.faults && random_.OneIn(2) ? 0.05 : 0;
    // The skew between two members can be twice that of one.
    options.clock_skew = 2.5 * skew_;
    options.greedy = options_.seed % 3 == 0;
    // Text that compresses well only with a dictionary.
    for (int i = 0; options_.compression && i < 40; ++i) {
      options.value_suffix += std::to_string(i * 7919);
    }
    return options;
  }

  void SetClocks() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      cluster_.member(i).SetClockRate(1 + skew_ * (2 * random_.Fraction() - 1));
    }
  }

  void Watch(const raft::Message& message, Time sent) {
    if (const std::string wrong = promises_.Heard(message); !wrong.empty()) {
      truth_.Violated(wrong);
    }
    nemesis_.Heard(message);
    if (options_.timeline != nullptr) {
      options_.timeline->Message(message, sent, cluster_.world().Now());
    }
  }

  void WriteDown() {
    Timeline* const timeline = options_.timeline;
    workload_.SetOnEnd([timeline](const Workload::Operation& operation) {
      timeline->Operation(operation);
    });
    nemesis_.SetOnLine([timeline](Time time, const std::string& line) {
      timeline->Fault(time, line);
    });
  }

  void Step() {
    SimWorld& world = cluster_.world();
    const uint64_t most = world.steps() + kMaxStepFunctions;
    if (world.RunUntil([&] { return world.steps() >= most; }, kStep)) {
      truth_.Violated("members do not come to rest");
    }
    for (size_t i = 0; i < cluster_.size(); ++i) LookAt(&cluster_.member(i));
    if (const std::string wrong = nemesis_.Attend(); !wrong.empty()) {
      truth_.Violated(wrong);
    }
    if (++steps_ % 40 == 0) CompareHashes();
    if (steps_ % 100 == 0 && options_.faults && options_.seed % 4 == 3) {
      JumpAClock();
    }
  }

  // Not drawn from random_, so that old seeds keep their runs.
  void JumpAClock() {
    Random random(options_.seed + steps_);
    const auto days = static_cast<int>(random.Below(5)) - 2;
    cluster_.member(random.Below(cluster_.size()))
        .SetClockError(std::chrono::days(days));
  }

  // Every revision has a time, which is the same on all members and stays so.
  void CompareTimes(Member* member) {
    const auto reader = (*member)->store()->Pin();
    engine::StampReader stamps(*reader->keyspace());
    for (Revision at = std::max(reader->compacted(), Revision(2));
         at <= reader->revision(); ++at) {
      const StatusOr<engine::Stamp> stamp = stamps.At(at);
      if (!stamp.ok() && member->IsOfRot(stamp.status())) return;
      if (!stamp.ok() || !stamp->known() ||
          times_.emplace(at, stamp->micros).first->second != stamp->micros) {
        return truth_.Violated(member->options().name +
                               " has a wrong time for revision " +
                               std::to_string(at.value()));
      }
    }
  }

  void LookAt(Member* member) {
    if (member->reused_id()) {
      truth_.Violated(member->options().name +
                      " reuses an id whose data it lost");
    }
    truth_.Look(member);
    if (options_.compression && !member->running()) {
      member->options().compression =
          random_.OneIn(3) ? Compression::kNone : Compression::kZstd;
    }
    if (options_.timeline != nullptr) {
      options_.timeline->State(cluster_.world().Now(), member);
    }
    // Members are added while the simulation runs.
    member->SetOnClose([this](Member* closed) { workload_.GoesDown(closed); });
    if (!member->up()) return;
    if (!cluster_id_) cluster_id_ = member->node()->cluster_id();
    if (member->node()->cluster_id() != *cluster_id_) {
      truth_.Violated(member->options().name + " is in a second cluster");
    }
    const std::string wrong =
        promises_.Check(member->id(), member->node()->replication());
    if (!wrong.empty()) truth_.Violated(wrong);
    const Status members = member->node()->CheckMembers();
    if (!members.ok() && member->fatal().ok()) {
      truth_.Violated(member->options().name + ": " + members.message());
    }
    CompareVoters(member);
  }

  // Members at the same applied index must have the same voters.
  void CompareVoters(Member* member) {
    const raft::SnapshotMetadata now = member->node()->Applied();
    const auto [seen, first] = counted_.try_emplace(now.index, now.conf_state);
    if (!first && seen->second != now.conf_state) {
      truth_.Violated(member->options().name +
                      " counts other voters at entry " +
                      std::to_string(now.index.value()) + " than another");
    }
  }

  void RunFor(Duration duration) {
    const Time end = cluster_.world().Now() + duration;
    while (cluster_.world().Now() < end && truth_.violation().empty()) Step();
  }

  // Members at the same revision must have the same hash.
  void CompareHashes() {
    std::map<std::pair<int64_t, int64_t>, uint32_t> hashes;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (!member.up()) continue;
      const auto hash = member->store()->HashKv(Revision(0));
      if (!hash.ok()) {
        if (member.IsOfRot(hash.status())) continue;
        return truth_.Violated(hash.status().ToString());
      }
      const auto [at, first] = hashes.emplace(
          std::pair(hash->current.value(), hash->compact_revision.value()),
          hash->hash);
      if (!first && at->second != hash->hash) {
        truth_.Violated("members differ at revision " +
                        std::to_string(hash->current.value()));
      }
      CompareTimes(&member);
    }
  }

  bool IsMember(const Member& member,
                const snapshot::Membership& membership) const {
    return membership.members.contains(member.id());
  }

  // Every member that the operator has not removed is back, with all data.
  bool IsHealed(const Member& member,
                const snapshot::Membership& membership) const {
    if (IsMember(member, membership)) return !member.impaired();
    return nemesis_.WasRemoved(member.id()) &&
           (member.up() || !member.running());
  }

  // Whether all members are up and have caught up.
  bool Converged() {
    Member* const leader = cluster_.Leader();
    if (leader == nullptr || !workload_.idle()) return false;
    const snapshot::Membership membership = leader->node()->membership();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (options_.auto_rejoin && !IsHealed(member, membership)) return false;
      if (!IsMember(member, membership)) continue;
      if (!member.up() ||
          member->store()->applied() != leader->node()->store()->applied() ||
          member->replication().committed !=
              leader->node()->replication().committed ||
          leader->node()->store()->applied() !=
              leader->node()->replication().committed) {
        return false;
      }
    }
    return true;
  }

  void StartWhoIsDown() {
    Member* const leader = cluster_.Leader();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (member.running()) continue;
      const bool gone =
          leader != nullptr &&
          !IsMember(member, leader->node()->membership()) &&
          (!options_.auto_rejoin || nemesis_.WasRemoved(member.id()));
      if (!gone) member.Start().IgnoreError();
    }
  }

  void Recover() {
    RunFor(seconds(5));
    workload_.StopLeases();
    Converge();
    workload_.Resume();
    RunFor(kLeaseEnd);
    Member* const leader = cluster_.Leader();
    if (leader != nullptr) workload_.CheckLeases(leader);
    Converge();
    if (truth_.violation().empty()) WorkInMajority();
    Converge();
    RunFor(seconds(2));  // watchers get all events
  }

  // Pauses the clients until all members have converged.
  void Converge() {
    workload_.Stop();
    const Time end = cluster_.world().Now() +
                     (options_.auto_rejoin ? kRejoinRecovery : kRecovery);
    while (truth_.violation().empty() && !Converged()) {
      if (cluster_.world().Now() > end) {
        return truth_.Violated("the cluster does not recover");
      }
      StartWhoIsDown();
      Step();
    }
    StopTheRemoved();
  }

  // A member that was removed while it was down may never learn of that, or get
  // any other message.
  void StopTheRemoved() {
    Member* const leader = cluster_.Leader();
    if (leader == nullptr) return;
    const snapshot::Membership membership = leader->node()->membership();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member* const member = &cluster_.member(i);
      if (!member->up() || IsMember(*member, membership)) continue;
      workload_.GoesDown(member);
      member->Kill();
    }
  }

  // Any majority of the voters must be able to make progress.
  void WorkInMajority() {
    const snapshot::Membership membership =
        cluster_.Leader()->node()->membership();
    std::vector<Member*> voters;
    std::vector<Member*> down;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member* const member = &cluster_.member(i);
      const auto at = membership.members.find(member->id());
      if (at == membership.members.end()) continue;
      (at->second.is_learner ? down : voters).push_back(member);
    }
    // One may have been added that was never started.
    const auto all = static_cast<size_t>(std::ranges::count_if(
        membership.members,
        [](const auto& member) { return !member.second.is_learner; }));
    while (voters.size() > all / 2 + 1) {
      const size_t at = random_.Below(voters.size());
      down.push_back(voters[at]);
      voters.erase(voters.begin() + static_cast<ptrdiff_t>(at));
    }
    for (Member* const member : down) {
      workload_.GoesDown(member);
      member->Kill();
    }
    const uint64_t before = workload_.puts();
    const Time end = cluster_.world().Now() + kRecovery;
    workload_.Resume();
    while (truth_.violation().empty() && workload_.puts() < before + 20) {
      if (cluster_.world().Now() > end) {
        return truth_.Violated("more than half of the voters do not work");
      }
      Step();
    }
  }

  void CheckEnd() {
    Member* const leader = cluster_.Leader();
    if (leader == nullptr) return truth_.Violated("nobody leads any more");
    const snapshot::Membership membership = leader->node()->membership();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      if (!member.up() || !IsMember(member, membership)) continue;
      if (member->membership() != membership) {
        truth_.Violated("members do not agree on who they are");
      }
      if (member->store()->revision().value() != truth_.known()) {
        truth_.Violated("a member ends at revision " +
                        std::to_string(member->store()->revision().value()) +
                        ", not " + std::to_string(truth_.known()));
      }
    }
    CompareHashes();
    workload_.CheckWatches();
    workload_.greedy().CheckEnd();
  }

  // All members but the first lose their disks, while that one is up, down or
  // cut off. They must neither found a cluster nor get into the old one.
  void LoseMajority() {
    Member* const kept = &cluster_.member(0);
    if (!kept->up() || kept->node()->Applied().conf_state.voters.size() < 2) {
      return;
    }
    for (size_t i = 0; i < cluster_.size(); ++i) {
      workload_.GoesDown(&cluster_.member(i));
      if (i > 0) cluster_.member(i).Wipe();
    }
    if (!cluster_.StartAll().ok()) return truth_.Violated("no start");
    if (random_.OneIn(3)) kept->Kill();
    if (random_.OneIn(3)) cluster_.Isolate(0);
    cluster_.RunFor(seconds(8));
    for (size_t i = 1; i < cluster_.size(); ++i) {
      if (!cluster_.member(i).up()) continue;
      truth_.Violated("an emptied member runs without a quorum of the others");
    }
  }

  Outcome Finish() {
    Outcome outcome{.violation = truth_.violation(),
                    .story = {},
                    .simulated = cluster_.world().Now()};
    outcome.operations = workload_.operations();
    outcome.failed = workload_.failed();
    outcome.revisions = static_cast<uint64_t>(truth_.known());
    outcome.watch_events = workload_.events();
    outcome.messages = cluster_.network().delivered();
    outcome.snapshots = cluster_.network().snapshots();
    outcome.elections = promises_.reigns();
    outcome.faults = nemesis_.counts();
    if (!outcome.violation.empty()) outcome.story = Story();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      outcome.rots_found += cluster_.member(i).rots_found();
      const node::rejoin::Progress& progress = cluster_.member(i).progress();
      outcome.rejoins += progress.Count(node::rejoin::Step::kCompleted);
      outcome.sets_aside += progress.Count(node::rejoin::Step::kSetAside);
      workload_.GoesDown(&cluster_.member(i));
      cluster_.member(i).Kill();
    }
    return outcome;
  }

  std::string Story() {
    std::ostringstream story;
    story << "--- operations\n" << workload_.LastLines();
    story << "--- faults\n" << nemesis_.LastLines();
    story << "--- members\n";
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      story << member.options().name << ' ' << HexId(member.id().value());
      if (const auto events = member.progress().Events();
          member.impaired() && !events.empty()) {
        story << " rejoining (" << events.back().detail << ")";
      }
      if (!member.up()) {
        story << " down: " << member.fatal().ToString() << "\n";
        continue;
      }
      const node::ReplicatorStatus status = member->replication();
      story << " term " << status.term << " leader "
            << HexId(status.leader.value()) << " last " << status.last_index
            << " committed " << status.committed << " applied "
            << member->store()->applied() << " revision "
            << member->store()->revision() << " members";
      for (const auto& [id, record] : member->membership().members) {
        story << ' ' << record.name << '=' << HexId(id.value())
              << (record.is_learner ? "?" : "");
      }
      story << " version " << member->membership().cluster_version
            << " removed";
      for (const MemberId id : member->membership().removed) {
        story << ' ' << HexId(id.value());
      }
      story << "\n";
    }
    return story.str();
  }

  const SimulationOptions options_;
  Random random_;
  double skew_ = 0;
  Cluster cluster_;
  Truth truth_;
  Workload workload_;
  Nemesis nemesis_;
  Promises promises_;
  std::map<LogIndex, raft::ConfState> counted_;  // the voters, by applied index
  std::map<Revision, int64_t> times_;
  std::optional<ClusterId> cluster_id_;
  uint64_t steps_ = 0;
};

}  // namespace

Outcome Simulate(const SimulationOptions& options) {
  return Simulation(options).Run();
}

}  // namespace strata::sim
