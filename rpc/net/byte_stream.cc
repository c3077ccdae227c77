#include "rpc/net/byte_stream.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cctype>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/format.h"
#include "base/host/descriptors.h"
#include "base/lifetime.h"

namespace strata::rpc {
namespace {

using Outcome = ByteStream::Outcome;

// The first byte of the record with which a TLS server may reject plain text.
constexpr char kTlsAlert = 0x15;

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
  ~SocketStream() override { SocketStream::Close(); }

  Result Read(char* into, size_t size) override {
    const Result got = Note(ReadSocket(fd(), into, size));
    if (got.bytes > 0 && into[0] != kTlsAlert) responded_ = true;
    return got;
  }
  Result Peek(char* into, size_t size) override {
    return Note(Receive(fd(), into, size, MSG_PEEK));
  }
  Result Write(std::string_view bytes) override {
    return Note(WriteSocket(fd(), bytes));
  }

  Status failure() const override {
    const int error = error_;
    const bool closed = error == 0 || error == ECONNRESET || error == EPIPE;
    if (responded_ || !closed) return UnavailableError(SocketErrorText(error));
    return UnavailableError(
               Format("{}: the connection was closed without a response; if "
                      "the port serves TLS, use https://",
                      SocketErrorText(error)))
        .WithReason(Reason::kTlsMismatch);
  }

  void AwaitRead(Ready ready) override {
    Await(Descriptor::wait_read, std::move(ready));
  }
  void AwaitWrite(Ready ready) override {
    Await(Descriptor::wait_write, std::move(ready));
  }

  void EndWrite() override { shutdown(fd(), SHUT_WR); }

  void Close() override {
    lifetime_.End();
    if (descriptor_.is_open()) CloseDescriptor(descriptor_.release());
  }

  int Release() override {
    lifetime_.End();
    return descriptor_.release();
  }

 private:
  using Descriptor = boost::asio::posix::stream_descriptor;

  // -1 once it is closed, with which every system call fails.
  int fd() { return descriptor_.native_handle(); }

  Result Note(Result result) {
    if (result.outcome == Outcome::kFailed) error_ = errno;
    return result;
  }

  void Await(Descriptor::wait_type what, Ready ready) {
    if (!descriptor_.is_open()) return;
    descriptor_.async_wait(
        what, [token = lifetime_.token(), ready = std::move(ready)](
                  const boost::system::error_code& error) {
          if (!error && token.alive()) ready();
        });
  }

  Descriptor descriptor_;
  std::atomic<int> error_ = 0;  // also set by writers on other threads
  bool responded_ = false;
  Lifetime lifetime_;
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

std::string SocketErrorText(int error) {
  if (error == 0) return "EOF";
  std::string text = std::generic_category().message(error);
  text[0] = static_cast<char>(std::tolower(text[0]));
  return text;
}

std::unique_ptr<PlainStream> NewPlainStream(IoThread* thread, int fd) {
  return std::make_unique<SocketStream>(thread, fd);
}

}  // namespace strata::rpc
