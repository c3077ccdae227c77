#include "tests/correctness/sim/operator.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "node/directory/restore.h"
#include "tests/correctness/sim/site.h"

namespace strata::sim {
namespace {

class Operator {
 public:
  explicit Operator(const SimulationOptions& options)
      : options_(options),
        random_(~options.seed),
        site_(options),
        hosts_(site_.production()) {}

  Outcome Run() {
    static constexpr Action kActions[] = {
        {"found again", &Operator::FoundAgain},
        {"restore", &Operator::Restore},
        {"roll all disks back", &Operator::RollAllBack},
        {"roll one disk back", &Operator::RollOneBack},
        {"clone", &Operator::Clone},
        {"reuse an address", &Operator::ReuseAddress},
        {"force a member", &Operator::Force}};
    static constexpr Action kMistakes[] = {
        {"force a member by mistake", &Operator::ForceByMistake},
        {"force a member too soon", &Operator::ForceTooSoon}};
    StartAll(hosts_);
    Work();
    while (site_.ok() && site_.cluster().world().Now() < options_.duration) {
      TakeBackup();
      Work();
      if (!site_.ok()) break;
      Take(kActions[random_.Below(std::size(kActions))]);
    }
    if (site_.ok()) Work();
    site_.RunFor(Seconds(3));  // all know that the last new voter has its vote
    if (site_.ok()) Take(kMistakes[random_.Below(std::size(kMistakes))]);
    Outcome outcome = site_.Finish();
    outcome.operator_actions = counts_;
    return outcome;
  }

 private:
  using Seconds = std::chrono::seconds;
  using Action = std::pair<const char*, void (Operator::*)()>;

  struct Backup {
    std::map<const Member*, std::unique_ptr<FakeEnv>> disks;
    std::string snapshot;
    Site::Keys keys;
  };

  void Take(const Action& action) {
    chosen_ = AnyHost();
    site_.Note(std::string(action.first) + ", with " + chosen_->options().name);
    ++counts_[action.first];
    (this->*action.second)();
    Repair();
  }

  Member* AnyHost() { return hosts_[random_.Below(hosts_.size())]; }
  const Backup& AnyBackup() { return backups_[random_.Below(backups_.size())]; }
  void Pause(uint64_t most_ms) {
    site_.RunFor(std::chrono::milliseconds(random_.Below(most_ms)));
  }
  Site::Hosts Others() const {
    Site::Hosts others = hosts_;
    std::erase(others, chosen_);
    return others;
  }

  void StartAll(const Site::Hosts& hosts) {
    for (Member* const host : hosts) {
      if (host->running()) continue;
      host->Start().IgnoreError();  // Repair replaces one that stays down
      if (random_.OneIn(2)) Pause(1500);
    }
  }

  // Ordinary faults, from which the cluster recovers without an operator.
  void Work() {
    Pause(3000);
    while (options_.faults && random_.OneIn(2)) {
      Member* const host = AnyHost();
      if (random_.OneIn(2)) {
        host->LosePower(random_.Next());
      } else {
        site_.network().Isolate(host->url());
      }
      Pause(4000);
      site_.network().Heal();
      StartAll({host});
    }
    if (!BecomesWhole(Seconds(30)))
      site_.Violated("the cluster does not recover by itself");
  }

  bool BecomesWhole(Duration patience) {
    if (!site_.RunUntil([this] { return site_.IsWhole(); }, patience))
      return false;
    site_.CheckWrites();
    return true;
  }

  void TakeBackup() {
    Backup& backup = backups_.emplace_back();
    backup.keys = Site::KeysOf(hosts_[0]);
    for (Member* const host : hosts_) backup.disks[host] = host->CopyDisk();
    CHECK_OK(
        hosts_[0]->node()->store()->WriteSnapshot([&](std::string_view bytes) {
          backup.snapshot.append(bytes);
          return Status::Ok();
        }));
  }

