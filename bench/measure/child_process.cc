#include "bench/measure/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include "base/format.h"

namespace strata::bench {
namespace {

// Sends a byte with the status code, and then the result or the message.
[[noreturn]] void SendAndExit(const StatusOr<std::string>& result, int fd) {
  const std::string bytes = static_cast<char>(result.status().code()) +
                            (result.ok() ? *result : result.status().message());
  for (std::string_view rest = bytes; !rest.empty();) {
    const ssize_t sent = write(fd, rest.data(), rest.size());
    if (sent < 0 && errno != EINTR) std::_Exit(1);
    if (sent > 0) rest.remove_prefix(static_cast<size_t>(sent));
  }
  std::_Exit(0);
}

std::string ReceiveAll(int fd, pid_t child, const Monitor& monitor) {
  constexpr int kPollMs = 100;
  std::string bytes;
  bool told = false;
  while (true) {
    if (!told && !monitor.CheckInterrupt().ok())
      told = kill(child, SIGTERM) == 0;
    pollfd readable = {.fd = fd, .events = POLLIN, .revents = 0};
    if (poll(&readable, 1, kPollMs) <= 0) continue;
    char buffer[1 << 14];
    const ssize_t size = read(fd, buffer, sizeof buffer);
    if (size <= 0) return bytes;
    bytes.append(buffer, static_cast<size_t>(size));
  }
}

}  // namespace

StatusOr<std::string> RunInChild(
    const std::function<StatusOr<std::string>()>& work,
    const Monitor& monitor) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return ErrnoError("pipe", errno);
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    close(ends[0]);
    SendAndExit(work(), ends[1]);
  }
  const int fork_error = errno;
  close(ends[1]);
  const std::string bytes =
      child < 0 ? "" : ReceiveAll(ends[0], child, monitor);
  close(ends[0]);
  if (child < 0) return ErrnoError("fork", fork_error);
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
  if (WIFSIGNALED(status)) {
    return InternalError(Format(
        "its process was ended by a signal: {}{}", strsignal(WTERMSIG(status)),
        WTERMSIG(status) == SIGKILL ? "; it may have run out of memory" : ""));
  }
  if (status != 0 || bytes.empty()) {
    return InternalError("its process exited without a result");
  }
  if (bytes[0] == 0) return bytes.substr(1);
  return Status(static_cast<Code>(bytes[0]), bytes.substr(1));
}

}  // namespace strata::bench
