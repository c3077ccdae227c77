#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <utility>

#include "base/check.h"
#include "library/client/remote_db.h"
#include "node/limits/tenants/stored_limits.h"
#include "rpc/channel/balancer.h"
#include "tests/correctness/sim/client_network.h"
#include "tests/correctness/sim/nemesis.h"
#include "tests/correctness/sim/promises.h"
#include "tests/correctness/whole/endings.h"
#include "tests/correctness/whole/sim_host.h"
#include "tests/correctness/whole/simulations.h"
#include "tests/correctness/whole/workload.h"

namespace strata::whole {
namespace {

using sim::Fault;
using std::chrono::milliseconds;
using std::chrono::seconds;

// The nemesis, which injects the faults, stops after this time. The cluster
// must then recover.
constexpr Duration kFaultsLast = seconds(300);
constexpr Duration kRecoveryMax = seconds(90);

Topic TopicOf(Fault fault) {
  switch (fault) {
    case Fault::kKill:
    case Fault::kLongDown:
    case Fault::kElections:
      return Topic::kRestart;
    case Fault::kPowerLoss:
    case Fault::kPowerAtDisk:
    case Fault::kAllLose:
    case Fault::kInstall:
    case Fault::kCrashLoop:
    case Fault::kLoseLeader:
      return Topic::kPowerLoss;
    case Fault::kPause:
    case Fault::kSlowDisk:
    case Fault::kStalledDisk:
    case Fault::kOldMail:
    case Fault::kOldLeases:
    case Fault::kAllPause:
    case Fault::kAllDisksStall:
      return Topic::kStall;
    case Fault::kFullDisk:
      return Topic::kFullDisk;
    case Fault::kTransfer:
    case Fault::kAddMember:
    case Fault::kRemoveMember:
    case Fault::kPromote:
    case Fault::kStaleTable:
    case Fault::kGhosts:
      return Topic::kMembership;
    case Fault::kRot:
    case Fault::kBareMajority:
    case Fault::kIndexRot:
    case Fault::kDatabaseRot:
      return Topic::kBitFlip;
    default:
      return Topic::kNetwork;
  }
}

sim::ClusterOptions DrawClusterOptions(Run* run) {
  Random& random = run->random();
  sim::ClusterOptions options = {.members = run->AnyOf({3U, 3U, 3U, 5U}),
                                 .seed = random.Next() >> 16};
  node::NodeOptions& node = options.node;
  node.btree.page_size = run->AnyOf({1024U, 4096U});
  node.batch_interval = milliseconds(random.Between(20, 300));
  node.index_file = {.changes = random.Between(10, 100),
                     .piece_bytes = 2000,
                     .pause = milliseconds(100),
                     .rest = 1};
  if (random.OneIn(2)) node.index_file.value_bytes = 0;
  node.index_value_bytes = run->DrawIndexValueBytes();
  node.snapshot_count = random.Between(10, 100);
  node.snapshot_catch_up_entries = random.Between(1, 10);
  node.max_wals = node.max_snapshots = 2;
  node.pre_vote = !random.OneIn(4);
  node.auth.bcrypt_cost = 4;
  if (run->Has(Topic::kCompression)) node.compression = Compression::kZstd;
  return options;
}

class ClusterSite final : public Site {
 public:
  ClusterSite(Run* run, Truth* truth, sim::Cluster* cluster);

  Db* db() override { return root_.db.get(); }
  std::string user() const override { return has_users_ ? "root" : ""; }
  Db* guest() override { return guest_.db.get(); }
  Limits limits() const override { return limits_; }
  void Disturb() override;
  bool Excuses(const Status& error) override;
  void Settle() override;
  void End();

 private:
  struct Connection {
    client::Channel* channel = nullptr;  // owned by `db`
    std::unique_ptr<Client> db;
  };

  Connection Connect(const std::string& user);
  void Propose(etcdserverpb::InternalRaftRequest request);
  void Attend();
  void NoteFaults();
  void UpdateEndpoints();
  void SetClocks(Topic fault, Duration error);
  void StopFaults();
  bool HasConverged();
  void CompareHashes();
  void Check(const std::string& violation) {
    if (!violation.empty()) run_.Fail(violation);
  }

