#include "rpc/net/socket.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "base/host/descriptors.h"

namespace strata::rpc {

Socket::Socket(int fd, std::unique_ptr<TlsSession> tls, std::string first_bytes)
    : fd_(fd), tls_(std::move(tls)), first_bytes_(std::move(first_bytes)) {}

ByteStream::Result Socket::Read(char* into, size_t size, bool* more) {
  if (!first_bytes_.empty()) {
    const size_t bytes = first_bytes_.copy(into, size);
    first_bytes_.erase(0, bytes);
    *more = true;
    return {.outcome = ByteStream::Outcome::kDone, .bytes = bytes};
  }
  const ByteStream::Result got =
      tls_ != nullptr ? tls_->Read(into, size) : ReadSocket(fd_, into, size);
  *more = got.bytes == size ||
          (tls_ != nullptr && tls_->need() == TlsSession::Need::kNothing);
  return got;
}

ByteStream::Result Socket::Write(std::string_view bytes) {
  return tls_ != nullptr ? tls_->Write(bytes) : WriteSocket(fd_, bytes);
}

void Socket::Shutdown() {
  if (tls_ != nullptr) tls_->EndWrite();
  shutdown(fd_, SHUT_RDWR);
}

void Socket::Close() {
  if (fd_ < 0) return;
  if (tls_ != nullptr) tls_->EndWrite();
  tls_ = nullptr;
  first_bytes_.clear();
  // Drain unread input. Otherwise the kernel would reset the connection before
  // the peer has read our last bytes.
  std::array<char, 4096> unread;
  for (int i = 0; i < 16; ++i) {
    if (ReadSocket(fd_, unread.data(), unread.size()).bytes == 0) break;
  }
  CloseDescriptor(std::exchange(fd_, -1));
}

Socket::Parts Socket::Release() {
  return {.fd = std::exchange(fd_, -1),
          .tls = std::move(tls_),
          .first_bytes = std::exchange(first_bytes_, {})};
}

}  // namespace strata::rpc
