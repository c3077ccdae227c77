#include "rpc/net/byte_stream.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <utility>

namespace strata {
namespace {

using Outcome = ByteStream::Outcome;

ByteStream::Result Receive(int fd, char* into, size_t size, int flags) {
  for (;;) {
    const ssize_t got = recv(fd, into, size, flags | MSG_DONTWAIT);
    if (got > 0) {
      return {.outcome = Outcome::kDone, .bytes = static_cast<size_t>(got)};
    }
    if (got == 0) return {.outcome = Outcome::kEnd};
    if (errno == EAGAIN) return {.outcome = Outcome::kWait};
    if (errno != EINTR) return {.outcome = Outcome::kFailed};
  }
}

class SocketStream : public PlainStream {
 public:
  SocketStream(IoThread* thread, int fd) : descriptor_(*thread->context(), fd) {
    fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
  }
  ~SocketStream() override { *open_ = false; }

  Result Read(char* into, size_t size) override {
    return ReadSocket(fd(), into, size);
  }
  Result Peek(char* into, size_t size) override {
    return Receive(fd(), into, size, MSG_PEEK);
  }
  Result Write(std::string_view bytes) override {
    return WriteSocket(fd(), bytes);
  }

  void AwaitRead(Ready ready) override {
    Await(Descriptor::wait_read, std::move(ready));
  }
  void AwaitWrite(Ready ready) override {
    Await(Descriptor::wait_write, std::move(ready));
  }

  void EndWrite() override { shutdown(fd(), SHUT_WR); }

  void Close() override {
    *open_ = false;
    boost::system::error_code ignored;  // there is nothing to be done about it
    descriptor_.close(ignored);
  }

  int Release() override {
    *open_ = false;
    return descriptor_.release();
  }

 private:
  using Descriptor = boost::asio::posix::stream_descriptor;

  // -1 once it is closed, with which every system call fails.
  int fd() { return descriptor_.native_handle(); }

  void Await(Descriptor::wait_type what, Ready ready) {
    if (!descriptor_.is_open()) return;
    descriptor_.async_wait(what, [open = open_, ready = std::move(ready)](
                                     const boost::system::error_code& error) {
      if (!error && *open) ready();
    });
  }

  Descriptor descriptor_;
  // Pending waits check this flag before they call back.
  const std::shared_ptr<bool> open_ = std::make_shared<bool>(true);
};

}  // namespace

ByteStream::Result ReadSocket(int fd, char* into, size_t size) {
  return Receive(fd, into, size, /*flags=*/0);
}

ByteStream::Result WriteSocket(int fd, std::string_view bytes) {
  for (;;) {
    const ssize_t sent =
        send(fd, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) {
      return {.outcome = Outcome::kDone, .bytes = static_cast<size_t>(sent)};
    }
    if (errno == EAGAIN) return {.outcome = Outcome::kWait};
    if (errno != EINTR) return {.outcome = Outcome::kFailed};
  }
}

std::unique_ptr<PlainStream> NewPlainStream(IoThread* thread, int fd) {
  return std::make_unique<SocketStream>(thread, fd);
}

}  // namespace strata
