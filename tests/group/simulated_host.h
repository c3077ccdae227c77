#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "raft/group/member.h"
#include "tests/correctness/sim/member_loop.h"
#include "tests/correctness/sim/network.h"

namespace strata::sim {

// The one order in which all members must apply the commands. A command is a
// number, and the state is the list of all that were applied.
struct GroupTruth {
  void Violate(const std::string& what) {
    if (violation.empty()) violation = what;
  }
  // Records that some member has applied `command` at `position`, and checks
  // that against the order so far.
  void Observe(size_t position, uint64_t command);

  std::vector<uint64_t> order;
  std::set<uint64_t> applied;
  // The commands that failed with an error which promises that they have no
  // effect.
  std::set<uint64_t> refused;
  size_t acknowledged = 0;  // this much of `order`
  uint64_t restores = 0;
  std::string violation;  // the first
};

// The state machine of one member. It survives the member's crashes only if it
// pretends to store its state in files of its own.
class Ledger final : public StateMachine {
 public:
  explicit Ledger(GroupTruth* truth) : truth_(truth) {}

  std::string Apply(uint64_t index, std::string_view command) override;
  Saver Snapshot() override;
  Status Restore(std::istream& in) override;
  uint64_t DurableIndex() override { return size(); }

  size_t size() const { return commands_.size(); }

 private:
  GroupTruth* const truth_;
  std::vector<uint64_t> commands_;
};

// A machine with a disk, on which the process of one member may run.
class GroupHost {
 public:
  using Handshakes = std::map<MemberId, raft::Handshake*>;
  struct World {
    SimWorld* world;
    Network* network;
    Handshakes* handshakes;  // of the running members
    GroupTruth* truth;
  };

  GroupHost(const World& world, RaftGroupOptions options, bool has_own_files);
  ~GroupHost() { Crash(PowerLoss::Everything()); }

  Status Start(uint64_t seed);
  void Crash(const PowerLoss& loss);
  // Discards the member's data, so that its next start finds an empty
  // directory.
  void LoseDirectory(bool joins);
  void SetPaused(bool paused);
  // Slows each step of one of the member's loops, which `which` chooses.
  void Delay(uint64_t which, Duration delay);
  void EndDelays();

  const std::string& name() const { return options_.name; }
  MemberId id() const { return raft::IdOfName(name()); }
  raft::GroupMember* member() const { return member_.get(); }  // null if down
  const Ledger& ledger() const { return *ledger_; }
  FakeEnv* disk() { return &disk_; }
  MemberClock* clock() { return &clock_; }
  bool has_lost_directory() const { return has_lost_directory_; }

  uint64_t unanswered = 0;  // requests to the running process

 private:
  const World world_;
  RaftGroupOptions options_;
  const bool has_own_files_;
  bool has_lost_directory_ = false;
  FakeEnv disk_{{.file_bytes_max = 16 << 20}};
  MemberClock clock_;
  std::optional<Ledger> ledger_;
  std::vector<std::unique_ptr<MemberLoop>> loops_;
  std::unique_ptr<raft::Transport> transport_;
  std::unique_ptr<raft::GroupMember> member_;
};

}  // namespace strata::sim