  // Gives all hosts other disks. The chosen host may keep its present one, or
  // get it back later.
  void Rebuild(Site::Keys kept, const std::function<void(Member*)>& prepare) {
    const std::unique_ptr<FakeEnv> old = chosen_->CopyDisk();
    const bool forgotten = random_.OneIn(3);
    const auto limit_to_chosen = [&] {  // its history may prevail
      const Site::Keys present = Site::KeysOf(chosen_);
      std::erase_if(kept,
                    [&](const auto& key) { return !present.contains(key); });
    };
    if (forgotten) {
      limit_to_chosen();
      site_.Note("it keeps its disk");
      if (random_.OneIn(2)) chosen_->Kill();
    }
    site_.MayLose(kept);
    Site::Configure(hosts_);
    for (Member* const host : forgotten ? Others() : hosts_) prepare(host);
    if (forgotten) {
      const bool killed = !chosen_->running();
      StartAll(hosts_);
      // It may no longer know that its last entries were committed, and
      // --force-new-cluster drops such entries.
      if (killed && chosen_->up()) limit_to_chosen();
      return site_.MayLose(kept);
    }
    site_.Recovered();
    StartAll(hosts_);
    Work();
    if (site_.ok() && !random_.OneIn(4)) PutBack(*old);
  }

  // The others have every acknowledged write, and must not be disturbed.
  void PutBack(const FakeEnv& disk) {
    site_.Note("it gets an old disk");
    chosen_->ReplaceDisk(disk);
    Pause(5000);
    StartAll({chosen_});
    Pause(8000);
    ExpectUp(Others());
  }

  void ExpectUp(const Site::Hosts& hosts) {
    for (Member* const host : hosts) {
      if (!host->up())
        site_.Violated(host->options().name + " was healthy, and has stopped");
    }
  }

  void FoundAgain() {
    Rebuild({}, [](Member* host) { host->Wipe(); });
  }

  void Restore() {
    const Backup& backup = AnyBackup();
    Rebuild(backup.keys, [&](Member* host) {
      host->Wipe();
      CHECK_OK(host->env()
                   ->Open("backup", OpenMode::kCreateNew)
                   .value()
                   ->WriteAt(0, backup.snapshot));
      CHECK_OK(node::RestoreSnapshot(
          host->env(),
          {.snapshot = "backup",
           .name = host->options().name,
           .data_dir = host->options().data_dir,
           .initial_cluster = host->options().initial_cluster,
           .initial_advertise_peer_urls = {host->url()},
           .skip_hash_check = true,
           .wal_segment_bytes = host->options().wal_segment_bytes},
          Logger::Null()));
    });
  }

  void RollAllBack() {
    const Backup& backup = random_.OneIn(2) ? backups_.back() : AnyBackup();
    Rebuild(backup.keys,
            [&](Member* host) { host->ReplaceDisk(*backup.disks.at(host)); });
  }

  void RollOneBack() { PutBack(*AnyBackup().disks.at(chosen_)); }

  // The copies call the originals, which also crash and restart.
  void Clone() {
    const Site::Hosts& copies = site_.staging();
    Site::Configure(copies);
    for (size_t i = 0; i < copies.size(); ++i)
      copies[i]->ReplaceDisk(*hosts_[i]->CopyDisk());
    if (random_.OneIn(2)) StartForced(copies[0]);
    StartAll(copies);
    Work();
    Pause(15000);
    ExpectUp(hosts_);
    for (Member* const copy : copies) copy->Wipe();
  }

  // The chosen host goes to a new cluster, or to a clone of this one.
  void ReuseAddress() {
    Site::Hosts others = {chosen_};
    site_.set_lent(chosen_);
    if (random_.OneIn(2)) {
      chosen_->options().clone = true;
      StartForced(chosen_);
    } else {
      others.insert(others.end(), site_.staging().begin() + 1,
                    site_.staging().end());
      chosen_->Wipe();
      Site::Configure(others);
      StartAll(others);
    }
    Pause(5000);
    Others()[0]->Start().IgnoreError();
    Pause(10000);
    ExpectUp(Others());
    for (Member* const host : others) host->Wipe();
    site_.set_lent(nullptr);
    Site::Configure(hosts_);
  }

  void Force() {
    site_.network().Isolate(chosen_->url());
    Pause(4000);
    for (Member* const host : Others()) host->Kill();
    site_.RunFor(Seconds(3));  // it flushes what it has applied
    if (!site_.ok()) return;
    site_.MayLose(Site::KeysOf(chosen_));
    site_.network().Heal();
    StartForced(chosen_);
    site_.Recovered();
    Pause(3000);
    StartAll(hosts_);
    Pause(5000);
    ExpectUp({chosen_});
  }

