#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/driver/target.h"
#include "bench/measure/memory_limit.h"

namespace strata::bench {

// Servers that stratabench starts get this quota, unless a flag sets another.
inline constexpr uint64_t kLocalQuotaBytes = uint64_t{64} << 30;

struct ServerOptions {
  // A program with etcd's flags, or bench/echo_server.
  std::string program = {};
  // Added to the command line. "{dir}" stands for the cluster's directory.
  std::vector<std::string> flags = {};
  int members = 1;
  bool tls = false;  // with self-signed certificates, also between members
  std::string parent_directory = {};
  bool keep = false;  // the directory is not removed
  // If not 0, each member runs with this limit, in a new cgroup below `cgroup`.
  uint64_t memory_limit_bytes = 0;
  std::string cgroup = {};
  // If set, the cluster starts from this snapshot file. A program whose name
  // begins with "etcd" needs etcdutl next to it. REQUIRES: members == 1
  std::string snapshot = {};

  bool compresses() const;  // as far as the flags tell
  bool is_echo() const { return program.ends_with("echo_server"); }
};

// The processes of a cluster on the loopback interface, in a new directory.
// They end with this object, or with the thread that started them. Used by one
// thread.
class LocalServers {
 public:
  // Does not wait until they serve.
  static StatusOr<std::unique_ptr<LocalServers>> Start(ServerOptions options);
  ~LocalServers();

  const ServerOptions& options() const { return options_; }
  const std::string& directory() const { return directory_; }
  // The folder with the database of the member at this index of endpoints().
  std::string DatabaseFolder(size_t index) const;
  std::vector<std::string> endpoints() const;
  // Whether a process accepts connections at one of endpoints().
  static bool Listens(const std::string& endpoint);
  // Fails, with the end of its log, if a server has exited. Starts a server
  // whose directory etcdutl has restored.
  Status CheckRunning();
  // CPU time and writes are sums; memory is that of the largest process.
  Usage ReadUsage() const;

  // Ends the member at this index of endpoints() with SIGKILL.
  void Crash(size_t index) { Kill(&members_.at(index)); }
  // The same, and starts it again.
  Status Restart(size_t index);
  // Prepares one more member, and returns its peer URL. Announce that to the
  // cluster, then call StartAdded.
  StatusOr<std::string> Add();
  Status StartAdded() { return Launch(&members_.back(), "existing"); }

 private:
  struct Member {
    std::string name = {};
    std::string client_url = {};
    std::string peer_url = {};
    pid_t pid = 0;                              // 0: it does not run
    std::unique_ptr<MemoryCgroup> cgroup = {};  // null without a limit
    bool restoring = false;                     // the process is etcdutl
  };

  explicit LocalServers(ServerOptions options);
  StatusOr<std::string> FreeUrl();
  std::vector<std::string> CommandOf(const Member& member,
                                     const std::string& state) const;
  Status Launch(Member* member, const std::string& state);
  Status LaunchRestore(Member* member);
  void Kill(Member* member);
  std::string LogOf(const Member& member) const;

  const ServerOptions options_;
  std::string directory_;
  std::vector<Member> members_;
  Usage of_ended_;  // the counters of the processes that Restart ended
};

// The CPU time of all threads of a process so far.
StatusOr<Duration> CpuTime(int pid);

}  // namespace strata::bench