  Run& run_;
  Random& random_;
  Truth& truth_;
  sim::Cluster& cluster_;
  const std::unique_ptr<SimLoop> loop_ = cluster_.world().NewLoop("client");
  sim::ClientNetwork network_{&cluster_, random_.Next()};
  const std::unique_ptr<client::Connector> connector_ =
      network_.NewConnector(loop_.get());
  sim::Nemesis nemesis_{&cluster_, random_.Next(), [this](sim::Member* member) {
                          network_.GoesDown(member);
                          last_restart_ = loop_->Now();
                        }};
  sim::Promises promises_;
  FakeEnv client_disk_;
  std::vector<std::string> endpoints_;
  Connection root_;
  Connection guest_;
  const bool has_users_ = run_.Has(Topic::kUser);
  Limits limits_;
  bool has_wrong_clock_ = false;
  std::array<uint64_t, sim::kFaults> noted_ = {};
  Time last_pause_{};  // when a member was last seen paused
  size_t members_up_ = 0;
  Time last_restart_ = Time::min();  // when one last went down or came up
  std::optional<Time> faults_ended_;
};

ClusterSite::ClusterSite(Run* run, Truth* truth, sim::Cluster* cluster)
    : run_(*run), random_(run->random()), truth_(*truth), cluster_(*cluster) {
  cluster_.network().SetObserver([this](const raft::Message& message, Time) {
    Check(promises_.Heard(message));
    nemesis_.Heard(message);
  });
  cluster_.network().SetSnapshotObserver(
      [this](MemberId to) { nemesis_.SnapshotComes(to); });
  nemesis_.SetOnLine(
      [this](Time, const std::string& line) { run_.Trace("fault: ", line); });
  // In some runs the members cannot compare their clocks, so no majority
  // corrects a member whose clock is wrong.
  if (random_.OneIn(4)) cluster_.network().HideClocks();
  CHECK_OK(cluster_.StartAll());
  while (!HasConverged()) SleepFor(milliseconds(100));
  SleepFor(seconds(6));  // the members learn each other's versions
  if (run_.Has(Topic::kLimit)) {
    limits_.keys = random_.Between(2, 10);
    Propose(node::LimitRequest(
        {.set = {
             .prefixes = {{Text(kLimitedFolder), {.keys = limits_.keys}}}}}));
  }
  UpdateEndpoints();
  if (has_users_) {
    CHECK_OK(AddUsers(Connect("").db.get()));
    SleepFor(seconds(1));  // until all members have applied that
  }
  root_ = Connect(user());
  if (has_users_) guest_ = Connect(Text(kGuestName));
  if (run_.Has(Topic::kNetwork)) network_.SetBreaks(300);
  // Flip no bits in open databases. A read that meets one fails, and a client
  // cannot tell which member has caused the error. tests/correctness/sim covers
  // that fault.
  nemesis_.SpareOpenDatabases();
  nemesis_.Allow([this](Fault fault) { return run_.Has(TopicOf(fault)); });
  nemesis_.Start();
  Attend();
}

ClusterSite::Connection ClusterSite::Connect(const std::string& user) {
  const ClientOptions options = {.endpoints = endpoints_,
                                 .user = user,
                                 .password = user,
                                 .call_timeout = seconds(4),
                                 .env = &client_disk_};
  auto balancer = client::Balancer::New(options, loop_.get(), connector_.get(),
                                        random_.Next())
                      .value();
  client::Channel* const channel = balancer.get();
  return {channel, client::NewClientOn(options, std::move(balancer))};
}

// REQUIRES: no fault has struck yet.
void ClusterSite::Propose(etcdserverpb::InternalRaftRequest request) {
  std::optional<Status> outcome;
  loop_->Post([&] {
    cluster_.Leader()->node()->Propose(
        &request, [&](const auto& result) { outcome = result.status(); });
  });
  while (!outcome) SleepFor(milliseconds(1));
  CHECK_OK(*outcome);
}

// Looks after the cluster and the injected faults every 50 ms. It runs on the
// simulator's own thread, so it also runs while the workload is blocked.
void ClusterSite::Attend() {
  loop_->After(milliseconds(50), [this] { Attend(); });
  Check(nemesis_.Attend());
  if (!faults_ended_ && loop_->Now() > kFaultsLast) StopFaults();
  const size_t were_up = std::exchange(members_up_, 0);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    sim::Member& member = cluster_.member(i);
    // Restart a stopped member here, because the fault injector starts none
    // once it has ended, although an earlier fault may still stop one. Skip a
    // removed member; only a leader knows whether a removal has succeeded.
    sim::Member* const leader = cluster_.Leader();
    if (faults_ended_ && !member.running() &&
        (leader == nullptr ||
         (*leader)->membership().members.contains(member.id()))) {
      member.Start().IgnoreError();
    }
    if (member.paused()) last_pause_ = loop_->Now();
    if (member.up() && ++members_up_ > were_up) last_restart_ = loop_->Now();
    const StatusOr<uint64_t> free = member.env()->FreeBytes("/");
    if (free.ok() && *free < (uint64_t{1} << 30)) truth_.LoseKeptHistory();
    if (member.up()) Check(promises_.Check(member.id(), member->replication()));
    if (!member.running()) {
      member.options().index_value_bytes = run_.DrawIndexValueBytes();
    }
    if (run_.Has(Topic::kCompression) && !member.running()) {
      member.options().compression =
          random_.OneIn(3) ? Compression::kNone : Compression::kZstd;
    }
  }
  NoteFaults();
  UpdateEndpoints();
}

void ClusterSite::NoteFaults() {
  for (size_t fault = 0; fault < sim::kFaults; ++fault) {
    const uint64_t count = nemesis_.counts()[fault];
    if (std::exchange(noted_[fault], count) == count) continue;
    run_.Note(TopicOf(Fault(fault)));
    // A disk may fill and be freed between two calls of Attend. So any injected
    // full disk allows the store to have lost kept history.
    if (Fault(fault) == Fault::kFullDisk) truth_.LoseKeptHistory();
  }
}

// The clients use the voters that the leader knows.
void ClusterSite::UpdateEndpoints() {
  sim::Member* const leader = cluster_.Leader();
  if (leader == nullptr) return;
  const snapshot::Membership membership = leader->node()->membership();
  std::vector<std::string> endpoints;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const auto found = membership.members.find(cluster_.member(i).id());
    if (found == membership.members.end() || found->second.is_learner) continue;
    endpoints.push_back(cluster_.member(i).options().advertise_client_urls[0]);
  }
  if (endpoints.empty() || endpoints == endpoints_) return;
  endpoints_ = endpoints;
  for (const Connection* const connection : {&root_, &guest_}) {
    if (connection->db) CHECK_OK(connection->channel->SetEndpoints(endpoints));
  }
}

