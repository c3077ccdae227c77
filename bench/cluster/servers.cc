#include "bench/cluster/servers.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <utility>

#include "base/format.h"
#include "base/random.h"
#include "base/strings.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

// Below the ports that the kernel gives to outgoing connections, which could
// otherwise take a port before its server listens.
constexpr uint64_t kFirstPort = 10'000, kLastPort = 32'767;
constexpr int kPortAttempts = 100;
constexpr size_t kLogTailLines = 5;

// Whether `use`, which is bind or connect, succeeds for this loopback port.
bool TryPort(int (*use)(int, const sockaddr*, socklen_t), uint16_t port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const bool succeeded =
      use(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
  close(fd);
  return succeeded;
}

void AddCounters(pid_t pid, Usage* usage) {
  const auto cpu = CpuTime(pid);
  usage->cpu_seconds =
      usage->cpu_seconds.value_or(0) + (cpu.ok() ? Seconds(*cpu) : 0);
  usage->written_bytes =
      usage->written_bytes.value_or(0) + ProcNumber(pid, "io", "write_bytes:");
}

std::string LogTail(const std::string& path) {
  std::ifstream in(path);
  std::vector<std::string> lines;
  for (std::string line; std::getline(in, line);) {
    if (lines.size() == kLogTailLines) lines.erase(lines.begin());
    lines.push_back(line);
  }
  std::string tail;
  for (const std::string& line : lines) tail += "\n  " + line;
  return tail;
}

// Starts a process whose output is appended to `log`. `cgroup` may be null.
StatusOr<pid_t> Spawn(std::vector<std::string> command, const std::string& log,
                      const MemoryCgroup* cgroup) {
  std::vector<char*> words, variables;
  words.reserve(command.size() + 1);
  for (std::string& word : command) words.push_back(word.data());
  words.push_back(nullptr);
  // ETCD_* could point the server at a real member's data or peers.
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (!std::string_view(*variable).starts_with("ETCD")) {
      variables.push_back(*variable);
    }
  }
  variables.push_back(nullptr);
  const int output =
      open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (output < 0) return ErrnoError(Format("cannot create {}", log), errno);
  const pid_t pid = fork();
  if (pid == 0) {
    setpgid(0, 0);  // Ctrl-C goes only to stratabench, which then cleans up
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    dup2(output, STDOUT_FILENO);
    dup2(output, STDERR_FILENO);
    const bool joined = cgroup == nullptr || cgroup->Join();
    if (joined) execvpe(words[0], words.data(), variables.data());
    const std::string_view why = joined ? "not found, or not executable\n"
                                        : "cannot join a cgroup in --cgroup\n";
    _exit(write(output, why.data(), why.size()) < 0 ? 126 : 127);
  }
  const int error = errno;
  close(output);
  if (pid < 0) return ErrnoError(Format("cannot start {}", command[0]), error);
  return pid;
}

}  // namespace

bool ServerOptions::compresses() const {
  constexpr std::string_view kFlag = "--backend-compression=";
  return std::ranges::any_of(flags, [&](const std::string& flag) {
    return flag.starts_with(kFlag) && flag.substr(kFlag.size()) != "none";
  });
}

LocalServers::LocalServers(ServerOptions options)
    : options_(std::move(options)) {}

StatusOr<std::unique_ptr<LocalServers>> LocalServers::Start(
    ServerOptions options) {
  std::unique_ptr<LocalServers> servers(new LocalServers(std::move(options)));
  const std::string& parent = servers->options_.parent_directory;
  std::error_code ignored;  // mkdtemp reports it
  std::filesystem::create_directories(parent, ignored);
  std::string directory =
      std::filesystem::absolute(parent, ignored) / "stratabench-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) {
    return ErrnoError(Format("--dir: cannot create a directory in {}", parent),
                      errno);
  }
  servers->directory_ = directory;
  for (int i = 0; i < servers->options_.members; ++i) {
    RETURN_IF_ERROR(servers->Add().status());
  }
  for (Member& member : servers->members_) {
    RETURN_IF_ERROR(servers->options_.snapshot.empty()
                        ? servers->Launch(&member, "new")
                        : servers->LaunchRestore(&member));
  }
  return servers;
}