  // The others keep their quorum, and may be unable to reach the chosen host.
  void ForceByMistake() {
    site_.set_lent(chosen_);
    if (random_.OneIn(2)) site_.network().Isolate(chosen_->url());
    site_.set_writing(random_.OneIn(2));
    StartForced(chosen_);
    site_.RunFor(Seconds(8));
    KeepTheOthers();
  }

  // The others are down, but return and accept writes before they hear of it.
  void ForceTooSoon() {
    site_.set_lent(chosen_);
    site_.network().Isolate(chosen_->url());
    for (Member* const host : Others()) host->Kill();
    StartForced(chosen_);
    Pause(3000);
    StartAll(Others());
    const auto written = [this] {
      Member* const leader = site_.Leader();
      return leader != nullptr && site_.cluster().Put(leader, "since", "").ok();
    };
    site_.RunUntil(written, Seconds(30));
    KeepTheOthers();
  }

  // No restart may cost the majority a write. Then the forced host is replaced.
  void KeepTheOthers() {
    for (Member* const host : Others()) {
      if (random_.OneIn(3)) continue;
      random_.OneIn(2) ? host->Kill() : host->LosePower(random_.Next());
      if (random_.OneIn(2)) StartAll({host});
    }
    site_.network().Heal();
    StartAll(Others());
    site_.set_writing(true);
    site_.RunFor(Seconds(10));
    if (site_.RunUntil([this] { return site_.IsSettled(); }, Seconds(60))) {
      site_.CheckWrites();
    } else {
      site_.Violated("the majority has not survived a mistaken forcing");
    }
    chosen_->Wipe();
    site_.set_lent(nullptr);
  }

  void StartForced(Member* host) {
    host->options().force_new_cluster = true;
    CHECK_OK(host->Start());
    host->options().force_new_cluster = host->options().clone = false;
  }

  // Follows the manual until the cluster is whole.
  void Repair() {
    for (int round = 0;
         round < 20 && !BecomesWhole(Seconds(round == 0 ? 10 : 5)); ++round) {
      if (!site_.ok()) return;
      if (Member* const leader = site_.Leader()) {
        site_.Recovered();
        ReplaceOne(leader);
      } else if (round < 3 || site_.promising()) {
        StartAll(hosts_);
      } else {
        FinishRebuild();
      }
    }
    if (!site_.IsWhole())
      site_.Violated("the operator cannot repair the cluster");
    site_.Recovered();
  }

  // The host that kept its disk has kept the others from forming a cluster.
  void FinishRebuild() {
    site_.Note("no quorum; forcing the host that kept its disk");
    for (Member* const host : Others()) host->Wipe();
    StartForced(chosen_);
  }

  void ReplaceOne(Member* leader) {
    const auto stray = std::ranges::find_if(hosts_, [](Member* host) {
      return host->up() ? host->node()->replication().leader == MemberId()
                        : !host->running();
    });
    if (stray == hosts_.end()) return;
    Member* const host = *stray;
    site_.Note("replacing " + host->options().name);
    host->Wipe();
    if (options_.auto_rejoin || AddAgain(leader->node(), host).ok())
      StartAll({host});
  }

  Status AddAgain(node::Node* leader, Member* host) {
    for (const auto& known : leader->membership().members) {
      if (known.second.peer_urls.front() != host->url()) continue;
      RETURN_IF_ERROR(site_.cluster().Wait([&](const auto& done) {
        leader->RemoveMember(known.first,
                             [done](const auto& left) { done(left.status()); });
      }));
    }
    RETURN_IF_ERROR(site_.cluster().Wait([&](const auto& done) {
      leader->AddMember({host->url()}, /*is_learner=*/false,
                        [done](const auto& added) { done(added.status()); });
    }));
    node::ExistingCluster join{.id = leader->cluster_id()};
    for (const auto& [id, record] : leader->membership().members) {
      join.members.push_back(record);
      if (record.peer_urls.front() == host->url()) join.self = id;
    }
    host->options().join = join;
    return Status::Ok();
  }

  const SimulationOptions options_;
  Random random_;
  Site site_;
  const Site::Hosts hosts_;
  std::vector<Backup> backups_;
  std::map<std::string, uint64_t> counts_;  // of the actions
  Member* chosen_ = nullptr;  // the host that the present action singles out
};

}  // namespace

Outcome SimulateOperator(const SimulationOptions& options) {
  return Operator(options).Run();
}

}  // namespace strata::sim
