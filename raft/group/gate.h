#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "raft/group/directory.h"
#include "raft/group/roster.h"
#include "raft/shell/transport.h"
#include "strata/raft.h"

namespace strata::raft {

// Decides which processes a group's member talks to. Its job is to keep out a
// member that has lost its directory, because that one has forgotten its vote
// and the entries that it has acknowledged. README.md gives the argument.
// Thread-safe.
class Gate final : public Handshake {
 public:
  // Both are called on any thread. `found` must not call the gate.
  struct Events {
    // Reports the ID of the member's group, once the gate has determined it.
    // The member must store the ID durably, and then call Enter.
    std::function<void(uint64_t group)> found;
    // Reports that the group knows this member's name with another data
    // directory, so this process must not take part.
    std::function<void(const Status&)> rejected;
  };

  Gate(const Identity& identity, const RaftGroupOptions& options,
       Events events);

  // If this member is the only founder, returns the ID of the group that it is
  // about to found. Otherwise returns 0.
  uint64_t GroupIfAlone() const;
  // Returns the incarnations (random directory IDs) of the other founders, if
  // this process has received a greeting from all of them.
  std::map<MemberId, uint64_t> Founders() const;
  void Enter(uint64_t group);
  // From now on all peers are refused.
  void Close();

  // The members as of the last applied entry.
  void SetRoster(const Roster& roster);
  Roster roster() const;
  bool IsRemoved(MemberId member) const;
  // Describes what the member is still waiting for before it can enter a group.
  // Returns "" once it has a group.
  std::string Obstacle() const;
  // The error for a member whose data directory is not the one that the group
  // knows under its name.
  Status LostDirectory() const;

  // Handshake.
  std::string Greet(MemberId to) const override;
  Status Dialed(MemberId member, std::string_view greeting) override;
  Status Called(MemberId member, std::string_view greeting) override;
  bool Refuses(MemberId member) const override;

 private:
  // The message that two members exchange when they connect. Each number takes
  // eight bytes, little-endian. Later versions may add more.
  struct Greeting {
    uint64_t from = 0;
    uint64_t incarnation = 0;
    uint64_t group = 0;
    uint64_t founders = 0;  // the hash of the sender's `peers`; 0 if it joins
    // The receiver's ID, role and incarnation, as the sender's roster has them.
    uint64_t to = 0;
    uint64_t to_role = 0;
    uint64_t to_incarnation = 0;
  };

  Status Judge(MemberId member, const Greeting& greeting) REQUIRES(mutex_);
  bool RejectsThisDirectory(const Greeting& greeting) const REQUIRES(mutex_);
  void MeetFounder(const Greeting& greeting) REQUIRES(mutex_);
  uint64_t GroupOfFounders() const REQUIRES(mutex_);
  void Found(uint64_t group) REQUIRES(mutex_);
  bool Admits(MemberId member) const REQUIRES(mutex_);

  const std::string name_;
  const MemberId self_;
  const uint64_t incarnation_;
  const std::map<std::string, std::string> peers_;
  const uint64_t founders_;  // as in Greeting
  Logger* const logger_;
  const Events events_;

  mutable Mutex mutex_;
  uint64_t group_ GUARDED_BY(mutex_);
  bool is_found_ GUARDED_BY(mutex_) = false;  // Events::found was called
  bool is_closed_ GUARDED_BY(mutex_) = false;
  Roster roster_ GUARDED_BY(mutex_);
  // The last greeting of each other founder, until there is a group.
  std::map<MemberId, Greeting> met_ GUARDED_BY(mutex_);
  // The incarnation (random directory ID) of each peer whose last greeting
  // named this member's group.
  std::map<MemberId, uint64_t> admitted_ GUARDED_BY(mutex_);
  std::string last_warning_ GUARDED_BY(mutex_);
};

}  // namespace strata::raft
