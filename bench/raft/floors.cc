#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <iostream>
#include <memory>
#include <utility>

#include "base/env.h"
#include "bench/measure/clock.h"
#include "bench/raft/rounds.h"

namespace strata::bench {
namespace {

// Imitates the unavoidable disk work of a write-ahead log: it fills a file with
// zeros, and then overwrites that file from its start.
class FloorLog {
 public:
  Status Create(const std::string& path) {
    ASSIGN_OR_RETURN(file_, Env::Posix()->Open(path, OpenMode::kCreate));
    // Fill the file in small writes, because the kernel may otherwise cache,
    // and later write back, the file in units of megabytes.
    const std::string zeros(4096, '\0');
    for (uint64_t at = 0; at < kBytes; at += zeros.size())
      RETURN_IF_ERROR(file_->WriteAt(at, zeros));
    return file_->Sync();
  }
  // Does nothing unless the file was created.
  Status Append(std::string_view command) {
    if (file_ == nullptr) return Status::Ok();
    RETURN_IF_ERROR(file_->WriteAt(offset_, command));
    offset_ = (offset_ + command.size()) % kBytes;
    return file_->Sync();
  }

 private:
  static constexpr uint64_t kBytes = 32 << 20;
  std::unique_ptr<File> file_;
  uint64_t offset_ = 0;
};

sockaddr_in LoopbackAt(uint16_t port) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

int WithoutDelay(int socket) {
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return socket;
}

// Responds to each command with one byte, until the leader has gone.
Status Acknowledge(int listener, const std::string& log_path, size_t bytes) {
  FloorLog log;
  if (!log_path.empty()) RETURN_IF_ERROR(log.Create(log_path));
  const int leader = WithoutDelay(accept(listener, nullptr, nullptr));
  std::string command(bytes, '\0');
  while (recv(leader, command.data(), bytes, MSG_WAITALL) > 0) {
    RETURN_IF_ERROR(log.Append(command));
    if (send(leader, "k", 1, MSG_NOSIGNAL) != 1) break;
  }
  return Status::Ok();
}

class FloorLeader {
 public:
  explicit FloorLeader(const RaftRound& round)
      : round_(round), command_(round.command_bytes, 'c') {}
  ~FloorLeader() {
    for (const pollfd& link : links_) close(link.fd);
  }
  FloorLeader(const FloorLeader&) = delete;
  FloorLeader& operator=(const FloorLeader&) = delete;

  Status AddLog() { return log_.Create(round_.directory + "/leader"); }
  Status AddFollower(const std::string& log_name) {
    uint16_t port = 0;
    ASSIGN_OR_RETURN(const int listener, ListenOnLoopback(&port));
    RETURN_IF_ERROR(followers_.Fork([&] {
      return Acknowledge(listener,
                         log_name.empty() ? "" : round_.directory + log_name,
                         command_.size());
    }));
    close(listener);
    const int link = WithoutDelay(socket(AF_INET, SOCK_STREAM, 0));
    links_.push_back({link, POLLIN, 0});
    acknowledged_.push_back(0);
    const sockaddr_in address = LoopbackAt(port);
    if (connect(link, reinterpret_cast<const sockaddr*>(&address),
                sizeof address) != 0)
      return ErrnoError("connect to a follower", errno);
    return Status::Ok();
  }

  Status Commit() {
    ++sent_;
    for (const pollfd& link : links_) {
      if (send(link.fd, command_.data(), command_.size(), MSG_NOSIGNAL) < 0)
        return ErrnoError("send to a follower", errno);
    }
    RETURN_IF_ERROR(log_.Append(command_));
    while (!links_.empty() && std::ranges::max(acknowledged_) < sent_) {
      poll(links_.data(), links_.size(), -1);
      for (size_t i = 0; i < links_.size(); ++i) {
        if (links_[i].revents == 0) continue;
        std::array<char, 256> bytes;
        const ssize_t count = recv(links_[i].fd, bytes.data(), bytes.size(), 0);
        if (count <= 0) return UnavailableError("a follower has ended");
        acknowledged_[i] += count;
      }
    }
    return Status::Ok();
  }

 private:
  const RaftRound& round_;
  const std::string command_;
  Followers followers_;
  FloorLog log_;
  std::vector<pollfd> links_;
  std::vector<int64_t> acknowledged_;
  int64_t sent_ = 0;
};

}  // namespace

StatusOr<int> ListenOnLoopback(uint16_t* port) {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = LoopbackAt(0);
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  if (bind(listener, any, size) != 0 || listen(listener, 1) != 0 ||
      getsockname(listener, any, &size) != 0) {
    return ErrnoError("listen on 127.0.0.1", errno);
  }
  *port = ntohs(address.sin_port);
  return listener;
}

Status Followers::Fork(const std::function<Status()>& work) {
  const pid_t child = fork();
  if (child < 0) return ErrnoError("fork", errno);
  if (child > 0) {
    children_.push_back(child);
    return Status::Ok();
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (const Status status = work(); !status.ok()) std::cerr << status << "\n";
  _exit(0);
}

Followers::~Followers() {
  for (const pid_t child : children_) {
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
  }
}

StatusOr<Measurement> RunRaftFloor(RaftFloor floor, const RaftRound& round) {
  FloorLeader leader(round);
  if (floor == RaftFloor::kRoundTrip) {
    RETURN_IF_ERROR(leader.AddFollower(""));
  } else {
    RETURN_IF_ERROR(leader.AddLog());
  }
  if (floor == RaftFloor::kThreeMembers) {
    RETURN_IF_ERROR(leader.AddFollower("/second"));
    RETURN_IF_ERROR(leader.AddFollower("/third"));
  }
  Measurement result{.seconds = Seconds(round.drive.duration)};
  const Clock::time_point start = Clock::now() + round.drive.warm_up;
  for (auto now = Clock::now(); now < start + round.drive.duration;) {
    RETURN_IF_ERROR(round.monitor->CheckInterrupt());
    RETURN_IF_ERROR(leader.Commit());
    const Clock::time_point began = std::exchange(now, Clock::now());
    if (began >= start) result.all.Add(now - start, now - began);
  }
  return result;
}

}  // namespace strata::bench
