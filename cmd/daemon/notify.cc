#include "cmd/daemon/notify.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <string_view>

#include "base/format.h"

namespace strata::daemon {

Status NotifyReady(const std::string& socket) {
  constexpr std::string_view kReady = "READY=1";
  if (socket.empty()) return Status::Ok();
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (socket.size() >= sizeof address.sun_path) {
    return InvalidArgumentError(
        Format("NOTIFY_SOCKET is too long: {}", socket));
  }
  socket.copy(address.sun_path, socket.size());
  // An abstract name, which begins with a zero byte.
  if (socket.front() == '@') address.sun_path[0] = '\0';
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return ErrnoError("socket", errno);
  const auto size =
      static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket.size());
  const bool sent = sendto(fd, kReady.data(), kReady.size(), MSG_NOSIGNAL,
                           reinterpret_cast<const sockaddr*>(&address),
                           size) == static_cast<ssize_t>(kReady.size());
  Status status = sent ? Status::Ok() : ErrnoError(socket, errno);
  close(fd);
  return status;
}

}  // namespace strata::daemon