void ClusterSite::SetClocks(Topic fault, Duration error) {
  const bool all = error == Duration::zero() || random_.OneIn(2);
  const size_t one = random_.Below(cluster_.size());
  run_.Trace("fault: ", TopicName(fault), " of ", error / seconds(1), " s at ",
             all ? "all members" : cluster_.member(one).options().name);
  truth_.NoteClockError(error);
  has_wrong_clock_ = error != Duration::zero();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!all && i != one) continue;
    cluster_.member(i).SetClockError(error);
    if (fault == Topic::kWrongClockAtBoot) nemesis_.Reboot(&cluster_.member(i));
  }
}

void ClusterSite::Disturb() {
  if (run_.Has(Topic::kCompression)) run_.Note(Topic::kCompression);
  if (has_wrong_clock_ && random_.OneIn(15)) SetClocks(Topic::kWrongClock, {});
  const Topic fault =
      run_.AnyOf({Topic::kWrongClock, Topic::kWrongClockAtBoot});
  if (run_.Has(fault) && !faults_ended_ &&
      random_.OneIn(has_wrong_clock_ ? 200 : 40)) {
    run_.Note(fault);
    SetClocks(fault, DrawClockError(&run_));
  }
}

void ClusterSite::StopFaults() {
  run_.Trace("the faults end");
  faults_ended_ = loop_->Now();
  nemesis_.Recover();
  network_.SetBreaks(0);
}

bool ClusterSite::Excuses(const Status& error) {
  if (faults_ended_ && loop_->Now() > *faults_ended_ + kRecoveryMax)
    return false;
  NoteFaults();
  bool is_of_rot = false;
  for (size_t i = 0; i < cluster_.size(); ++i) {
    is_of_rot |= cluster_.member(i).IsOfRot(error);
  }
  const bool is_of_space = error.code() == Code::kResourceExhausted &&
                           error.reason() != Reason::kNoSpace &&
                           truth_.may_have_losses();
  // A member forgets its login tokens when it restarts. A client logs in again,
  // but gives up if a restart has followed each of its last few logins.
  const bool is_of_token = error.code() == Code::kUnauthenticated &&
                           loop_->Now() < last_restart_ + seconds(10);
  if (error.code() != Code::kUnavailable &&
      error.code() != Code::kDeadlineExceeded && !is_of_rot && !is_of_space &&
      !is_of_token) {
    return false;
  }
  SleepFor(milliseconds(200));
  return true;
}

