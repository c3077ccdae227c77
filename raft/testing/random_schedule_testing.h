#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "base/random.h"
#include "raft/testing/cluster_testing.h"

namespace strata::raft {

// A cluster whose seed determines its size, options and events: lost,
// duplicated and reordered messages, crashes that lose unpersisted state,
// partitions, membership changes, leadership transfers, snapshots and reads. At
// the end all faults stop, and the cluster must recover.
class RandomSchedule {
 public:
  explicit RandomSchedule(uint64_t seed);

  // Returns "", or the violation and the step at which it occurred.
  std::string Run(int steps);

  // The most recent events, one per line, and the members' current state.
  std::string LastLines() const;

  struct Counts {
    uint64_t committed = 0;
    uint64_t elections = 0;
    uint64_t crashes = 0;
    uint64_t changes = 0;
    uint64_t snapshots = 0;
    uint64_t reads = 0;
  };
  Counts counts() const;

 private:
  void Remember();
  static ClusterOptions Options(uint64_t seed, Random* random);
  void Step();
  void StepNetwork();
  void StepMember();
  void StepFault();
  void Restart(MemberId id);
  void StepAdmin();
  void ChangeMembers(MemberId at);
  void Cut();
  std::string Recover();
  bool Caught(MemberId leader) const;
  void RoundWithoutFaults(int round);
  Cluster::Node* AnyUp();
  Cluster::Node* Any();

  Random random_;
  Cluster cluster_;
  Counts counts_;
  std::deque<std::string> lines_;
  uint64_t next_ = 1;
  // Frequencies, chosen by the seed, in percent of steps or of messages.
  uint64_t network_ = 0;
  uint64_t faults_ = 0;
  uint64_t admin_ = 0;
  uint64_t loss_ = 0;
  uint64_t disorder_ = 0;
  bool apply_by_hand_ = false;
  bool churn_ = false;  // faults are mostly elections
  bool tears_ = false;  // restarts find torn ends
};

}  // namespace strata::raft
