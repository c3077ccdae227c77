#ifndef STRATA_INCLUDE_STRATA_RAFT_H_
#define STRATA_INCLUDE_STRATA_RAFT_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <istream>
#include <map>
#include <memory>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "strata/env.h"
#include "strata/logger.h"
#include "strata/status.h"
#include "strata/types.h"

// Replicates a program's own state with Raft (docs/raft.md). Link
// //:strata_raft in Bazel, strata-raft in pkg-config, or Strata::raft in CMake.
namespace strata {

// The state that a group replicates. Each member has its own copy, and applies
// the same commands to it in the same order.
//
// A member calls these methods, and all callbacks, one at a time. It does so on
// a thread of its own, or on one that waits in Propose or ReadBarrier. If one
// of them throws, that member stops with an error.
class StateMachine {
 public:
  // A function that writes the state that Snapshot has captured to `out`.
  using Saver = std::function<Status(std::ostream& out)>;

  virtual ~StateMachine() = default;

  // Executes a command, and returns the result for its proposer. The outcome
  // must depend only on the state and the command, and not on a clock or a
  // random number. `index` is 1 for the group's first command, and rises by 1.
  virtual std::string Apply(uint64_t index, std::string_view command) = 0;

  // Captures the present state, and should return quickly. The Saver then runs
  // once on another thread, while Apply and Restore go on, so it needs a copy
  // or a frozen view of the state. It should return early if `out` has failed.
  // At most one Saver runs at a time. If it returns an error, the member warns
  // and keeps its log.
  virtual Saver Snapshot() = 0;

  // Replaces the whole state by the one that a Saver has written, at this or
  // another member. The bytes have been verified. An error stops the member.
  virtual Status Restore(std::istream& in) = 0;

  // A machine that stores its state in files of its own returns the index of
  // the last command that they contain. Start calls this once, and replays only
  // the later commands, unless the newest snapshot is later still.
  virtual uint64_t DurableIndex() { return 0; }
};

struct RaftGroupOptions {
  // This member's name, which identifies it for as long as the group exists. A
  // member that replaces another needs a new name.
  std::string name = {};
  // The "host:port" of each member by its name, including this one. The members
  // that found a group must all have the same map, and each must have reached
  // all others once before the group can work. At later starts the directory
  // knows the members. But a member that is alone in this map and finds an
  // empty directory founds a new group. So without `join`, Start refuses such a
  // map once the group has other voters.
  std::map<std::string, std::string> peers = {};
  // If true, a member with a new directory joins the group that runs at
  // `peers`, instead of founding a group. Call AddMember in that group to admit
  // the member, before or after it starts.
  bool join = false;
  // The "host:port" to listen on, if that differs from peers[name].
  std::string listen = {};

  // PEM files for TLS between the members. Set all three at all members, or
  // none. Whoever has a server's certificate from the authority is trusted.
  // Without TLS, whoever can reach the port can change the state.
  std::string cert_file = {};
  std::string key_file = {};
  std::string ca_file = {};

  // The members elect a new leader when they have not heard from the current
  // one for one to two times this duration.
  Duration election_timeout = std::chrono::seconds(1);
  // How long a call waits for a quorum. A wait for Apply does not count.
  Duration request_timeout = std::chrono::seconds(10);
  // A member takes a snapshot each time that its log has grown by this much.
  uint64_t snapshot_bytes = 64 << 20;

  // Is called with the leader's name when the leader changes, or with "" while
  // no leader is known. The name may be out of date by the time of the call.
  std::function<void(const std::string& leader)> on_leader = nullptr;

  // `env` and `logger` must outlive the member. Without a logger, warnings and
  // errors go to standard error.
  Env* env = Env::Posix();
  Logger* logger = Logger::Null();
};

// One member's view of its Raft group, which may be out of date.
struct RaftStatus {
  struct Member {
    std::string name = {};
    std::string address = {};
    bool is_voter = false;
  };

  std::string leader = {};  // empty if none is known
  uint64_t term = 0;
  uint64_t applied_index = 0;   // of the last command that it has applied
  uint64_t snapshot_index = 0;  // of the last command in its newest snapshot
  std::vector<Member> members = {};  // sorted by name
  Status error = {};                 // why this member has stopped, or OK
};

// One member of a group. Thread-safe. Every call works at every member.
//
// **An error with Code::kUnknown means that the request may still take effect,
// or already has. After any other error it has not, and never will.**
//
// The methods that block refuse a call from the state machine or a callback,
// because it would wait for itself.
class RaftGroup {
 public:
  using Applied = std::function<void(StatusOr<std::string> result)>;

  static constexpr uint64_t kMaxCommandBytes = 16 << 20;

  // Opens or creates `directory`, restores the newest snapshot into `machine`,
  // and listens. It does not wait for a leader, and the commands after the
  // snapshot are applied in the background. `machine` outlives the member.
  static StatusOr<std::unique_ptr<RaftGroup>> Start(
      const std::string& directory, const RaftGroupOptions& options,
      StateMachine* machine);

  // Stops the member, and releases its directory. Do not destroy the member
  // from one of its callbacks.
  virtual ~RaftGroup() = default;

  // Replicates the command, and returns what StateMachine::Apply has returned
  // for it at this member. By then a majority has the command on its disks. A
  // command is applied at most once, and survives a change of the leader
  // without an error.
  virtual StatusOr<std::string> Propose(std::string_view command) = 0;
  // Like the Propose above, but does not wait. If this returns OK, `done` is
  // called exactly once. Returns ResourceExhausted if 4,096 such calls, or 64
  // MiB of commands, are already waiting. Commands that are in flight together
  // may be applied in any order.
  virtual Status Propose(std::string_view command, Applied done) = 0;

  // Waits until this member has applied every command that was acknowledged
  // anywhere before the call. A read of the state after it is linearizable.
  virtual Status ReadBarrier() = 0;
  // Like the ReadBarrier above, but does not wait. It has the same limits and
  // guarantees as the Propose that takes a callback. `done` runs between two
  // commands, so it may read the state without a lock.
  virtual Status ReadBarrier(std::function<void(const Status&)> done) = 0;

  // Adds a member that receives the log but does not vote. Start it with
  // `join`.
  virtual Status AddMember(const std::string& name,
                           const std::string& address) = 0;
  // Makes a member that AddMember has added a voter. The member must be
  // running, and must have received the state.
  virtual Status PromoteMember(const std::string& name) = 0;
  // A removal is permanent. Refused if too few running voters would remain.
  virtual Status RemoveMember(const std::string& name) = 0;
  virtual Status TransferLeadership(const std::string& name) = 0;

  virtual RaftStatus GetStatus() const = 0;

  // Transfers the leadership, fails the waiting calls, and closes the port.
  // When it returns, the machine and the callbacks are no longer in use.
  virtual Status Stop() = 0;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_RAFT_H_