// Waits until no failed write can still take effect. A request can wait in the
// member that received it, in a paused member to which it was forwarded, and,
// as in etcd, in a member that knows no leader. After those waits it is in a
// leader's log or nowhere, so a later write that commits comes after it.
void ClusterSite::Settle() {
  constexpr Duration kDeliveryMax = seconds(8);
  while (network_.HasUnansweredCalls()) SleepFor(milliseconds(20));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    sim::Member& member = cluster_.member(i);
    while (!faults_ended_ && member.up() &&
           member->replication().leader == MemberId())
      SleepFor(milliseconds(100));
  }
  last_pause_ = loop_->Now();
  while (loop_->Now() < last_pause_ + kDeliveryMax) SleepFor(milliseconds(500));
  const Scene scene = {.run = &run_, .site = this, .truth = &truth_};
  const auto barrier =
      scene.Must("a delete", [](Db* db) { return db->Delete("barrier"); });
  run_.Trace("  settled at revision ", barrier->revision);
}

bool ClusterSite::HasConverged() {
  sim::Member* const leader = cluster_.Leader();
  if (leader == nullptr) return false;
  const snapshot::Membership membership = leader->node()->membership();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    sim::Member& member = cluster_.member(i);
    if (!membership.members.contains(member.id())) continue;
    if (!member.running()) member.Start().IgnoreError();
    if (!member.up() ||
        member->store()->applied() != leader->node()->replication().committed) {
      return false;
    }
  }
  return true;
}

void ClusterSite::CompareHashes() {
  const auto right = cluster_.Leader()->node()->store()->HashKv(Revision());
  for (size_t i = 0; i < cluster_.size() && right.ok(); ++i) {
    sim::Member& member = cluster_.member(i);
    if (!member.up()) continue;
    const auto hash = member->store()->HashKv(Revision());
    if (hash.ok() && hash->current == right->current &&
        hash->compact_revision == right->compact_revision &&
        hash->hash != right->hash) {
      run_.Fail("members differ at revision ", hash->current);
    }
  }
}

void ClusterSite::End() {
  if (!faults_ended_) StopFaults();
  SetClocks(Topic::kWrongClock, {});
  const Scene scene = {.run = &run_, .site = this, .truth = &truth_};
  Follow(scene);
  const Time deadline = loop_->Now() + kRecoveryMax;
  for (SleepFor(seconds(3)); !HasConverged(); SleepFor(milliseconds(100))) {
    if (loop_->Now() > deadline) run_.Fail("the cluster does not recover");
  }
  CompareHashes();
  Follow(scene);
  const Topic ending = DrawEnding(&run_);
  if (ending == Topic::kRepair) {
    while (!HasConverged()) SleepFor(milliseconds(10));
    // Undo the flipped bits that no member has noticed. The repair test must
    // know all damage, to decide what the repair may lose.
    cluster_.Leader()->UndoUnnoticedRot();
    const auto disk =
        cluster_.Leader()->env()->AfterPowerLoss(PowerLoss::Everything());
    return EndWithRepairs(&run_, truth_, *disk, "data", /*has_crashed=*/true);
  }
  // A backup has the state of the member that serves it, which may lag behind
  // the leader's. Give all members time to catch up.
  SleepFor(seconds(1));
  scene.Do("the backup", [](Db* db) { return db->Snapshot("backup"); });
  ending == Topic::kRestore
      ? EndWithRestore(&run_, truth_, &client_disk_, "backup", "restored")
      : EndWithImport(&run_, truth_, &client_disk_, "backup", "imported");
}

}  // namespace

Topics ClusterTopics() {
  return ~TopicsOf({Topic::kRetention, Topic::kArchive, Topic::kDowntime,
                    Topic::kStandby, Topic::kPostgres});
}

// The process exits after the run, so nothing here needs to be destroyed.
void SimulateCluster(Run* run) {
  auto* const cluster = new sim::Cluster(DrawClusterOptions(run));
  auto* const truth = new Truth();
  const bool ended = RunOnSimHost(
      &cluster->world(), {.seed = run->random().Next()}, std::chrono::hours(1),
      [&] {
        auto* const site = new ClusterSite(run, truth, cluster);
        Workload({.run = run, .site = site, .truth = truth}).Work();
        site->End();
      });
  if (!ended) run->Fail("a call hangs");
}

}  // namespace strata::whole
