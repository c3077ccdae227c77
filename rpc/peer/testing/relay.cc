#include "rpc/peer/testing/relay.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace strata::rpc::peer {
namespace {

sockaddr_in LocalAddress(int port) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

}  // namespace

Relay::Relay(int to) : to_(to) {
  listener_ = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = LocalAddress(0);
  EXPECT_EQ(0, bind(listener_, reinterpret_cast<sockaddr*>(&address),
                    sizeof address));
  EXPECT_EQ(0, listen(listener_, 16));
  socklen_t length = sizeof address;
  getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &length);
  port_ = ntohs(address.sin_port);
  accepting_->Post([this] { Accept(); });
}

Relay::~Relay() {
  stopped_ = true;
  Stall(false);
  shutdown(listener_, SHUT_RDWR);
  accepting_.reset();  // first, so that Cut sees every connection
  Cut();
  copying_.clear();
  for (const int fd : fds_) close(fd);
  close(listener_);
}

void Relay::Cut() {
  const std::lock_guard lock(mutex_);
  for (const int fd : fds_) shutdown(fd, SHUT_RDWR);
}

void Relay::CutNearEnds() {
  far_ends_stay_ = true;
  const std::lock_guard lock(mutex_);
  for (size_t i = 0; i < fds_.size(); i += 2) shutdown(fds_[i], SHUT_RDWR);
}

void Relay::LoseOnce(const std::string& text) {
  const std::lock_guard lock(mutex_);
  to_lose_ = text;
}

bool Relay::HasLost() {
  const std::lock_guard lock(mutex_);
  return to_lose_.empty();
}

void Relay::Stall(bool stalled) {
  const std::lock_guard lock(mutex_);
  stalled_ = stalled;
  flows_.notify_all();
}

void Relay::Accept() {
  while (true) {
    const int from = accept(listener_, nullptr, nullptr);
    if (from < 0) return;
    Connect(from);
  }
}

void Relay::Connect(int from) {
  const int to = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = LocalAddress(to_);
  const int failed =
      connect(to, reinterpret_cast<sockaddr*>(&address), sizeof address);
  const std::lock_guard lock(mutex_);
  fds_.push_back(from);
  fds_.push_back(to);
  if (failed != 0) {
    shutdown(from, SHUT_RDWR);
    return;
  }
  for (const bool back : {false, true}) {
    copying_.push_back(NewThreadedLoop("relay-copy"));
    copying_.back()->Post(
        [=, this] { back ? Copy(to, from) : Copy(from, to); });
  }
}

void Relay::Copy(int from, int to) {
  char bytes[16384];
  while (true) {
    const ssize_t got = read(from, bytes, sizeof bytes);
    {
      std::unique_lock lock(mutex_);
      flows_.wait(lock, [this] { return !stalled_; });
    }
    if (got <= 0) break;
    bytes_ += static_cast<uint64_t>(got);
    if (Loses({bytes, static_cast<size_t>(got)})) break;
    if (send(to, bytes, static_cast<size_t>(got), MSG_NOSIGNAL) != got) break;
  }
  shutdown(from, SHUT_RDWR);
  if (!far_ends_stay_ || stopped_) shutdown(to, SHUT_RDWR);
}

bool Relay::Loses(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  if (to_lose_.empty() || bytes.find(to_lose_) == bytes.npos) return false;
  to_lose_.clear();
  return true;
}

}  // namespace strata::rpc::peer
