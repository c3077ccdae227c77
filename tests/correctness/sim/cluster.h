#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/proto/raft_internal.pb.h"
#include "tests/correctness/sim/member.h"
#include "tests/correctness/sim/network.h"

namespace strata::sim {

struct ClusterOptions {
  size_t members = 3;
  uint64_t seed = 1;
  node::NodeOptions node = {};  // names and URLs are filled in
};

// A cluster of whole nodes in the caller's thread.
class Cluster {
 public:
  explicit Cluster(const ClusterOptions& options);
  ~Cluster();

  SimWorld& world() { return world_; }
  Network& network() { return network_; }
  size_t size() const { return members_.size(); }
  Member& member(size_t at) { return *members_[at]; }

  // Starts all members that are down.
  Status StartAll();
  void RunFor(Duration duration) { world_.RunFor(duration); }
  bool RunUntil(const std::function<bool()>& done, Duration patience) {
    return world_.RunUntil(done, patience);
  }
  // The member that considers itself the leader of the highest term, or null.
  Member* Leader();
  // The first member that is up and does not lead, or null.
  Member* Follower();
  // Waits for a leader.
  Member* WaitForLeader();
  // Partitions member `a` from all others.
  void Isolate(size_t a);
  // The links to and from the member.
  Ways AllWays(const Member& member) const;

  // Adds a stopped member which, when started, joins the cluster as `from`
  // knows it.
  Member* AddNew(size_t from, MemberId id,
                 const std::vector<std::string>& urls);
  // Another member, down, with no data. Its flags list all members so far.
  // REQUIRES: auto_rejoin
  Member* AddEmpty();
  static std::vector<std::string> UrlsOf(size_t number);

  // --- calls that run the simulation until they complete ---
  StatusOr<node::ApplyResult> Propose(
      Member* member, etcdserverpb::InternalRaftRequest request);
  StatusOr<Revision> Put(Member* member, std::string_view key,
                         std::string_view value);
  // Linearizable.
  StatusOr<std::optional<std::string>> Get(Member* member,
                                           std::string_view key);
  Status Renew(Member* member, LeaseId lease);
  // Through the leader.
  Status RemoveMember(MemberId id);
  Status Wait(const std::function<void(std::function<void(Status)>)>& start);

 private:
  node::NodeOptions OptionsOf(size_t number) const;

  const ClusterOptions options_;
  SimWorld world_;
  Network network_;
  std::string initial_cluster_;
  std::vector<std::unique_ptr<Member>> members_;
};

// Reads `key` from the member's local store; nullopt if it is missing.
std::optional<std::string> ReadHere(Member* member, std::string_view key);

// Flips a bit in each copy of `value` in the member's database file. A second
// call reverts that.
void FlipValue(Member* member, const std::string& value);

}  // namespace strata::sim
