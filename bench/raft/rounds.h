#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/driver/drive_options.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"

// Each round forks the other members. REQUIRES: the process has no other thread
namespace strata::bench {

struct RaftRound {
  std::string directory = {};
  uint64_t command_bytes = 0;
  uint32_t in_flight = 0;
  DriveOptions drive = {};
  const Monitor* monitor = nullptr;
};

// Proposes at the leader of three processes, and records each latency.
StatusOr<Measurement> RunRaftGroup(const RaftRound& round);

enum class RaftFloor {
  kSync,       // a write of the command's size, and its sync
  kRoundTrip,  // the command goes to another process, which responds
  // Three processes write and sync it. The first waits for itself and one more.
  kThreeMembers,
};
// Measures a lower bound for RunRaftGroup, by doing the work that `floor` names
// with plain system calls and no Raft.
StatusOr<Measurement> RunRaftFloor(RaftFloor floor, const RaftRound& round);

// Forked processes, which are killed with this object or with this process.
class Followers {
 public:
  Followers() = default;
  ~Followers();
  Followers(const Followers&) = delete;
  Followers& operator=(const Followers&) = delete;

  // Runs `work` in a child process, which prints the error, if any, and exits.
  Status Fork(const std::function<Status()>& work);

 private:
  std::vector<pid_t> children_;
};

// A socket that listens on a free port of the loopback address.
StatusOr<int> ListenOnLoopback(uint16_t* port);

}  // namespace strata::bench
