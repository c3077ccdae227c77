#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/testing/sim_loop.h"
#include "node/cluster/rejoin/rejoin.h"
#include "node/node.h"
#include "raft/shell/transport.h"

namespace strata::sim {

class SimTransport;

// The faults that may affect each message.
struct NetworkFaults {
  Duration delay_min = std::chrono::microseconds(100);
  Duration delay_max = std::chrono::milliseconds(1);
  // In thousandths.
  uint64_t lost = 0;
  uint64_t repeated = 0;
  // Reordered: delayed by up to ten times delay_max.
  uint64_t late = 0;
  // The maximum extra delay of vote requests.
  Duration vote_delay_max = Duration::zero();
};

// Directed links, each from one member to another.
using Ways = std::vector<std::pair<MemberId, MemberId>>;

// The network between the members of a simulated cluster. It loses, delays,
// reorders and duplicates messages, and can be cut in one direction or both.
class Network {
 public:
  Network(SimWorld* world, uint64_t seed);

  // A member's transport, for one start of it.
  std::unique_ptr<raft::Transport> NewTransport(MemberId self);
  // A member's client of its leader. `node` is that member's node, null if it
  // is down.
  std::unique_ptr<node::LeaderClient> NewLeaderClient(MemberId self);
  void SetNode(MemberId member, node::Node* node) { nodes_[member] = node; }
  // A member's calls for --auto-rejoin. They are lost, delayed and repeated as
  // messages are.
  std::unique_ptr<node::rejoin::Network> NewRejoinNetwork(MemberId self);
  // `rejoin` serves those calls at `url`; null: it does not.
  void SetRejoin(const std::string& url, MemberId member,
                 node::rejoin::Rejoin* rejoin);
  // `member` runs on the host that had `earlier`, so the same cuts apply to it.
  void SetSuccessor(MemberId earlier, MemberId member) {
    hosts_[member] = HostOf(earlier);
  }
  // Sets whether the others see `member` as an etcd member.
  void PassForEtcd(MemberId member, bool passes) {
    if (passes) {
      etcds_.insert(member);
    } else {
      etcds_.erase(member);
    }
  }

  void SetFaults(const NetworkFaults& faults) { faults_ = faults; }
  // A link may be cut several times; it works again when each cut is mended.
  void Cut(MemberId from, MemberId to) {
    cuts_.insert({HostOf(from), HostOf(to)});
  }
  void Cut(const Ways& ways) {
    for (const auto& [from, to] : ways) Cut(from, to);
  }
  void Mend(const Ways& ways);
  // From now on, messages on this link are buffered at the receiver's host.
  // When released, they arrive in order during `time`, even if the link has
  // since been cut.
  void Hold(MemberId from, MemberId to) { holds_.insert({from, to}); }
  void ReleaseHeld(Duration time);
  void Heal() { cuts_.clear(); }
  // No member reports its clock, so each one goes by its own.
  void HideClocks() { hides_clocks_ = true; }
  bool Reaches(MemberId from, MemberId to) const;

  uint64_t delivered() const { return delivered_; }
  uint64_t snapshots() const { return snapshots_; }
  // Called with each delivered message and the time it was sent; may be null.
  using Observer = std::function<void(const raft::Message&, Time sent)>;
  void SetObserver(Observer observer) { observer_ = std::move(observer); }
  // Called when a snapshot is about to arrive at a member.
  using SnapshotObserver = std::function<void(MemberId to)>;
  void SetSnapshotObserver(SnapshotObserver observer) {
    snapshot_observer_ = std::move(observer);
  }

 private:
  friend class SimTransport;
  friend class SimLeaderClient;
  friend class SimRejoinNetwork;

  struct Held {
    MemberId from;
    MemberId to;
    raft::Message message;
    Time sent;
  };

  struct RejoinPort {
    MemberId host;
    node::rejoin::Rejoin* rejoin = nullptr;
  };

  // A host is named by the first id that it had.
  MemberId HostOf(MemberId member) const;
  bool IsCut(MemberId from, MemberId to) const {
    return cuts_.contains({HostOf(from), HostOf(to)});
  }
  // Reports the sender to a member that is waiting on the host of `to`.
  void ReportCaller(MemberId from, MemberId to);
  Duration DrawDelay();
  Duration DrawDelay(const raft::Message& message);
  bool Lost() { return faults_.lost > 0 && random_.Below(1000) < faults_.lost; }
  void Deliver(MemberId from, MemberId to, raft::Message message, Time sent);
  void HandOver(MemberId from, MemberId to, raft::Message message, Time sent);
  void SendOne(MemberId from, raft::Message message);
  void SendSnapshot(MemberId from, raft::OutgoingSnapshot snapshot);
  void DeliverSnapshot(MemberId from, const raft::Message& message,
                       const std::string& database, bool whole,
                       const std::function<void(bool)>& done);
  // Runs `call` at `leader`, if it is up and leads, after a delay.
  void Ask(MemberId from, MemberId leader,
           std::function<void(node::Node*)> call);
  // The same for any member that is up.
  void AskAny(MemberId from, MemberId member,
              std::function<void(node::Node*)> call);

  SimWorld* const world_;
  Random random_;
  NetworkFaults faults_;
  std::unique_ptr<SimLoop> loop_;
  std::map<MemberId, raft::Receiver*> receivers_;
  std::map<MemberId, SimTransport*> transports_;  // the same members
  std::map<MemberId, uint64_t> lives_;
  std::map<MemberId, node::Node*> nodes_;
  std::set<MemberId> etcds_;
  bool hides_clocks_ = false;
  std::map<MemberId, MemberId> hosts_;
  std::map<std::string, RejoinPort> rejoin_ports_;  // by URL
  std::multiset<std::pair<MemberId, MemberId>> cuts_;
  std::set<std::pair<MemberId, MemberId>> holds_;
  std::vector<Held> held_;
  Observer observer_;
  SnapshotObserver snapshot_observer_;
  uint64_t delivered_ = 0;
  uint64_t snapshots_ = 0;
};

}  // namespace strata::sim
