#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/correctness/sim/cluster.h"
#include "tests/correctness/sim/simulation.h"
#include "tests/correctness/sim/url_network.h"

namespace strata::sim {

// The hosts of a production cluster and as many for staging, on one network,
// with clients that write to all of them. Checks that:
//  - a member that follows another never differs from it at a revision;
//  - no acknowledged write is lost, unless MayLose said so;
//  - no write to staging is in production, and no CORRUPT alarm is raised.
class Site {
 public:
  using Hosts = std::vector<Member*>;
  using Keys = std::set<std::string>;

  explicit Site(const SimulationOptions& options);
  ~Site();

  const Hosts& production() const { return production_; }
  const Hosts& staging() const { return staging_; }
  Cluster& cluster() { return cluster_; }
  UrlNetwork& network() { return network_; }
  // The production host that leads and has committed an entry, or null.
  Member* Leader() const;
  // Gives `hosts` the flags of a new cluster.
  static void Configure(const Hosts& hosts);

  // Lets time pass. A member that stops by itself stays down.
  void RunFor(Duration duration);
  bool RunUntil(const std::function<bool()>& done, Duration patience);
  void set_writing(bool writing) { writing_ = writing; }
  // That production host serves staging; null: none does.
  void set_lent(const Member* host) { lent_ = host; }

  // Whether all production hosts vote in one cluster, and have its whole log.
  bool IsWhole() const;
  // Whether those that are not lent have a leader, and the same entries.
  bool IsSettled() const;
  // Acknowledged writes may be lost, except `kept`. So may those to come, until
  // Recovered.
  void MayLose(const Keys& kept);
  void Recovered() { promising_ = true; }
  bool promising() const { return promising_; }
  static Keys KeysOf(Member* member);
  // Covers the hosts that are not lent, whichever leader they follow.
  // REQUIRES: IsSettled()
  void CheckWrites();

  void Note(const std::string& line);
  void Violated(const std::string& what);
  bool ok() const { return outcome_.violation.empty(); }
  Outcome Finish();

 private:
  void Step();
  void Write(Member* host);
  void Heard(node::Node* from, node::Node* to, const raft::Message& message);

  Random random_;
  Cluster cluster_;
  UrlNetwork network_;
  Hosts production_;
  Hosts staging_;
  const Member* lent_ = nullptr;
  bool writing_ = true;
  bool promising_ = true;
  Keys promised_;
  Outcome outcome_;
};

}  // namespace strata::sim
