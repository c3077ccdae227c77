#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "rpc/net/byte_stream.h"
#include "rpc/net/tls_session.h"

namespace strata::rpc {

// An established connection, plain or TLS, for an owner that polls it by
// itself. Nothing blocks. One thread may read while another writes.
class Socket {
 public:
  struct Parts {
    int fd = -1;
    std::unique_ptr<TlsSession> tls = nullptr;
    std::string first_bytes = {};
  };

  // Takes `fd`. `tls` is a session on `fd`, past its handshake. `first_bytes`
  // were already read from it; Read returns them first.
  explicit Socket(int fd, std::unique_ptr<TlsSession> tls = nullptr,
                  std::string first_bytes = {});
  ~Socket() { Close(); }
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  // -1 once it is closed.
  int fd() const { return fd_; }

  // `*more`: another read may return data that polling would not report.
  ByteStream::Result Read(char* into, size_t size, bool* more);
  // The next call must begin with all the bytes that this one did not take.
  ByteStream::Result Write(std::string_view bytes);

  // Both ends read the data that has arrived, and then end-of-file.
  void Shutdown();
  // REQUIRES: no other thread uses it. Reads and writes fail from now on.
  void Close();
  // Returns the constructor's arguments, and leaves this object closed.
  Parts Release();

 private:
  int fd_;
  std::unique_ptr<TlsSession> tls_;
  std::string first_bytes_;
};

}  // namespace strata::rpc