LocalServers::~LocalServers() {
  for (Member& member : members_) Kill(&member);
  if (options_.keep || directory_.empty()) return;
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

std::vector<std::string> LocalServers::endpoints() const {
  std::vector<std::string> urls;
  urls.reserve(members_.size());
  for (const Member& member : members_) urls.push_back(member.client_url);
  return urls;
}

std::string LocalServers::DatabaseFolder(size_t index) const {
  return directory_ + "/" + members_.at(index).name + "/member/snap";
}

bool LocalServers::Listens(const std::string& endpoint) {
  const char* const port = endpoint.c_str() + endpoint.rfind(':') + 1;
  return TryPort(connect,
                 static_cast<uint16_t>(std::strtoul(port, nullptr, 10)));
}

StatusOr<std::string> LocalServers::FreeUrl() {
  Random random(Random::SeedFromSystem());
  for (int i = 0; i < kPortAttempts; ++i) {
    const auto port =
        static_cast<uint16_t>(random.Between(kFirstPort, kLastPort));
    const std::string url = (options_.tls ? "https" : "http") +
                            ("://127.0.0.1:" + std::to_string(port));
    const auto has_it = [&](const Member& member) {
      return member.client_url == url || member.peer_url == url;
    };
    if (std::ranges::none_of(members_, has_it) && TryPort(bind, port))
      return url;
  }
  return UnavailableError("found no free port on 127.0.0.1");
}

StatusOr<std::string> LocalServers::Add() {
  members_.push_back({.name = "m" + std::to_string(members_.size() + 1)});
  ASSIGN_OR_RETURN(members_.back().client_url, FreeUrl());
  ASSIGN_OR_RETURN(members_.back().peer_url, FreeUrl());
  if (options_.memory_limit_bytes != 0) {
    ASSIGN_OR_RETURN(
        members_.back().cgroup,
        MemoryCgroup::Create(options_.cgroup, options_.memory_limit_bytes));
  }
  return members_.back().peer_url;
}

std::vector<std::string> LocalServers::CommandOf(
    const Member& member, const std::string& state) const {
  const std::string data = directory_ + "/" + member.name;
  if (options_.is_echo()) {
    const std::string& url = member.client_url;
    const std::string address = url.substr(url.rfind('/') + 1);
    if (options_.tls) return {options_.program, address, data};
    return {options_.program, address};
  }
  std::vector<std::string> peers;
  peers.reserve(members_.size());
  for (const Member& peer : members_) {
    peers.push_back(peer.name + "=" + peer.peer_url);
  }
  std::vector<std::string> command = {
      options_.program,
      "--name=" + member.name,
      "--data-dir=" + data,
      "--listen-client-urls=" + member.client_url,
      "--advertise-client-urls=" + member.client_url,
      "--listen-peer-urls=" + member.peer_url,
      "--initial-advertise-peer-urls=" + member.peer_url,
      "--initial-cluster=" + Join(peers, ","),
      "--initial-cluster-state=" + state,
      "--quota-backend-bytes=" + std::to_string(kLocalQuotaBytes),
      "--log-level=error"};
  if (options_.tls) {
    command.insert(command.end(), {"--auto-tls", "--peer-auto-tls"});
  }
  for (std::string flag : options_.flags) {
    constexpr std::string_view kDirectory = "{dir}";
    const size_t at = flag.find(kDirectory);
    if (at != flag.npos) flag.replace(at, kDirectory.size(), directory_);
    command.push_back(std::move(flag));
  }
  return command;
}

std::string LocalServers::LogOf(const Member& member) const {
  return directory_ + "/" + member.name + ".log";
}

Status LocalServers::Launch(Member* member, const std::string& state) {
  ASSIGN_OR_RETURN(member->pid, Spawn(CommandOf(*member, state), LogOf(*member),
                                      member->cgroup.get()));
  return Status::Ok();
}

Status LocalServers::LaunchRestore(Member* member) {
  std::filesystem::path program(options_.program);
  std::vector<std::string> command = CommandOf(*member, "new");
  command.push_back("--restore-snapshot=" + options_.snapshot);
  member->restoring = program.filename().string().starts_with("etcd");
  if (member->restoring) {
    command = {program.replace_filename("etcdutl"),
               "snapshot",
               "restore",
               options_.snapshot,
               "--name=" + member->name,
               "--data-dir=" + directory_ + "/" + member->name,
               "--initial-advertise-peer-urls=" + member->peer_url,
               "--initial-cluster=" + member->name + "=" + member->peer_url};
  }
  ASSIGN_OR_RETURN(member->pid, Spawn(std::move(command), LogOf(*member),
                                      member->cgroup.get()));
  return Status::Ok();
}

void LocalServers::Kill(Member* member) {
  if (member->pid == 0) return;
  AddCounters(member->pid, &of_ended_);
  kill(member->pid, SIGKILL);
  while (waitpid(member->pid, nullptr, 0) < 0 && errno == EINTR) {
  }
  member->pid = 0;
}

Status LocalServers::Restart(size_t index) {
  Crash(index);
  return Launch(&members_.at(index), "existing");
}

Status LocalServers::CheckRunning() {
  for (Member& member : members_) {
    int status = 0;
    if (member.pid == 0 || waitpid(member.pid, &status, WNOHANG) <= 0) continue;
    member.pid = 0;
    const bool restored = std::exchange(member.restoring, false);
    if (restored && status == 0) return Launch(&member, "new");
    return FailedPreconditionError(Format(
        "{}{} ended with {}{}",
        restored ? "etcdutl next to --server " : "--server ", options_.program,
        WIFEXITED(status) ? Format("status {}", WEXITSTATUS(status))
                          : Format("signal {}", WTERMSIG(status)),
        LogTail(LogOf(member))));
  }
  return Status::Ok();
}

Usage LocalServers::ReadUsage() const {
  Usage usage = of_ended_;
  uint64_t private_kib = 0, mapped_kib = 0;
  for (const Member& member : members_) {
    const pid_t pid = member.pid;
    if (pid == 0) continue;
    AddCounters(pid, &usage);
    private_kib = std::max(private_kib, ProcNumber(pid, "status", "RssAnon:"));
    mapped_kib = std::max(mapped_kib, ProcNumber(pid, "status", "RssFile:"));
  }
  usage.memory_bytes = private_kib << 10;
  usage.mapped_bytes = mapped_kib << 10;
  return usage;
}

StatusOr<Duration> CpuTime(int pid) {
  clockid_t clock_id{};
  timespec used{};
  int error = clock_getcpuclockid(pid, &clock_id);
  if (error == 0 && clock_gettime(clock_id, &used) != 0) error = errno;
  if (error != 0) return ErrnoError(Format("process {}", pid), error);
  return Duration(std::chrono::seconds(used.tv_sec) +
                  std::chrono::nanoseconds(used.tv_nsec));
}

}  // namespace strata::bench
