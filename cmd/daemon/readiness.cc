#include "cmd/daemon/readiness.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <string_view>
#include <utility>

#include "base/mutex.h"

namespace strata::daemon {
namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(20);

}  // namespace

struct Readiness::State : std::enable_shared_from_this<State> {
  bool IsReady() const {
    if (node->replication().leader == MemberId()) return false;
    const snapshot::Membership membership = node->membership();
    const auto self = membership.members.find(node->member_id());
    return self != membership.members.end() &&
           self->second.client_urls == client_urls;
  }
  void Look() {
    MutexLock lock(&mutex);
    if (stopped) return;
    if (IsReady()) return ready();
    loop->After(kLookEvery, [self = shared_from_this()] { self->Look(); });
  }

  const server::Node* node = nullptr;
  std::vector<std::string> client_urls = {};
  Loop* loop = nullptr;
  std::function<void()> ready;

  Mutex mutex;
  bool stopped GUARDED_BY(mutex) = false;
};

Readiness::Readiness(const server::Node* node,
                     std::vector<std::string> client_urls, Loop* loop,
                     std::function<void()> ready)
    : state_(std::make_shared<State>()) {
  state_->node = node;
  state_->client_urls = std::move(client_urls);
  state_->loop = loop;
  state_->ready = std::move(ready);
  loop->Post([state = state_] { state->Look(); });
}

Readiness::~Readiness() {
  MutexLock lock(&state_->mutex);
  state_->stopped = true;
}

Status NotifyReady(const std::string& socket) {
  constexpr std::string_view kReady = "READY=1";
  if (socket.empty()) return Status::Ok();
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (socket.size() >= sizeof address.sun_path) {
    return InvalidArgumentError("NOTIFY_SOCKET is too long: " + socket);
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
