#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/watch/watch_hub.h"
#include "node/testing/random_entries.h"
#include "node/testing/sim_node.h"

// For tests: checks that all members survive any log, and reach the same state.
namespace strata::testing {

// A second member of the cluster, which no message reaches.
inline constexpr MemberId kSilentMember(0x1234);

// A node over a btree on a disk in memory, with a log that the test writes. A
// fatal error fails a CHECK.
class TrialMember {
 public:
  // If `of_two`, the cluster also has kSilentMember, and committed entries come
  // from the log through raft. Otherwise this is the only member.
  TrialMember(Level level, bool of_two);
  ~TrialMember();

  // Appends `entries` to the log as committed. The member must be stopped.
  void Log(const std::vector<raft::Entry>& entries);
  // Starts the member, applies the whole log, and opens a watcher on all keys.
  void Start();
  // Proposes the entry's request. The member must be running as the only
  // member.
  void Ask(const raft::Entry& entry);
  // Flushes everything applied, including compactions, to the backend.
  void Flush();
  // kill -9
  void Stop();

  // The member's tables and status as text. The member must be running.
  std::string State();

 private:
  class SilentTransport;

  void Watch();

  FakeEnv env_{{.file_bytes_max = 64 << 20}};
  const std::unique_ptr<SilentTransport> transport_;
  node::SimNode node_{&env_};
  std::unique_ptr<engine::WatchStream> watch_;
  LogIndex last_;
};

// Returns up to `count` random entries, omitting those that this version
// rejects as unimplemented.
std::vector<raft::Entry> RandomEntries(const Chance& chance, size_t count);

// Applies the same entries in two ways, with restarts from the log and from the
// backend, and checks that the states are equal.
void RunApplyTrial(const Chance& chance, size_t entries);

}  // namespace strata::testing
